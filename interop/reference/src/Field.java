import com.fasterxml.jackson.databind.JsonNode;
import java.util.Collection;
import java.util.List;
import java.util.stream.Stream;
import org.apache.kafka.common.protocol.Message;

/** A field in one version of a message. parent is null at the top level. */
record Field(Schema schema, Field parent, JsonNode json) {
    String name() {
        return json.get("name").asText();
    }

    /** Returns the name in Kafka's classes and JSON. */
    String member() {
        return Character.toLowerCase(name().charAt(0)) + name().substring(1);
    }

    /** Returns a path such as "Topics[].Name". */
    String path() {
        return (parent == null ? "" : parent.path() + ".") + name() + (array() ? "[]" : "");
    }

    String type() {
        return json.get("type").asText();
    }

    /** Returns the type of the field, or of its elements. */
    String base() {
        return type().replace("[]", "");
    }

    boolean array() {
        return type().startsWith("[]");
    }

    boolean struct() {
        return Character.isUpperCase(base().charAt(0));
    }

    boolean nullable() {
        return Versions.of(json, "nullableVersions").has(schema.version());
    }

    boolean tagged() {
        return Versions.of(json, "taggedVersions").has(schema.version());
    }

    int tag() {
        return json.get("tag").asInt();
    }

    boolean compact() {
        return json.has("flexibleVersions") ? Versions.of(json, "flexibleVersions").has(schema.version()) : schema.flexible();
    }

    /** Returns the fields of a struct, and none for other types. */
    List<Field> fields() {
        for (JsonNode common : schema.json().path("commonStructs")) {
            if (common.get("name").asText().equals(base())) {
                return schema.fieldsOf(common, this);
            }
        }
        return schema.fieldsOf(json, this);
    }

    Stream<Field> withNested() {
        return Stream.concat(Stream.of(this), fields().stream().flatMap(Field::withNested));
    }

    /** Returns the value of this field in one of Kafka's objects. */
    Object valueIn(Message struct) throws ReflectiveOperationException {
        return struct.getClass().getMethod(member()).invoke(struct);
    }

    /** Returns the structs that this field holds in one of Kafka's objects. */
    List<Message> structsIn(Message struct) throws ReflectiveOperationException {
        Object value = struct() ? valueIn(struct) : null;
        Stream<?> values = value instanceof Collection<?> elements ? elements.stream() : Stream.ofNullable(value);
        return values.map(Message.class::cast).toList();
    }
}
