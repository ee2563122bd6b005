import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import java.util.zip.ZipFile;

/** One version of a message, as the JSON schema in Kafka's jar describes it. */
record Schema(JsonNode json, int version) {
    /** Returns the schema of a message in kafka-clients. */
    static JsonNode named(String name) throws IOException {
        try (var in = Schema.class.getResourceAsStream("/common/message/" + name + ".json")) {
            return Lines.JSON.readTree(Objects.requireNonNull(in, "no schema of " + name));
        }
    }

    /** Returns the schemas in a jar. */
    static List<JsonNode> inJar(ZipFile jar) throws IOException {
        var all = new ArrayList<JsonNode>();
        for (var entry : Collections.list(jar.entries())) {
            if (entry.getName().matches("(common/)?(message|metadata)/\\w+\\.json")) {
                all.add(Lines.JSON.readTree(jar.getInputStream(entry)));
            }
        }
        return all;
    }

    static List<Schema> versions(JsonNode json) {
        Versions valid = Versions.of(json, "validVersions");
        return IntStream.rangeClosed(valid.low(), valid.high()).mapToObj(v -> new Schema(json, v)).toList();
    }

    String name() {
        return json.get("name").asText();
    }

    boolean flexible() {
        return Versions.of(json, "flexibleVersions").has(version);
    }

    List<Field> fields() {
        return fieldsOf(json, null);
    }

    /** Returns the fields that a struct has in this version. */
    List<Field> fieldsOf(JsonNode struct, Field parent) {
        var fields = new ArrayList<Field>();
        for (JsonNode f : struct.path("fields")) {
            if (Versions.of(f, f.has("versions") ? "versions" : "taggedVersions").has(version)) {
                fields.add(new Field(this, parent, f));
            }
        }
        return fields;
    }

    /** Returns the fields at all depths. */
    Stream<Field> allFields() {
        return fields().stream().flatMap(Field::withNested);
    }
}
