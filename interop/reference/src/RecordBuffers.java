import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Random;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.header.internals.RecordHeader;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.common.record.internal.CompressionType;
import org.apache.kafka.common.record.internal.ControlRecordType;
import org.apache.kafka.common.record.internal.DefaultRecordBatch;
import org.apache.kafka.common.record.internal.EndTransactionMarker;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.MemoryRecordsBuilder;

/** Writes record batches of every format and compression. Usage: RecordBuffers OUT SEED */
public final class RecordBuffers {
    private static final long TIME = 1_700_000_000_000L;
    private static final int CAPACITY = 1 << 20;
    private static final int PER_FLAVOR = 2;
    private static final String[][] FLAVORS_BY_MAGIC = {
        {"plain", "big", "several", "cut"},
        {"plain", "big", "log-append", "several", "cut"},
        {"plain", "big", "log-append", "idempotent", "transactional", "several", "cut", "empty", "control"},
    };

    private static Random random;

    public static void main(String[] args) throws IOException {
        random = new Random(Long.parseLong(args[1]));
        var lines = new ArrayList<JsonNode>();
        for (byte magic = 0; magic <= 2; magic++) {
            for (CompressionType codec : CompressionType.values()) {
                if (magic < 2 && codec == CompressionType.ZSTD) {
                    continue;
                }
                for (int i = 0; i < PER_FLAVOR; i++) {
                    for (String flavor : FLAVORS_BY_MAGIC[magic]) {
                        var line = Lines.JSON.createObjectNode().put("magic", magic).put("codec", codec.name).put("flavor", flavor);
                        lines.add(describe(line, build(magic, codec, flavor)));
                    }
                }
            }
        }
        Lines.write(args[0], lines);
    }

    private static ByteBuffer build(byte magic, CompressionType codec, String flavor) {
        var buffer = ByteBuffer.allocate(CAPACITY);
        int batches = flavor.equals("several") || flavor.equals("cut") ? 2 + random.nextInt(3) : 1;
        long offset = oneIn(3) ? 0 : random.nextInt(1 << 30);
        int last = 0;
        for (int i = 0; i < batches; i++, offset += 3000) {
            last = buffer.position();
            switch (flavor) {
                case "empty" -> DefaultRecordBatch.writeEmptyHeader(buffer, magic, producerId(), epoch(), random.nextInt(1000),
                    offset, offset + random.nextInt(50), random.nextInt(9), TimestampType.CREATE_TIME, TIME, random.nextBoolean(), random.nextBoolean());
                case "control" -> {
                    var marker = new EndTransactionMarker(random.nextBoolean() ? ControlRecordType.COMMIT : ControlRecordType.ABORT, epoch());
                    MemoryRecords.writeEndTransactionalMarker(buffer, offset, TIME, random.nextInt(9), producerId(), epoch(), marker);
                }
                default -> buffer.position(last + batch(buffer, magic, codec, flavor, offset).sizeInBytes());
            }
        }
        if (flavor.equals("cut")) {
            buffer.position(last + random.nextInt(oneIn(3) ? 17 : buffer.position() - last));
        }
        return buffer.flip();
    }

    private static MemoryRecords batch(ByteBuffer buffer, byte magic, CompressionType codec, String flavor, long offset) {
        boolean big = flavor.equals("big");
        boolean transactional = flavor.equals("transactional");
        boolean idempotent = transactional || flavor.equals("idempotent");
        var timestamps = flavor.equals("log-append") ? TimestampType.LOG_APPEND_TIME : TimestampType.CREATE_TIME;
        var builder = new MemoryRecordsBuilder(buffer, magic, Compression.of(codec).build(), timestamps, offset, TIME,
            idempotent ? producerId() : -1, idempotent ? epoch() : -1, idempotent ? random.nextInt(1000) : -1,
            transactional, false, oneIn(3) ? -1 : random.nextInt(99), CAPACITY);
        int count = 1 + random.nextInt(big ? 40 : 8);
        long time = TIME + random.nextInt(1 << 30);
        for (int i = 0; i < count; i++) {
            byte[] key = oneIn(4) ? null : bytes(big ? 300 : 12);
            byte[] value = oneIn(5) ? null : bytes(big ? 1200 : 40);
            var headers = new RecordHeader[magic < 2 || oneIn(2) ? 0 : random.nextInt(4)];
            Arrays.setAll(headers, h -> new RecordHeader("h" + random.nextInt(100) + (oneIn(9) ? "é" : ""), oneIn(4) ? null : bytes(9)));
            builder.appendWithOffset(offset, magic == 0 ? -1 : time, key, value, headers);
            time += oneIn(3) ? -random.nextInt(5000) : random.nextInt(100000);
            offset += oneIn(6) ? 1 + random.nextInt(200) : 1; // gaps, as after compaction
        }
        return builder.build();
    }

    /** Adds the buffer to line, with what Kafka reads from it. */
    private static ObjectNode describe(ObjectNode line, ByteBuffer buffer) {
        var batches = line.put("bytes", hex(buffer)).putArray("batches");
        int at = 0;
        for (var b : MemoryRecords.readableRecords(buffer).batches()) {
            ObjectNode batch = batches.addObject()
                .put("at", at).put("size", b.sizeInBytes()).put("magic", b.magic())
                .put("baseOffset", b.magic() < 2 ? b.lastOffset() : b.baseOffset()).put("lastOffset", b.lastOffset())
                .put("codec", b.compressionType().name).put("crc", b.checksum()).put("valid", b.isValid())
                .put("timestampType", b.timestampType().name).put("maxTimestamp", b.maxTimestamp())
                .put("producerId", b.producerId()).put("producerEpoch", b.producerEpoch()).put("baseSequence", b.baseSequence())
                .put("transactional", b.isTransactional()).put("control", b.isControlBatch()).put("leaderEpoch", b.partitionLeaderEpoch());
            if (b.countOrNull() != null) {
                batch.put("count", b.countOrNull());
            }
            var records = batch.putArray("records");
            for (var r : b) {
                var headers = records.addObject().put("offset", r.offset()).put("timestamp", r.timestamp())
                    .put("key", hex(r.key())).put("value", hex(r.value())).putArray("headers");
                for (var h : r.headers()) {
                    headers.addObject().put("key", h.key()).put("value", h.value() == null ? null : Lines.HEX.formatHex(h.value()));
                }
            }
            at += b.sizeInBytes();
        }
        return line.put("tail", buffer.remaining() - at);
    }

    private static String hex(ByteBuffer buffer) {
        return buffer == null ? null : Lines.HEX.formatHex(Lines.bytes(buffer));
    }

    /** Returns random bytes or zeros, which compress well. */
    private static byte[] bytes(int max) {
        byte[] bytes = new byte[random.nextInt(max + 1)];
        if (random.nextBoolean()) {
            random.nextBytes(bytes);
        }
        return bytes;
    }

    private static long producerId() {
        return random.nextLong() >>> 20;
    }

    private static short epoch() {
        return (short) random.nextInt(100);
    }

    private static boolean oneIn(int n) {
        return random.nextInt(n) == 0;
    }
}
