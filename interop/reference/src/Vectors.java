import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.apache.kafka.common.message.ApiMessageType;
import org.apache.kafka.common.protocol.Message;

/** Writes frames of every request and response of a release. Usage: Vectors OUT RELEASE SEED */
public final class Vectors {
    public static void main(String[] args) throws Exception {
        var random = new Random(Long.parseLong(args[2]));
        var lines = new ArrayList<JsonNode>();
        for (ApiMessageType api : ApiMessageType.values()) {
            for (String kind : List.of("Request", "Response")) {
                for (Schema schema : Schema.versions(Schema.named(api.name + kind))) {
                    for (String flavor : Instance.flavors(schema, 3)) {
                        lines.add(vector(api, kind, schema, flavor, random).put("release", args[1]));
                    }
                }
            }
        }
        Lines.write(args[0], lines);
    }

    private static ObjectNode vector(ApiMessageType api, String kind, Schema schema, String flavor, Random random) throws Exception {
        short version = (short) schema.version();
        short headerVersion = kind.equals("Request") ? api.requestHeaderVersion(version) : api.responseHeaderVersion(version);
        Codec bodies = Codec.of(schema);
        Codec headers = Codec.of(new Schema(Schema.named(kind + "Header"), headerVersion));
        Message body = new Instance(random, flavor).body(bodies);
        Message header = new Instance(random, flavor).header(headers, api.apiKey(), version);
        byte[] headerBytes = headers.write(header);

        ObjectNode line = Lines.JSON.createObjectNode()
            .put("api", api.apiKey()).put("name", api.name).put("kind", kind.toLowerCase()).put("version", version)
            .put("flavor", flavor).put("headerVersion", headerVersion)
            .put("frame", Lines.frame(headerBytes, bodies.write(body))).put("bodyAt", 4 + headerBytes.length);
        line.set("header", headers.toJson(header));
        return line.set("body", bodies.toJson(body));
    }
}
