import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.zip.ZipFile;
import org.apache.kafka.common.protocol.Message;

/**
 * Writes the messages inside bytes fields and control records (data.jsonl.gz), and those of
 * Kafka's internal topics (topics.jsonl.gz). Usage: Embedded DIR SEED
 */
public final class Embedded {
    private static final List<String> DATA = List.of(
        "ConsumerProtocolAssignment", "ConsumerProtocolSubscription", "DefaultPrincipalData", "LeaderChangeMessage",
        "SnapshotHeaderRecord", "SnapshotFooterRecord", "KRaftVersionRecord", "VotersRecord", "EndTxnMarker",
        "ControlRecordTypeSchema");

    public static void main(String[] args) throws Exception {
        var random = new Random(Long.parseLong(args[1]));
        var data = new ArrayList<Codec>();
        for (String name : DATA) {
            Schema.versions(Schema.named(name)).forEach(schema -> data.add(Codec.of(schema)));
        }
        write(args[0] + "/data.jsonl.gz", data, random);

        var topics = new ArrayList<Codec>();
        for (String jar : System.getProperty("java.class.path").split(":")) {
            if (jar.matches(".*/kafka-(\\w+-coordinator|metadata|storage)-[0-9.]+jar")) {
                topics.addAll(recordsIn(jar));
            }
        }
        write(args[0] + "/topics.jsonl.gz", topics, random);
    }

    /** Returns the messages of a jar that have a record type, which schemas call apiKey. */
    private static List<Codec> recordsIn(String file) throws IOException {
        var codecs = new ArrayList<Codec>();
        try (var jar = new ZipFile(file)) {
            for (JsonNode json : Schema.inJar(jar)) {
                if (!json.has("apiKey")) {
                    continue;
                }
                String suffix = "/" + json.get("name").asText() + "JsonConverter.class";
                String converter = jar.stream().map(e -> e.getName()).filter(n -> n.endsWith(suffix)).findAny().orElseThrow();
                String className = converter.replace("JsonConverter.class", "").replace('/', '.');
                Schema.versions(json).forEach(schema -> codecs.add(new Codec(schema, className)));
            }
        }
        return codecs;
    }

    private static void write(String file, List<Codec> codecs, Random random) throws Exception {
        var lines = new ArrayList<JsonNode>();
        for (Codec codec : codecs) {
            for (String flavor : Instance.flavors(codec.schema(), 3)) {
                Message message = new Instance(random, flavor).body(codec);
                lines.add(Lines.JSON.createObjectNode()
                    .put("name", codec.schema().name()).put("version", codec.schema().version()).put("flavor", flavor)
                    .put("bytes", Lines.HEX.formatHex(codec.write(message))).set("body", codec.toJson(message)));
            }
        }
        Lines.write(file, lines);
    }
}
