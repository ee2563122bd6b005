import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.Message;
import org.apache.kafka.common.protocol.ObjectSerializationCache;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.common.record.internal.BaseRecords;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.SimpleRecord;

/** The worker for Kafka's own classes: ../worker.go says what it does. The class Reads is generated. */
class Worker {
    public static void main(String[] args) throws Exception { // FRAMES
        List<Job> frames = new ArrayList<>();
        for (String line : Files.readAllLines(Path.of(args[0]))) {
            String[] parts = line.split(": ");
            try {
                byte[] body = HexFormat.of().parseHex(parts[1]);
                Job job = parts[0].equals("RecordBatch") ? new BatchJob(body) : Reads.job(parts[0], body);
                long sum = job.read.sum();
                job.write();
                if (!Arrays.equals(job.want, Arrays.copyOf(Job.out.array(), Job.out.position()))) throw new RuntimeException("writes other bytes");
                System.out.println(Long.toUnsignedString(sum));
                frames.add(job);
            } catch (RuntimeException e) {
                System.out.println("! " + String.valueOf(e.getMessage()).replace('\n', ' '));
                frames.add(null);
            }
        }
        // The compilers want thousands of calls, and some time.
        var cpu = ManagementFactory.getThreadMXBean();
        for (long end = cpu.getCurrentThreadCpuTime() + 30_000_000_000L; cpu.getCurrentThreadCpuTime() < end; ) {
            for (Job job : frames) {
                if (job == null) continue;
                int n = job instanceof BatchJob ? 1 : 10;
                run("read", n, new Job[] {job});
                run("write", n, new Job[] {job});
            }
        }
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = in.readLine()) != null; ) {
            String[] words = line.split(" ");
            Job[] chosen = new Job[words.length - 2];
            for (int i = 0; i < chosen.length; i++) chosen[i] = frames.get(Integer.parseInt(words[i + 2]));
            System.out.println(Long.toUnsignedString(run(words[0], Integer.parseInt(words[1]), chosen)));
        }
    }

    /** Does jobs n times and returns the sum of what they read in one go. */
    static long run(String what, int n, Job[] jobs) {
        long sum = 0;
        for (int i = 0; i < n; i++) {
            sum = what.equals("read") ? read(jobs) : write(jobs);
        }
        return sum;
    }

    static long read(Job[] jobs) {
        long sum = 0;
        for (Job job : jobs) sum += job.read.sum();
        return sum;
    }

    static long write(Job[] jobs) {
        for (Job job : jobs) job.write();
        return 0;
    }
}

/** Reads and writes a frame. */
class Job {
    interface Read { long sum(); }

    static final ByteBuffer out = ByteBuffer.allocate(1 << 20);
    final Read read;
    final Message message;
    final short version;
    final byte[] want;

    Job(Read read, Message message, short version, byte[] want) {
        this.read = read;
        this.message = message;
        this.version = version;
        this.want = want;
    }

    /** Writes the message as Kafka does, which always asks for the size first. */
    void write() {
        ObjectSerializationCache cache = new ObjectSerializationCache();
        int size = message.size(cache, version);
        out.clear().limit(size);
        message.write(new ByteBufferAccessor(out), cache, version);
    }
}

/** Verifies and reads a record batch, or builds it. */
class BatchJob extends Job {
    final List<SimpleRecord> records = new ArrayList<>();

    BatchJob(byte[] body) {
        super(() -> sum(body), null, (short) 0, body);
        for (var r : MemoryRecords.readableRecords(ByteBuffer.wrap(body)).records()) records.add(new SimpleRecord(r));
    }

    static long sum(byte[] body) {
        long s = 0;
        for (var batch : MemoryRecords.readableRecords(ByteBuffer.wrap(body)).batches()) {
            batch.ensureValid();
            for (var r : batch) {
                s += r.offset() + r.timestamp() + Math.max(r.keySize(), 0) + Math.max(r.valueSize(), 0);
                for (Header h : r.headers()) s += h.key().length() + Values.size(h.value());
            }
        }
        return s;
    }

    @Override
    void write() {
        var builder = MemoryRecords.builder(out.clear(), Compression.NONE, TimestampType.CREATE_TIME, 0);
        for (SimpleRecord r : records) builder.append(r);
        builder.close();
    }
}

/** Turns values into numbers, as the workers in other languages do. */
class Values {
    static ByteBufferAccessor in(byte[] b) { return new ByteBufferAccessor(ByteBuffer.wrap(b)); }
    static long number(long x) { return x; }
    static long number(double x) { return (long) x; }
    static long flag(boolean x) { return x ? 1 : 0; }
    static long text(String x) { return x == null || x.isEmpty() ? 0 : x.length() + x.charAt(x.length() - 1); }
    static long size(byte[] x) { return x == null ? 0 : x.length; }
    static long size(ByteBuffer x) { return x == null ? 0 : x.remaining(); }
    static long size(BaseRecords x) { return x == null ? 0 : x.sizeInBytes(); }
    static long uuid(Uuid x) { return x.getMostSignificantBits() + x.getLeastSignificantBits(); }
    static <T> Iterable<T> all(Iterable<T> x) { return x == null ? List.of() : x; }
}
