import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;
import java.util.StringJoiner;

/** A range of versions, written in schemas as "3", "0-5", "2+" or "none". */
record Versions(int low, int high) {
    static Versions parse(String text) {
        if (text.isEmpty() || text.equals("none")) {
            return new Versions(0, -1);
        }
        String[] ends = text.trim().replace("+", "-32767").split("-");
        return new Versions(Integer.parseInt(ends[0]), Integer.parseInt(ends[ends.length - 1]));
    }

    static Versions of(JsonNode node, String member) {
        return parse(node.path(member).asText());
    }

    boolean has(int version) {
        return low <= version && version <= high;
    }

    /** Formats ascending versions as "0-2,5", or as "-" if there are none. */
    static String format(List<Integer> versions) {
        var text = new StringJoiner(",").setEmptyValue("-");
        for (int first : versions) {
            if (versions.contains(first - 1)) {
                continue;
            }
            int last = first;
            while (versions.contains(last + 1)) {
                last++;
            }
            text.add(first == last ? "" + first : first + "-" + last);
        }
        return text.toString();
    }
}
