// Regular expressions, dead-letter topics and illegal names of the tenant "red.". Arguments: PROXY BROKER.
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.*;

public class Tenant {
    static final String DEAD_LETTERS = "errors.deadletterqueue.topic.name";

    static String deadLetters(Admin admin, String group) throws Exception {
        var resource = new ConfigResource(ConfigResource.Type.GROUP, group);
        for (;; Thread.sleep(100)) { // until the broker has caught up
            String topic = admin.describeConfigs(List.of(resource)).all().get().get(resource).get(DEAD_LETTERS).value();
            if (!topic.isEmpty()) return topic;
        }
    }

    public static void main(String[] args) throws Exception {
        Client.bootstrap = args[0];
        try (var p = Client.producer(); var admin = Admin.create(Client.config()); var direct = Admin.create(Map.of("bootstrap.servers", args[1]));
             var c = Client.consumer("group.id", "pattern", "group.protocol", "consumer")) {
            direct.createTopics(List.of(new NewTopic("blue.sales-eu", 1, (short) 1), new NewTopic("red.events-us", 1, (short) 1))).all().get();
            p.send(new ProducerRecord<>("events-us", "one")).get();
            c.subscribe(new SubscriptionPattern("(^events-.*)|(^.*-eu)"));
            while (c.poll(Duration.ofMillis(200)).isEmpty()) {}
            var member = direct.describeConsumerGroups(List.of("red.pattern")).all().get().get("red.pattern").members().iterator().next();
            Client.want(member.targetAssignment().orElseThrow().topicPartitions().toString().equals("[red.events-us-0]"), member);

            var set = new AlterConfigOp(new ConfigEntry(DEAD_LETTERS, "dlq.jobs"), AlterConfigOp.OpType.SET);
            admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, "jobs"), List.of(set))).all().get();
            var topics = List.of(deadLetters(admin, "jobs"), deadLetters(direct, "red.jobs"));
            Client.want(topics.equals(List.of("dlq.jobs", "red.dlq.jobs")), topics);

            for (String topic : List.of("", ".", "..")) Gateway.refused(InvalidTopicException.class, () -> p.send(new ProducerRecord<>(topic, "x")).get());
        }
    }
}
