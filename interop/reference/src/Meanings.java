import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.StringJoiner;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.kafka.common.protocol.ApiKeys;

/**
 * Makes the tables of fields that hold names, ids and addresses. What Kafka's schemas don't say
 * comes from files of notes, which are independent of the marks in internal/schema.
 */
final class Meanings {
    static List<String> entities(Collection<History> messages, Path file) throws IOException {
        var rows = Facts.table("api_key message kind path type versions tag enclosing_tag nullable_versions default entity mark condition");
        var notes = Facts.group(notes(file), note -> note.get("message"));
        for (History m : messages) {
            var own = notes.getOrDefault(m.name, List.of());
            m.fields().forEach((path, fields) -> rows.addAll(markedRows(m, path, fields, own)));
            for (var note : own) {
                Versions versions = Versions.parse(note.get("versions"));
                var fields = find(m, note.get("path")).stream().filter(f -> versions.has(f.schema().version())).toList();
                if (!note.get("entity").equals("marked")) {
                    rows.addAll(entityRows(m, fields, Facts.row(note.get("entity"), "unmarked", note.get("condition"))));
                }
            }
        }
        return rows;
    }

    /** Returns the rows of a field that has an entityType in any release. */
    private static List<String> markedRows(History m, String path, List<Field> fields, List<Map<String, String>> notes) {
        var marked = m.releasesWhere(json -> at(json, path).filter(f -> f.json().has("entityType")).isPresent());
        if (marked.isEmpty()) {
            return List.of();
        }
        var condition = new StringJoiner("; ");
        notes.stream().filter(note -> note.get("path").equals(path)).forEach(note -> condition.add(note.get("condition")));
        if (!marked.equals(m.releasesWhere(json -> at(json, path).isPresent()))) {
            condition.add("entityType only in " + String.join("/", marked));
        }
        String entity = at(m.releases.get(marked.get(0)), path).orElseThrow().json().get("entityType").asText();
        return entityRows(m, fields, Facts.row(entity, "marked", condition.toString()));
    }

    /** Returns a row for each form that the versions of a field have. */
    private static List<String> entityRows(History m, List<Field> fields, String meaning) {
        var rows = new ArrayList<String>();
        for (var same : Facts.group(fields, f -> Facts.row(f.type(), tags(f), f.json().path("default").asText())).values()) {
            Field f = same.get(0);
            rows.add(Facts.row(m.key, m.name, m.kind, f.path(), f.type(), versions(same.stream()), f.tagged() ? "" + f.tag() : "",
                tags(f.parent()), versions(same.stream().filter(Field::nullable)), f.json().path("default").asText(), meaning));
        }
        return rows;
    }

    static List<String> endpoints(Collection<History> messages, Path file) throws IOException {
        var rows = Facts.table("api_key message kind struct_path host_field host_type host_nullable port_field port_type node_id_field"
            + " rack_field listener_name_field security_protocol_field versions enclosing_tag listeners cluster_action seen_by role");
        var byName = Facts.group(messages, m -> m.name);
        var noted = new HashSet<String>();
        for (var note : notes(file)) {
            History m = byName.get(note.get("message")).get(0);
            String clusterAction = m.key.equals("-") ? "" : "" + ApiKeys.forId(Integer.parseInt(m.key)).clusterAction;
            Facts.group(find(m, path(note, "host_field")), host -> endpointCells(note, host)).forEach((cells, hosts) ->
                rows.add(Facts.row(m.key, m.name, m.kind, note.get("struct_path"), cells, versions(hosts.stream()), tags(hosts.get(0)),
                    m.listeners(), clusterAction, note.get("seen_by"), note.get("role"))));
            Stream.of("host_field", "port_field", "listener_name_field").forEach(column -> noted.add(m.name + path(note, column)));
        }
        for (History m : messages) {
            m.fields().forEach((path, fields) -> {
                if (mayBeAddress(fields.get(0)) && !noted.contains(m.name + path)) {
                    throw new IllegalStateException(m.name + " " + path + " may hold an address: add it to " + file);
                }
            });
        }
        return rows;
    }

    /** Returns the cells of the fields that a note names, as far as the version of host has them. */
    private static String endpointCells(Map<String, String> note, Field host) {
        var types = host.schema().allFields().collect(Collectors.toMap(Field::path, Field::type));
        Function<String, String> name = column -> types.containsKey(path(note, column)) ? note.get(column) : "";
        return Facts.row(host.name(), host.type(), host.nullable() ? "nullable" : "",
            name.apply("port_field"), types.get(path(note, "port_field")), name.apply("node_id_field"), name.apply("rack_field"),
            name.apply("listener_name_field"), name.apply("security_protocol_field"));
    }

    private static boolean mayBeAddress(Field f) {
        return f.base().equals("uint16") || f.name().endsWith("Port")
            || f.base().matches("string|bytes") && f.name().matches(".*(Host|Endpoint|Address|Listener).*");
    }

    /** Returns the whole path of the field in a note's column; "../" leads to the enclosing struct. */
    private static String path(Map<String, String> note, String column) {
        String struct = note.get("struct_path");
        return (struct.equals(".") ? note.get(column) : struct + "." + note.get(column)).replaceFirst("[^.]+\\.\\.\\./", "");
    }

    /** Returns the tags of a field and of those that enclose it. */
    private static String tags(Field f) {
        return f == null ? "" : (tags(f.parent()) + (f.tagged() ? " " + f.name() + "=" + f.tag() : "")).trim();
    }

    private static String versions(Stream<Field> fields) {
        return Versions.format(fields.map(f -> f.schema().version()).toList());
    }

    private static Optional<Field> at(JsonNode schema, String path) {
        return Schema.versions(schema).stream().flatMap(Schema::allFields).filter(f -> f.path().equals(path)).findAny();
    }

    private static List<Field> find(History m, String path) {
        return Objects.requireNonNull(m.fields().get(path), m.name + " has no field " + path);
    }

    /** Reads a table, and returns the cells of each row by column. */
    private static List<Map<String, String>> notes(Path file) throws IOException {
        var lines = Files.readAllLines(file).stream().map(line -> line.split("\t")).toList();
        var columns = List.of(lines.get(0));
        return lines.stream().skip(1).map(cells -> columns.stream().collect(Collectors.toMap(c -> c, c -> cells[columns.indexOf(c)]))).toList();
    }
}
