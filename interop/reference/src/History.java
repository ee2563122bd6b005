import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.zip.ZipFile;

/** One message in all releases. The newest release that has a version defines it. */
final class History {
    final Map<String, JsonNode> releases = new LinkedHashMap<>();
    final TreeMap<Integer, Schema> versions = new TreeMap<>();
    String key; // "-" if the message belongs to no API
    String name;
    String kind;
    History request; // of the same API, or this message itself

    /** Reads jars of kafka-clients, given as RELEASE=FILE with the oldest first. */
    static Collection<History> read(List<String> jars) throws IOException {
        var all = new TreeMap<String, History>();
        for (String argument : jars) {
            String[] releaseAndFile = argument.split("=", 2);
            try (var jar = new ZipFile(releaseAndFile[1])) {
                for (JsonNode json : Schema.inJar(jar)) {
                    all.computeIfAbsent(identity(json), id -> new History()).add(releaseAndFile[0], json);
                }
            }
        }
        all.forEach((id, m) -> m.request = all.get(id.replace(" response", " request")));
        return all.values();
    }

    /** Returns a text that sorts APIs before headers and data, and stays if Kafka renames an API. */
    private static String identity(JsonNode json) {
        String kind = json.get("type").asText();
        if (json.has("apiKey")) {
            return "0 %05d %s".formatted(json.get("apiKey").asInt(), kind);
        }
        return (kind.equals("header") ? "1 " : "2 ") + json.get("name").asText();
    }

    private void add(String release, JsonNode json) {
        key = json.path("apiKey").asText("-");
        name = json.get("name").asText();
        kind = json.get("type").asText();
        releases.put(release, json);
        Schema.versions(json).forEach(schema -> versions.put(schema.version(), schema));
    }

    /** Returns the releases whose schema passes a test. */
    List<String> releasesWhere(Predicate<JsonNode> test) {
        return releases.keySet().stream().filter(r -> test.test(releases.get(r))).toList();
    }

    /** Returns the listeners that serve the API. */
    String listeners() {
        var names = new TreeSet<String>();
        request.versions.lastEntry().getValue().json().path("listeners").forEach(n -> names.add(n.asText()));
        return names.isEmpty() ? "-" : String.join(",", names);
    }

    /** Returns the versions of each field, by its path. */
    Map<String, List<Field>> fields() {
        return Facts.group(versions.values().stream().flatMap(Schema::allFields).toList(), Field::path);
    }
}
