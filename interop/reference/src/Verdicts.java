import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.lang.reflect.InvocationTargetException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Locale;
import java.util.Objects;
import java.util.Random;
import org.apache.kafka.common.protocol.Message;

/**
 * Damages the bodies of a release's vectors, and records what Kafka's reader makes of them.
 * Usage: Verdicts OUT RELEASE SEED VECTORS
 */
public final class Verdicts {
    private static final int MAX_FRAME = 3000;
    private static final int PER_FRAME = 4;
    private static final byte[] EDGES = Lines.HEX.parseHex("0001027f80fffe0f10");

    private enum Change { BIT, BYTE, EDGE, CUT, INSERT, DELETE, WORD, COPY, TAIL }

    private record Damaged(String change, byte[] bytes) {}

    private static Random random;

    public static void main(String[] args) throws Exception {
        random = new Random(Long.parseLong(args[2]));
        var lines = new ArrayList<JsonNode>();
        for (JsonNode vector : Lines.read(args[3])) {
            byte[] frame = Lines.HEX.parseHex(vector.get("frame").asText());
            if (!vector.get("release").asText().equals(args[1]) || frame.length > MAX_FRAME) {
                continue;
            }
            String name = vector.get("name").asText() + (vector.get("kind").asText().equals("request") ? "Request" : "Response");
            Codec codec = Codec.of(new Schema(Schema.named(name), vector.get("version").asInt()));
            for (int i = 0; i < PER_FRAME; i++) {
                Damaged body = damage(Arrays.copyOfRange(frame, vector.get("bodyAt").asInt(), frame.length));
                if (random.nextInt(4) == 0) {
                    body = new Damaged("two", damage(body.bytes()).bytes());
                }
                ObjectNode line = vector.<ObjectNode>deepCopy().retain("api", "name", "kind", "version")
                    .put("change", body.change()).put("bytes", Lines.HEX.formatHex(body.bytes()));
                if (judge(line, codec, ByteBuffer.wrap(body.bytes()))) {
                    lines.add(line);
                }
            }
        }
        Lines.write(args[0], lines);
    }

    /** Adds Kafka's verdict to line. Returns false if Kafka ran out of memory, which is no verdict. */
    private static boolean judge(ObjectNode line, Codec codec, ByteBuffer body) throws ReflectiveOperationException {
        Message message;
        try {
            message = codec.read(body);
        } catch (InvocationTargetException e) {
            line.put("accepted", false).put("error", e.getCause().getClass().getSimpleName());
            return !(e.getCause() instanceof OutOfMemoryError);
        }
        line.put("accepted", true).put("left", body.remaining());
        try {
            line.set("body", codec.toJson(message));
            line.put("again", Lines.HEX.formatHex(codec.write(message)));
        } catch (InvocationTargetException | RuntimeException e) {
            line.put("againError", Objects.requireNonNullElse(e.getCause(), e).getClass().getSimpleName());
        }
        return true;
    }

    private static Damaged damage(byte[] b) {
        Change change = Change.values()[random.nextInt(Change.values().length)];
        if (b.length == 0) {
            return new Damaged("tail", noise());
        }
        int at = random.nextInt(b.length);
        int rest = b.length - at;
        return new Damaged(change.name().toLowerCase(Locale.ROOT), switch (change) {
            case BIT -> replace(b, at, 1, (byte) (b[at] ^ 1 << random.nextInt(8)));
            case BYTE -> replace(b, at, 1, (byte) random.nextInt(256));
            case EDGE -> replace(b, at, 1, EDGES[random.nextInt(EDGES.length)]);
            case CUT -> replace(b, at, rest);
            case INSERT -> replace(b, at, 0, noise());
            case DELETE -> replace(b, at, Math.min(rest, 1 + random.nextInt(4)));
            case WORD -> replace(b, at, Math.min(rest, 4), largeNumber(Math.min(rest, 4)));
            case COPY -> replace(b, at, 0, Arrays.copyOfRange(b, at, at + Math.min(rest, 1 + random.nextInt(16))));
            case TAIL -> replace(b, b.length, 0, noise());
        });
    }

    private static byte[] replace(byte[] b, int at, int count, byte... with) {
        int end = at + count;
        return ByteBuffer.allocate(b.length - count + with.length).put(b, 0, at).put(with).put(b, end, b.length - end).array();
    }

    private static byte[] noise() {
        byte[] bytes = new byte[1 + random.nextInt(4)];
        random.nextBytes(bytes);
        return bytes;
    }

    private static byte[] largeNumber(int size) {
        byte[] bytes = new byte[size];
        for (int i = 0; i < size; i++) {
            bytes[i] = (byte) (random.nextBoolean() ? 0xff : random.nextInt(256));
        }
        return bytes;
    }
}
