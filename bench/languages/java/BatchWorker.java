import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.header.internals.RecordHeader;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.MemoryRecordsBuilder;
import org.apache.kafka.common.record.internal.SimpleRecord;
import org.apache.kafka.common.utils.internals.BufferSupplier;

/** Reads, builds and edits batches with Kafka's own classes: ../batches.go says what it does. */
class BatchWorker {
    public static void main(String[] args) throws IOException { // DIR
        Map<String, BatchSet> sets = new HashMap<>();
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = in.readLine()) != null; ) {
            String[] words = line.split(" ");
            String command = words[0], argument = words[1], name = words[2];
            long answer = 0;
            switch (command) {
                case "load" -> sets.put(name, new BatchSet(Files.readAllBytes(Path.of(args[0], name)), argument));
                case "save" -> Files.write(Path.of(args[0], "saved"), sets.get(name).save(argument));
                default -> {
                    for (int n = Integer.parseInt(argument); n > 0; n--) answer = sets.get(name).run(command, false);
                }
            }
            System.out.println(Long.toUnsignedString(answer));
        }
    }
}

/** Has batches of one codec, and their records. */
class BatchSet {
    static final ByteBuffer out = ByteBuffer.allocate(8 << 20);
    static final BufferSupplier buffers = BufferSupplier.create(); // as in a consumer
    static final Header added = new RecordHeader("x-origin", "gateway-eu-1".getBytes(StandardCharsets.UTF_8));

    final byte[] batches;
    final Compression codec;
    final List<List<SimpleRecord>> records = new ArrayList<>();

    BatchSet(byte[] batches, String codec) {
        this.batches = batches;
        this.codec = Compression.of(codec).build();
        for (var batch : input().batches()) {
            List<SimpleRecord> list = new ArrayList<>();
            for (var r : batch) list.add(new SimpleRecord(r));
            records.add(list);
        }
    }

    MemoryRecords input() { return MemoryRecords.readableRecords(ByteBuffer.wrap(batches)); }

    /** Returns all batches that a job writes. */
    byte[] save(String job) {
        run(job, true);
        return Arrays.copyOf(out.array(), out.position());
    }

    /** Does a job once. Without keep, each batch overwrites the last, as in the other workers. */
    long run(String job, boolean keep) {
        out.clear();
        switch (job) {
            case "read" -> { return read(); }
            case "build" -> build(keep);
            case "edit" -> edit(keep);
            default -> throw new IllegalArgumentException("unknown job " + job);
        }
        return 0;
    }

    long read() {
        long sum = 0;
        for (var batch : input().batches()) {
            batch.ensureValid();
            try (var all = batch.streamingIterator(buffers)) {
                while (all.hasNext()) {
                    var r = all.next();
                    sum += r.offset() + r.timestamp() + Math.max(r.keySize(), 0) + r.valueSize() + r.headers().length;
                    sum += r.value().get(r.valueSize() - 1) & 0xff;
                }
            }
        }
        return sum;
    }

    void build(boolean keep) {
        for (List<SimpleRecord> list : records) {
            var builder = begin();
            for (SimpleRecord r : list) builder.append(r);
            finish(builder, keep);
        }
    }

    void edit(boolean keep) {
        for (var batch : input().batches()) {
            batch.ensureValid();
            var builder = begin();
            try (var all = batch.streamingIterator(buffers)) {
                while (all.hasNext()) {
                    var r = all.next();
                    Header[] headers = Arrays.copyOf(r.headers(), r.headers().length + 1);
                    headers[headers.length - 1] = added;
                    builder.append(r.timestamp(), r.key(), r.value(), headers);
                }
            }
            finish(builder, keep);
        }
    }

    MemoryRecordsBuilder begin() { return MemoryRecords.builder(out.slice(), codec, TimestampType.CREATE_TIME, 0); }

    void finish(MemoryRecordsBuilder builder, boolean keep) {
        int size = builder.build().sizeInBytes();
        if (keep) out.position(out.position() + size);
    }
}
