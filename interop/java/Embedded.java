// Makes a round trip for each line of standard input, as embedded.go describes. Arguments: BOOTSTRAP NAME.
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TopicAuthorizationException;
import org.apache.kafka.common.serialization.StringDeserializer;

public class Embedded {
    static void wantDenial(String what, Client.Check action) throws Exception {
        try {
            action.run();
        } catch (TopicAuthorizationException | ExecutionException e) {
            Client.want(e instanceof TopicAuthorizationException || e.getCause() instanceof TopicAuthorizationException, e);
            return;
        }
        Client.want(false, what + " for the denied topic succeeded");
    }

    public static void main(String[] args) throws Exception {
        Client.bootstrap = args[0];
        var topics = List.of(args[1] + "-orders", args[1] + "-clicks");
        var settings = Client.config("group.id", args[1], "auto.offset.reset", "earliest");
        try (var producer = Client.producer(); var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(topics);
            var seen = new HashSet<String>();
            int sent = 0;
            for (var in = new Scanner(System.in); in.hasNextLine(); System.out.println("done")) {
                String denied = in.nextLine();
                if (!denied.isEmpty()) wantDenial("a record", () -> producer.send(new ProducerRecord<>(denied, "v")).get());
                var results = new ArrayList<Future<RecordMetadata>>();
                for (int i = 0; i < 200; i++) results.add(producer.send(new ProducerRecord<>(topics.get(i % 2), "" + ++sent, "v".repeat(i * i))));
                for (var result : results) result.get();
                while (seen.size() < sent) consumer.poll(Duration.ofMillis(200)).forEach(r -> seen.add(r.key()));
                if (!denied.isEmpty()) wantDenial("a commit", () -> {
                    consumer.commitSync(Map.of(new TopicPartition(denied, 0), new OffsetAndMetadata(1)));
                    return null;
                });
                consumer.commitSync();
            }
        }
    }
}
