// The Java client behind each policy. recovery.go describes the arguments and the output.
import java.time.Duration;
import java.util.*;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.*;

public class Recovery {
    static final Duration POLL = Duration.ofSeconds(1);

    static void report(String group, Supplier<ConsumerRecords<String, String>> poll) {
        Thread reader = new Thread(() -> {
            for (;;) {
                try {
                    for (var r : poll.get()) System.out.println("got " + group + " " + r.topic() + " " + r.key() + " " + r.value());
                } catch (KafkaException e) {
                    System.out.println("error " + group + " " + e);
                    LockSupport.parkNanos(POLL.toNanos());
                }
            }
        });
        reader.start();
    }

    public static void main(String[] args) throws Exception {
        for (int i = 0; i < args.length; i += 2) {
            String name = args[i];
            Client.bootstrap = args[i + 1];
            var topics = List.of(name + "-open", name + "-secret");
            try (var producer = Client.producer()) {
                producer.send(new ProducerRecord<>(topics.get(0), "java", "plain")).get();
            }
            for (String protocol : List.of("classic", "consumer")) {
                String group = name + "-java-" + protocol;
                var config = Client.config("group.id", group, "group.protocol", protocol, "auto.offset.reset", "earliest");
                var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
                consumer.subscribe(topics);
                report(group, () -> consumer.poll(POLL));
            }
            String group = name + "-java-share";
            var share = new KafkaShareConsumer<>(Client.config("group.id", group), new StringDeserializer(), new StringDeserializer());
            share.subscribe(topics);
            report(group, () -> share.poll(POLL));
        }
        System.in.readAllBytes();
        System.exit(0);
    }
}
