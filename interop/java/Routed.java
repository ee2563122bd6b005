// The Java client of the part "router". interop/routed.go describes what it does and prints.
// Arguments: BOOTSTRAP TOPIC TRANSACTIONAL_TOPIC
import java.time.Duration;
import java.util.*;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

public class Routed {
    static String bootstrap;
    static volatile boolean producing = true, consuming = true;

    interface Job { void run() throws Exception; }

    static Thread start(Job job) {
        Thread t = new Thread(() -> {
            try {
                job.run();
            } catch (Exception e) {
                e.printStackTrace();
                System.exit(1);
            }
        });
        t.start();
        return t;
    }

    static Map<String, Object> config(Map<String, String> settings) {
        Map<String, Object> all = new HashMap<>(settings);
        all.put("bootstrap.servers", bootstrap);
        return all;
    }

    static Producer<String, String> producer(Map<String, String> settings) {
        return new KafkaProducer<>(config(settings), new StringSerializer(), new StringSerializer());
    }

    static ProducerRecord<String, String> record(String topic, int n) {
        return new ProducerRecord<>(topic, "" + n, "" + n);
    }

    static void produce(String topic) throws Exception {
        try (Producer<String, String> p = producer(Map.of())) {
            for (int n = 0; producing; n++) {
                int value = n;
                p.send(record(topic, n), (stored, e) -> System.out.println(e == null ? "acknowledged " + value : "failed " + e));
                Thread.sleep(5);
            }
        }
    }

    static void transact(String topic) throws Exception {
        try (Producer<String, String> p = producer(Map.of("transactional.id", topic))) {
            p.initTransactions();
            for (int first = 0; producing; first += 10) {
                p.beginTransaction();
                List<Future<RecordMetadata>> sent = new ArrayList<>();
                for (int n = first; n < first + 10; n++) sent.add(p.send(record(topic, n)));
                for (var f : sent) f.get();
                p.sendOffsetsToTransaction(Map.of(new TopicPartition(topic, 0), new OffsetAndMetadata(first)), new ConsumerGroupMetadata(topic + "-offsets"));
                if (first % 30 == 0) {
                    p.abortTransaction();
                } else {
                    p.commitTransaction();
                    for (int n = first; n < first + 10; n++) System.out.println("committed " + n);
                }
                Thread.sleep(100);
            }
        }
    }

    static void consume(String topic, String name, Map<String, String> settings) {
        Map<String, Object> all = config(settings);
        all.put("group.id", topic + "-" + name);
        all.put("auto.offset.reset", "earliest");
        try (Consumer<String, String> c = new KafkaConsumer<>(all, new StringDeserializer(), new StringDeserializer())) {
            c.subscribe(List.of(topic));
            while (consuming)
                for (var r : c.poll(Duration.ofMillis(200))) System.out.println(name + " " + r.value());
        }
    }

    public static void main(String[] a) throws Exception {
        bootstrap = a[0];
        List<Thread> producers = List.of(start(() -> produce(a[1])), start(() -> transact(a[2])));
        start(() -> consume(a[1], "classic", Map.of()));
        start(() -> consume(a[1], "consumer", Map.of("group.protocol", "consumer")));
        start(() -> consume(a[2], "isolated", Map.of("isolation.level", "read_committed")));
        System.in.read();
        producing = false;
        for (Thread t : producers) t.join();
        System.out.println("stopped 0");
        System.in.readAllBytes();
        consuming = false;
    }
}
