import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.util.List;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * Sorts lines by API, kind and version. Of the files that have a version of a message, only the
 * last one counts. Usage: Merge OUT IN...
 */
public final class Merge {
    public static void main(String[] args) throws IOException {
        var messages = new TreeMap<String, List<JsonNode>>();
        for (int i = 1; i < args.length; i++) {
            messages.putAll(Lines.read(args[i]).stream().collect(Collectors.groupingBy(Merge::message)));
        }
        Lines.write(args[0], messages.values().stream().flatMap(List::stream).toList());
    }

    private static String message(JsonNode line) {
        int key = line.get(line.has("api") ? "api" : "key").asInt();
        return "%05d %s %05d".formatted(key, line.path("kind").asText(), line.get("version").asInt());
    }
}
