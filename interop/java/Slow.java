import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Prints each record's partition, offset and value. Arguments: PROTOCOL BOOTSTRAP TOPIC GROUP COUNT. */
public class Slow {
    static final Duration POLL = Duration.ofSeconds(1);

    static void print(int count, Supplier<ConsumerRecords<String, String>> poll) {
        for (int left = count; left > 0; ) {
            for (var r : poll.get()) {
                System.out.println(r.partition() + " " + r.offset() + " " + r.value());
                left--;
            }
        }
    }

    public static void main(String[] args) {
        var topics = List.of(args[2]);
        int count = Integer.parseInt(args[4]);
        if (args[0].equals("share")) {
            Map<String, Object> config = Map.of("bootstrap.servers", args[1], "group.id", args[3]);
            try (var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
                consumer.subscribe(topics);
                print(count, () -> consumer.poll(POLL));
            }
            return;
        }
        Map<String, Object> config = Map.of("bootstrap.servers", args[1], "group.id", args[3], "group.protocol", args[0], "auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(topics);
            print(count, () -> consumer.poll(POLL));
        }
    }
}
