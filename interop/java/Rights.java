// The Java client with the least rights. leastrights.go describes the roles and arguments.
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;

public class Rights {
    static final List<String> VALUES = List.of("a", "b", "c");

    static List<String> read(Consumer<String, String> c, String topic) {
        c.subscribe(List.of(topic));
        List<String> values = new ArrayList<>();
        while (values.size() < VALUES.size()) c.poll(Duration.ofMillis(200)).forEach(r -> values.add(r.value()));
        Client.want(values.equals(VALUES), values);
        return values;
    }

    public static void main(String[] args) throws Exception {
        String name = args[0], in = name + ".in", out = name + ".out";
        Client.bootstrap = args[1];
        try (var p = Client.producer()) {
            for (String value : VALUES) p.send(new ProducerRecord<>(in, value)).get();
        }
        Client.bootstrap = args[2];
        try (var c = Client.consumer("group.id", name + ".copier", "enable.auto.commit", false); var p = Client.producer("transactional.id", name + ".txn")) {
            p.initTransactions();
            p.beginTransaction();
            for (String value : read(c, in)) p.send(new ProducerRecord<>(out, value));
            p.sendOffsetsToTransaction(Map.of(new TopicPartition(in, 0), new OffsetAndMetadata(VALUES.size())), c.groupMetadata());
            p.commitTransaction();
        }
        Client.bootstrap = args[3];
        try (var c = Client.consumer("group.id", name + ".consumer", "group.protocol", "consumer", "isolation.level", "read_committed")) {
            read(c, out);
            c.commitSync();
        }
    }
}
