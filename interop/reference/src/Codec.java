import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.nio.ByteBuffer;
import java.util.List;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.Message;
import org.apache.kafka.common.protocol.ObjectSerializationCache;
import org.apache.kafka.common.protocol.Readable;

/** Calls Kafka's generated class of a message, and its JSON converter. */
record Codec(Schema schema, String className) {
    /** Returns the codec of a message in kafka-clients. */
    static Codec of(Schema schema) {
        String suffix = schema.json().get("type").asText().equals("data") ? "" : "Data";
        return new Codec(schema, "org.apache.kafka.common.message." + schema.name() + suffix);
    }

    Message read(ByteBuffer body) throws ReflectiveOperationException {
        var constructor = Class.forName(className).getConstructor(Readable.class, short.class);
        return (Message) constructor.newInstance(new ByteBufferAccessor(body), version());
    }

    byte[] write(Message message) {
        return write(message, version());
    }

    static byte[] write(Message message, short version) {
        var cache = new ObjectSerializationCache();
        var buffer = ByteBuffer.allocate(message.size(cache, version));
        message.write(new ByteBufferAccessor(buffer), cache, version);
        if (buffer.hasRemaining()) {
            throw new IllegalStateException("Kafka wrote less than the size it computed");
        }
        return buffer.array();
    }

    Message fromJson(JsonNode json) throws ReflectiveOperationException {
        return (Message) converter().getMethod("read", JsonNode.class, short.class).invoke(null, json, version());
    }

    JsonNode toJson(Message message) throws ReflectiveOperationException {
        var json = (JsonNode) converter().getMethod("write", message.getClass(), short.class).invoke(null, message, version());
        fillRecords(json, message, schema.fields());
        return json;
    }

    /** Puts in the bytes of records, for which Kafka's converter writes an empty string. */
    private static void fillRecords(JsonNode json, Message struct, List<Field> fields) throws ReflectiveOperationException {
        for (Field field : fields) {
            if (!json.hasNonNull(field.member())) {
                continue;
            }
            if (field.type().equals("records")) {
                Object records = field.valueIn(struct); // its package differs between releases
                var buffer = (ByteBuffer) records.getClass().getMethod("buffer").invoke(records);
                ((ObjectNode) json).put(field.member(), Lines.bytes(buffer));
            }
            JsonNode value = json.get(field.member());
            int i = 0;
            for (Message nested : field.structsIn(struct)) {
                fillRecords(field.array() ? value.get(i++) : value, nested, field.fields());
            }
        }
    }

    private Class<?> converter() throws ClassNotFoundException {
        return Class.forName(className + "JsonConverter");
    }

    private short version() {
        return (short) schema.version();
    }
}
