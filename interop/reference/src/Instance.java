import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.protocol.Message;
import org.apache.kafka.common.protocol.types.RawTaggedField;

/** Makes up the values of one message. testdata/vectors/README.md describes the flavors. */
final class Instance {
    private static final JsonNodeFactory NODES = JsonNodeFactory.instance;
    private static final String ALPHABET = "abcdefghijklmnopqrstuvwxyz0123456789-_.";
    private static final int[] STRING_SIZES = {0, 1, 5, 12, 30, 62, 126, 127, 128, 129, 300};
    /** A batch without records; all numbers but length, magic and CRC are 0. */
    private static final byte[] EMPTY_BATCH = ByteBuffer.allocate(61).putInt(8, 49).put(16, (byte) 2).putInt(17, 0x595fb7dd).array();

    private final Random random;
    private final boolean smallest;
    private final boolean unknownTags;
    private final boolean wide; // long arrays
    private final boolean big; // strings and bytes around 16,383, where their length takes a third byte

    Instance(Random random, String flavor) {
        this.random = random;
        smallest = flavor.equals("smallest");
        unknownTags = flavor.equals("unknown-tags");
        wide = oneIn(25);
        big = !wide && oneIn(25);
    }

    /** Returns the flavor of each instance to make: the smallest, and count of each other one. */
    static List<String> flavors(Schema schema, int count) {
        var flavors = new ArrayList<>(List.of("smallest"));
        flavors.addAll(Collections.nCopies(count, "random"));
        flavors.addAll(Collections.nCopies(schema.flexible() ? count : 0, "unknown-tags"));
        return flavors;
    }

    Message body(Codec codec) throws ReflectiveOperationException {
        Message body = codec.fromJson(struct(codec.schema().fields(), 0));
        for (boolean missing = unknownTags; missing; ) {
            missing = !addUnknownTags(body, codec.schema().fields());
        }
        return body;
    }

    Message header(Codec codec, short key, int version) throws ReflectiveOperationException {
        // The converter of response headers ignores these two members.
        Message header = codec.fromJson(struct(codec.schema().fields(), 0).put("requestApiKey", key).put("requestApiVersion", version));
        if (unknownTags && codec.schema().flexible()) {
            addUnknownTags(header, codec.schema().fields());
        }
        return header;
    }

    private ObjectNode struct(List<Field> fields, int depth) {
        ObjectNode struct = NODES.objectNode();
        for (Field field : fields) {
            boolean atDefault = field.tagged() && (smallest || oneIn(3));
            if (!atDefault) {
                struct.set(field.member(), value(field, depth));
            }
        }
        return struct;
    }

    private JsonNode value(Field field, int depth) {
        if (field.nullable() && !smallest && oneIn(4)) {
            return NODES.nullNode();
        }
        if (!field.array()) {
            return element(field, depth);
        }
        var array = NODES.arrayNode();
        int count = smallest ? 1 : random.nextInt(depth > 0 ? 3 : wide ? 140 : 4);
        for (int i = 0; i < count; i++) {
            array.add(element(field, depth + 1));
        }
        return array;
    }

    private JsonNode element(Field field, int depth) {
        if (field.struct()) {
            return struct(field.fields(), depth);
        }
        return switch (field.base()) {
            case "bool" -> NODES.booleanNode(!smallest && random.nextBoolean());
            case "int8" -> NODES.numberNode((byte) int32());
            case "int16" -> NODES.numberNode((short) int32());
            case "uint16" -> NODES.numberNode(int32() & 0xffff);
            case "int32" -> NODES.numberNode(int32());
            case "uint32" -> NODES.numberNode(int32() & 0xffffffffL);
            case "int64" -> NODES.numberNode(int64());
            case "float64" -> NODES.numberNode(smallest ? 0 : random.nextGaussian() * 1e6);
            case "uuid" -> NODES.textNode(new Uuid(int64(), int64()).toString());
            case "string" -> NODES.textNode(smallest ? "" : text(depth));
            case "bytes" -> NODES.binaryNode(smallest ? new byte[0] : bytes(bytesSize()));
            case "records" -> NODES.binaryNode(smallest ? EMPTY_BATCH : bytes(bytesSize()));
            default -> throw new IllegalArgumentException("unknown type " + field.type());
        };
    }

    /** Adds unknown tagged fields to a third of the structs, and reports whether any got one. */
    private boolean addUnknownTags(Message struct, List<Field> fields) throws ReflectiveOperationException {
        boolean added = oneIn(3);
        if (added) {
            int free = fields.stream().filter(Field::tagged).mapToInt(f -> f.tag() + 1).reduce(4, Math::max);
            int tag = oneIn(3) ? free + random.nextInt(200) : Math.max(free, 1000) + random.nextInt(5);
            for (int i = random.nextInt(3); i >= 0; i--) {
                struct.unknownTaggedFields().add(new RawTaggedField(tag, bytes(oneIn(8) ? 130 : random.nextInt(9))));
                tag += 1 + random.nextInt(70000);
            }
        }
        for (Field field : fields) {
            for (Message nested : field.structsIn(struct)) {
                added |= addUnknownTags(nested, field.fields());
            }
        }
        return added;
    }

    private String text(int depth) {
        int size;
        if (big && oneIn(20) && depth <= 1) {
            size = 16382 + random.nextInt(4);
        } else {
            size = oneIn(10) ? STRING_SIZES[random.nextInt(STRING_SIZES.length)] : random.nextInt(16);
        }
        var text = new StringBuilder();
        while (text.length() < size) {
            text.append(oneIn(60) ? "é漢" : String.valueOf(ALPHABET.charAt(random.nextInt(ALPHABET.length()))));
        }
        return text.toString();
    }

    private int bytesSize() {
        if (big && oneIn(6)) {
            return 16380 + random.nextInt(8);
        }
        return oneIn(8) ? 124 + random.nextInt(8) : random.nextInt(20);
    }

    private byte[] bytes(int size) {
        byte[] bytes = new byte[size];
        random.nextBytes(bytes);
        return bytes;
    }

    private int int32() {
        return smallest ? 0 : random.nextInt();
    }

    private long int64() {
        return smallest ? 0 : random.nextLong();
    }

    private boolean oneIn(int n) {
        return random.nextInt(n) == 0;
    }
}
