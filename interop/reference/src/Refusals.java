import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.lang.reflect.InvocationTargetException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.RequestAndSize;
import org.apache.kafka.common.requests.RequestHeader;

/**
 * Writes the error responses that Kafka makes for the requests in vectors and captures.
 * Usage: Refusals OUT RELEASE IN...
 */
public final class Refusals {
    private static final int MAX_FRAME = 4096;
    private static final Errors[] CODES = {
        Errors.TOPIC_AUTHORIZATION_FAILED, Errors.GROUP_AUTHORIZATION_FAILED, Errors.CLUSTER_AUTHORIZATION_FAILED,
        Errors.POLICY_VIOLATION, Errors.REQUEST_TIMED_OUT,
    };

    public static void main(String[] args) throws Exception {
        String release = args[1];
        var seen = new HashSet<ByteBuffer>();
        var lines = new ArrayList<JsonNode>();
        for (int i = 2; i < args.length; i++) {
            for (JsonNode in : Lines.read(args[i])) {
                boolean request = in.path("kind").asText().equals("request") || in.path("dir").asText().equals("c2s");
                if (!request || !in.path("release").asText(release).equals(release)) {
                    continue;
                }
                int key = in.path(in.has("flavor") ? "api" : "key").asInt(-1);
                short version = (short) in.path("version").asInt();
                byte[] frame = Lines.HEX.parseHex(in.get("frame").asText());
                boolean saslToken = frame.length < 12 || ByteBuffer.wrap(frame).getShort(4) != key;
                if (saslToken || frame.length > MAX_FRAME || version < ApiKeys.forId(key).oldestVersion()) {
                    continue;
                }
                if (!seen.add(ByteBuffer.wrap(frame.clone()).putInt(8, 0))) {
                    continue; // only the correlation id differs
                }
                Errors code = CODES[Math.floorMod(Arrays.hashCode(frame), CODES.length)];
                ObjectNode line = Lines.JSON.createObjectNode()
                    .put("key", key).put("name", ApiKeys.forId(key).name).put("version", version).put("code", code.code())
                    .put("source", in.path("flavor").asText("capture")).put("release", release).put("request", Lines.HEX.formatHex(frame));
                lines.add(refuse(line, ByteBuffer.wrap(frame).position(4).slice(), code));
            }
        }
        Lines.write(args[0], lines);
    }

    /** Adds Kafka's response to line, or the stage at which Kafka threw an exception. */
    private static ObjectNode refuse(ObjectNode line, ByteBuffer payload, Errors code) throws ReflectiveOperationException {
        String stage = "parse";
        try {
            RequestHeader header = RequestHeader.parse(payload);
            AbstractRequest request = parse(header, payload);
            stage = "make";
            var response = request.getErrorResponse(0, code.exception());
            if (response == null) {
                return line.putNull("response");
            }
            stage = "write";
            var reply = header.toResponseHeader();
            return line.put("response", Lines.frame(Codec.write(reply.data(), reply.headerVersion()), Codec.write(response.data(), header.apiVersion())));
        } catch (InvocationTargetException | RuntimeException e) {
            Throwable cause = e instanceof InvocationTargetException ? e.getCause() : e;
            String text = (cause.getClass().getSimpleName() + ": " + cause.getMessage()).replaceAll("[^ -~]", "?");
            return line.put("stage", stage).put("error", text.substring(0, Math.min(text.length(), 160)));
        }
    }

    /** Calls parseRequest, which takes a ByteBuffer in older releases and a Readable in newer ones. */
    private static AbstractRequest parse(RequestHeader header, ByteBuffer body) throws ReflectiveOperationException {
        for (var method : AbstractRequest.class.getMethods()) {
            if (method.getName().equals("parseRequest")) {
                Object in = method.getParameterTypes()[2] == ByteBuffer.class ? body : new ByteBufferAccessor(body);
                return ((RequestAndSize) method.invoke(null, header.apiKey(), header.apiVersion(), in)).request;
            }
        }
        throw new NoSuchMethodException("AbstractRequest.parseRequest");
    }
}
