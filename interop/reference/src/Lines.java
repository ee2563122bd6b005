import com.fasterxml.jackson.core.json.JsonReadFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.json.JsonMapper;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.List;
import java.util.zip.GZIPInputStream;
import java.util.zip.GZIPOutputStream;

/** Reads and writes files of lines, compressed with gzip. */
final class Lines {
    static final ObjectMapper JSON = JsonMapper.builder().enable(JsonReadFeature.ALLOW_JAVA_COMMENTS).build();
    static final HexFormat HEX = HexFormat.of();

    static List<JsonNode> read(String file) throws IOException {
        try (var in = new GZIPInputStream(Files.newInputStream(Path.of(file)))) {
            return JSON.readerFor(JsonNode.class).<JsonNode>readValues(in).readAll();
        }
    }

    static <T> void write(String file, Iterable<T> lines) throws IOException {
        try (var out = new GZIPOutputStream(Files.newOutputStream(Path.of(file)))) {
            for (T line : lines) {
                out.write((line + "\n").getBytes(StandardCharsets.UTF_8));
            }
        }
    }

    static byte[] bytes(ByteBuffer buffer) {
        byte[] bytes = new byte[buffer.remaining()];
        buffer.duplicate().get(bytes);
        return bytes;
    }

    /** Returns a frame in hex, with its size prefix. */
    static String frame(byte[] header, byte[] body) {
        return HEX.toHexDigits(header.length + body.length) + HEX.formatHex(header) + HEX.formatHex(body);
    }
}
