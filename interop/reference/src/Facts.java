import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Writes the tables about Kafka's schemas. Header versions come from the vectors below ROOT.
 * Usage: Facts ROOT NOTES_DIR RELEASE=JAR...
 */
public final class Facts {
    private static final Map<String, String> headerVersions = new HashMap<>();

    public static void main(String[] args) throws IOException {
        String testdata = args[0] + "/testdata/";
        for (JsonNode v : Lines.read(testdata + "vectors/vectors.jsonl.gz")) {
            headerVersions.put(v.get("api") + v.get("kind").asText() + v.get("version"), v.get("headerVersion").asText());
        }
        Collection<History> messages = History.read(List.of(args).subList(2, args.length));
        Lines.write(testdata + "versions.tsv.gz", versions(messages));
        Lines.write(testdata + "layouts.tsv.gz", layouts(messages));
        Lines.write(testdata + "entities.tsv.gz", Meanings.entities(messages, Path.of(args[1], "entities.tsv")));
        Lines.write(testdata + "endpoints.tsv.gz", Meanings.endpoints(messages, Path.of(args[1], "endpoints.tsv")));

        var headers = new ArrayList<>(List.of("# key, kind, header version by message version: facts of Kafka %s to %s"
            .formatted(args[2].split("=")[0], args[args.length - 1].split("=")[0])));
        messages.stream().filter(m -> !m.key.equals("-")).forEach(m -> headers.add(row(m.key, m.kind, headerRanges(m))));
        Files.write(Path.of(args[0], "fastcodec/testdata/headerversions.tsv"), headers);
    }

    private static List<String> versions(Collection<History> messages) {
        var rows = table("api_key name kind valid_versions flexible_versions listeners header_version_by_message_version");
        for (History m : messages) {
            var flexible = m.versions.values().stream().filter(Schema::flexible).map(Schema::version).toList();
            rows.add(row(m.key, m.name, m.kind, Versions.format(List.copyOf(m.versions.keySet())),
                flexible.isEmpty() ? "none" : Versions.format(flexible),
                m.kind.equals("request") ? m.listeners() : "", m.key.equals("-") ? "" : headerRanges(m)));
        }
        return rows;
    }

    private static List<String> layouts(Collection<History> messages) {
        var rows = table("api_key message kind version defining_release valid_in unstable_in flexible header_version"
            + " fields min_bytes layout_id same_layout_as_version layout");
        for (History m : messages) {
            var firstWithLayout = new HashMap<String, String>();
            m.versions.forEach((v, schema) -> {
                var valid = m.releasesWhere(json -> Versions.of(json, "validVersions").has(v));
                var unstable = m.request.releasesWhere(
                    json -> json.path("latestVersionUnstable").asBoolean() && Versions.of(json, "validVersions").high() == v);
                String layout = layout(schema, schema.fields());
                String unnamed = layout.replaceAll("\\w+:", "");
                rows.add(row(m.key, m.name, m.kind, "" + v, valid.get(valid.size() - 1), String.join(",", valid),
                    String.join(",", unstable), schema.flexible() ? "yes" : "no", headerVersions.get(m.key + m.kind + v),
                    "" + schema.allFields().count(), "" + minBytes(schema, schema.fields()), digest(unnamed),
                    firstWithLayout.putIfAbsent(unnamed, "" + v), layout));
            });
        }
        return rows;
    }

    /** Returns a text such as "0-8:1 9-13:2". */
    private static String headerRanges(History m) {
        var text = new StringJoiner(" ");
        group(m.versions.keySet(), v -> headerVersions.get(m.key + m.kind + v))
            .forEach((header, versions) -> text.add(Versions.format(versions) + ":" + header));
        return text.toString();
    }

    /** Returns a text such as {@code {Name:cstr? Ids:c[]int32 <0=Epoch:int32>}}: c is compact, ? nullable. */
    private static String layout(Schema schema, List<Field> fields) {
        var text = new StringJoiner(" ", "{", "}");
        var tags = new TreeMap<Integer, String>();
        for (Field f : fields) {
            String compact = f.compact() ? "c" : "";
            String base = switch (f.base()) {
                case "string" -> compact + "str";
                case "bytes" -> compact + "bytes";
                case "records" -> compact + "rec";
                default -> f.struct() ? layout(schema, f.fields()) : f.base();
            };
            String field = f.name() + ":" + (f.array() ? compact + "[]" : "") + base + (f.nullable() ? "?" : "");
            if (f.tagged()) {
                tags.put(f.tag(), f.tag() + "=" + field);
            } else {
                text.add(field);
            }
        }
        if (schema.flexible()) {
            text.add("<" + String.join(" ", tags.values()) + ">");
        }
        return text.toString();
    }

    private static int minBytes(Schema schema, List<Field> fields) {
        int size = schema.flexible() ? 1 : 0;
        for (Field f : fields) {
            size += f.tagged() ? 0 : switch (f.array() ? "array" : f.type()) {
                case "bool", "int8" -> 1;
                case "int16", "uint16" -> 2;
                case "int32", "uint32" -> 4;
                case "int64", "float64" -> 8;
                case "uuid" -> 16;
                case "string" -> f.compact() ? 1 : 2;
                case "array", "bytes", "records" -> f.compact() ? 1 : 4;
                default -> f.nullable() ? 1 : minBytes(schema, f.fields());
            };
        }
        return size;
    }

    private static String digest(String text) {
        try {
            return Lines.HEX.formatHex(MessageDigest.getInstance("SHA-1").digest(text.getBytes(StandardCharsets.UTF_8)), 0, 5);
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException(e);
        }
    }

    static List<String> table(String columns) {
        return new ArrayList<>(List.of(row(columns.split(" "))));
    }

    /** Joins cells with tabs. Null and empty ones become "-". */
    static String row(String... cells) {
        return Stream.of(cells).map(c -> c == null || c.isEmpty() ? "-" : c).collect(Collectors.joining("\t"));
    }

    /** Groups items by a key, in their order. */
    static <T> Map<String, List<T>> group(Collection<T> items, Function<T, String> key) {
        return items.stream().collect(Collectors.groupingBy(key, LinkedHashMap::new, Collectors.toList()));
    }
}
