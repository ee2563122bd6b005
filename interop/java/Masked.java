// A share consumer rejects a masked record, and reads its dead-letter topic. Arguments: ADVISED CARELESS BROKER.
// The first two are proxies that mask payroll and the topics that begin with "dlq.". Only the second allows CLUSTER_ACTION.
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.*;
import org.apache.kafka.common.serialization.*;

public class Masked {
    static final String ORIGINAL = "the salary", MASK = "****";
    static final Map<String, String> FROM_START = Map.of("share.auto.offset.reset", "earliest");

    static Map<String, String> copyTo(String topic) {
        return Map.of("errors.deadletterqueue.topic.name", topic, "errors.deadletterqueue.copy.record.enable", "true");
    }

    // Sets configs of a group, and waits until the broker has them.
    static void configure(String address, String group, Map<String, String> configs) throws Exception {
        try (var admin = Admin.create(Map.of("bootstrap.servers", address))) {
            var resource = new ConfigResource(ConfigResource.Type.GROUP, group);
            var changes = new ArrayList<AlterConfigOp>();
            configs.forEach((name, value) -> changes.add(new AlterConfigOp(new ConfigEntry(name, value), AlterConfigOp.OpType.SET)));
            admin.incrementalAlterConfigs(Map.of(resource, changes)).all().get();
            for (var wanted : configs.entrySet()) {
                while (!wanted.getValue().equals(admin.describeConfigs(List.of(resource)).all().get().get(resource).get(wanted.getKey()).value())) Thread.sleep(100);
            }
        }
    }

    // Rejects the first record that a share group gets from a topic, and returns its value.
    static String reject(String address, String group, String topic) {
        Client.bootstrap = address;
        var config = Client.config("group.id", group, "share.acknowledgement.mode", "explicit");
        try (var c = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            c.subscribe(List.of(topic));
            for (;;) {
                for (var record : c.poll(Duration.ofMillis(500))) {
                    c.acknowledge(record, AcknowledgeType.REJECT);
                    c.commitSync().values().forEach(error -> Client.want(error.isEmpty(), error));
                    return record.value();
                }
            }
        }
    }

    // Waits for the first record of a topic, and returns its value.
    static String first(String address, String topic) {
        Client.bootstrap = address;
        try (var c = Client.consumer()) {
            c.assign(List.of(new TopicPartition(topic, 0)));
            for (;;) {
                for (var record : c.poll(Duration.ofMillis(500))) return record.value();
            }
        }
    }

    static void want(String what, String got, String want) {
        Client.want(want.equals(got), what + ": got " + got + ", want " + want);
    }

    public static void main(String[] args) throws Exception {
        String advised = args[0], careless = args[1], broker = args[2];
        Client.bootstrap = broker;
        try (var direct = Admin.create(Client.config()); var producer = Client.producer()) {
            var forDeadLetters = Map.of("errors.deadletterqueue.group.enable", "true");
            direct.createTopics(List.of(new NewTopic("payroll", 1, (short) 1), new NewTopic("dlq.payroll", 1, (short) 1).configs(forDeadLetters),
                new NewTopic("copies", 1, (short) 1).configs(forDeadLetters))).all().get();
            producer.send(new ProducerRecord<>("payroll", ORIGINAL)).get();
            for (String group : List.of("chooser", "given", "reader", "control")) configure(broker, group, FROM_START);

            // The client can't choose a dead-letter topic.
            Gateway.refused(GroupAuthorizationException.class, () -> configure(advised, "chooser", copyTo("copies")));
            want("payroll", reject(advised, "chooser", "payroll"), MASK);

            // The one that the operator has chosen gets the original, and is masked too.
            configure(broker, "given", copyTo("dlq.payroll"));
            want("payroll", reject(advised, "given", "payroll"), MASK);
            want("dlq.payroll at the broker", first(broker, "dlq.payroll"), ORIGINAL);
            want("dlq.payroll by Fetch", first(advised, "dlq.payroll"), MASK);
            want("dlq.payroll by ShareFetch", reject(advised, "reader", "dlq.payroll"), MASK);
            var mine = new TopicPartition("copies", 0);
            long copies = direct.listOffsets(Map.of(mine, OffsetSpec.latest())).partitionResult(mine).get().offset();
            Client.want(copies == 0, copies + " records in copies");

            configure(careless, "control", copyTo("copies"));
            want("payroll with CLUSTER_ACTION", reject(careless, "control", "payroll"), MASK);
            want("copies with CLUSTER_ACTION", first(careless, "copies"), ORIGINAL);
        }
    }
}
