// The Java client at examples/gateway. gateway.go describes the scenarios. Argument: BOOTSTRAP.
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.errors.*;

public class Gateway {
    static final String PLAIN = "alice.java", SECRET = PLAIN + ".secret", DENIED = "bob.private";

    interface Action { void run() throws Exception; }

    static void scenario(String name, Action action) throws Exception {
        long begun = System.nanoTime();
        action.run();
        System.out.println("ok " + name + " " + (System.nanoTime() - begun) / 1e9);
    }

    static void refused(Class<? extends Exception> want, Action action) throws Exception {
        try {
            action.run();
        } catch (Exception e) {
            for (Throwable cause = e; cause != null; cause = cause.getCause()) if (want.isInstance(cause)) return;
            throw e;
        }
        throw new IllegalStateException("no " + want.getSimpleName());
    }

    static List<String> read(String group, String protocol, int count, String... topics) {
        try (var c = Client.consumer("group.id", group, "group.protocol", protocol)) {
            c.subscribe(List.of(topics));
            List<String> values = new ArrayList<>();
            while (values.size() < count) c.poll(Duration.ofMillis(200)).forEach(r -> values.add(r.value()));
            Collections.sort(values);
            return values;
        }
    }

    public static void main(String[] args) throws Exception {
        Client.bootstrap = args[0];
        Client.secure.putAll(Map.of("security.protocol", "SASL_PLAINTEXT", "sasl.mechanism", "PLAIN", "sasl.jaas.config",
            "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"alice\" password=\"alice-secret\";"));
        try (var p = Client.producer(); var admin = Admin.create(Client.config())) {
            p.send(new ProducerRecord<>(PLAIN, "first")).get();
            scenario("slow-key", () -> {
                var secret = p.send(new ProducerRecord<>(SECRET, "secret"));
                p.send(new ProducerRecord<>(PLAIN, "plain")).get();
                Client.want(!secret.isDone(), "the other topic has waited for the key");
                secret.get();
            });
            scenario("decrypt", () -> {
                var values = read(PLAIN, "consumer", 3, PLAIN, SECRET);
                Client.want(values.equals(List.of("first", "plain", "secret")), values);
            });
            scenario("bad-record", () -> refused(IllegalStateException.class, () -> read(PLAIN + ".bad", "consumer", 1, PLAIN + ".bad.secret")));
            scenario("bulk", () -> { // gateway.go counts the records
                try (var large = Client.producer("compression.type", "zstd", "batch.size", 1_000_000, "linger.ms", 100)) {
                    for (var producer : List.of(p, large)) {
                        for (int i = 0; i < 103_000; i++) producer.send(new ProducerRecord<>(PLAIN + ".bulk.secret", "0".repeat(i < 100_000 ? 1 : 1000)));
                        producer.flush();
                    }
                }
            });
            scenario("produce", () -> refused(TopicAuthorizationException.class, () -> p.send(new ProducerRecord<>(DENIED, "x")).get()));
            scenario("consume", () -> {
                for (String protocol : List.of("classic", "consumer")) {
                    refused(TopicAuthorizationException.class, () -> read(PLAIN + protocol, protocol, 1, DENIED));
                    refused(GroupAuthorizationException.class, () -> read(DENIED, protocol, 1, PLAIN));
                }
            });
            scenario("txn", () -> {
                try (var other = Client.producer("transactional.id", DENIED); var own = Client.producer("transactional.id", PLAIN)) {
                    refused(TransactionalIdAuthorizationException.class, other::initTransactions);
                    own.initTransactions();
                    own.beginTransaction();
                    own.send(new ProducerRecord<>(SECRET, "secret"));
                    own.commitTransaction();
                    own.beginTransaction();
                    refused(TopicAuthorizationException.class, () -> own.send(new ProducerRecord<>(DENIED, "x")).get());
                    own.abortTransaction();
                }
            });
            scenario("admin", () -> {
                var created = admin.createTopics(List.of(new NewTopic(PLAIN + ".new", 1, (short) 1), new NewTopic("bob.new", 1, (short) 1))).values();
                created.get(PLAIN + ".new").get();
                refused(TopicAuthorizationException.class, () -> created.get("bob.new").get());
                refused(TopicAuthorizationException.class, () -> admin.deleteTopics(List.of(DENIED)).all().get());
                refused(TopicAuthorizationException.class, () -> admin.describeTopics(List.of(DENIED)).allTopicNames().get());
                refused(GroupAuthorizationException.class, () -> admin.describeConsumerGroups(List.of(DENIED)).all().get());
                var topics = admin.listTopics().names().get();
                Client.want(topics.contains(PLAIN) && !topics.contains(DENIED), topics);
            });
        }
    }
}
