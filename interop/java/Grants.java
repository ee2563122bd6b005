// Consumers whose right to a topic is revoked and granted again. grants.go describes the arguments.
import java.io.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.function.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.InvalidRecordStateException;
import org.apache.kafka.common.errors.TopicAuthorizationException;
import org.apache.kafka.common.resource.*;
import org.apache.kafka.common.serialization.StringDeserializer;

public class Grants {
    static Admin admin;
    static Producer<String, String> producer;
    static final Set<String> replies = ConcurrentHashMap.newKeySet();
    static final int ACLS = -1;

    final Map<String, Object> config;
    final int proxy; // its number, or ACLS for none
    final boolean permit;
    final String name, open, guarded;
    final Set<String> values = new HashSet<>();
    Function<Duration, ConsumerRecords<String, String>> poll;
    int errors;

    Grants(String name, String[] args, int proxy) throws Exception {
        this.name = name;
        this.proxy = proxy;
        permit = proxy != ACLS;
        String bootstrap = permit ? args[2 + proxy] : args[1];
        open = name + ".open";
        guarded = name + ".guarded";
        config = Client.config("bootstrap.servers", bootstrap, "group.id", name, "key.deserializer", StringDeserializer.class, "value.deserializer", StringDeserializer.class);
        if (!permit) {
            config.putAll(Map.of("security.protocol", "SASL_PLAINTEXT", "sasl.mechanism", "OAUTHBEARER",
                "sasl.jaas.config", "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub=\"grants\";"));
        }
        admin.createTopics(List.of(new NewTopic(open, 1, (short) 1), new NewTopic(guarded, 1, (short) 1))).all().get();
        Client.awaitReplicas(admin, guarded, List.of(1)); // a broker that knows the topics knows the earlier ACLs
    }

    static AclBinding acl(ResourceType type, String prefix, AclOperation operation, AclPermissionType permission) {
        return new AclBinding(new ResourcePattern(type, prefix, PatternType.PREFIXED), new AccessControlEntry("User:grants", "*", operation, permission));
    }

    void deny(AclOperation operation, boolean denied) throws Exception {
        var acl = acl(ResourceType.TOPIC, guarded, operation, AclPermissionType.DENY);
        if (permit) System.out.println("deny " + proxy + " " + guarded + " " + (denied ? operation.code() : 0));
        else if (denied) admin.createAcls(List.of(acl)).all().get();
        else admin.deleteAcls(List.of(acl.toFilter())).all().get();
    }

    void restartProxy(boolean denied) {
        System.out.println("restart " + proxy + " " + guarded + " " + (denied ? AclOperation.ALL.code() : 0));
        until("the new proxy", () -> replies.contains("restarted " + proxy));
    }

    void produce(int round) throws Exception {
        for (String topic : List.of(open, guarded)) producer.send(new ProducerRecord<>(topic, 0, null, topic + round)).get();
    }

    void until(String what, BooleanSupplier done) {
        errors = 0;
        for (long end = System.currentTimeMillis() + 90000; !done.getAsBoolean(); ) {
            Client.want(System.currentTimeMillis() < end, name + " waits in vain for " + what + ", and has " + values);
            try {
                poll.apply(Duration.ofMillis(200)).forEach(r -> Client.want(values.add(r.value()), r.value() + " came twice"));
            } catch (TopicAuthorizationException e) {
                errors++;
            }
        }
    }

    // The first round begins without the right. The second loses it within the share session.
    Void share() throws Exception {
        var earliest = new AlterConfigOp(new ConfigEntry("share.auto.offset.reset", "earliest"), AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, name), List.of(earliest))).all().get();
        var lost = new CopyOnWriteArrayList<Exception>();
        var acknowledged = new CopyOnWriteArraySet<Long>();
        try (var c = new KafkaShareConsumer<String, String>(config)) {
            c.setAcknowledgementCommitCallback((offsets, e) -> {
                if (e != null && offsets.keySet().stream().anyMatch(p -> p.topic().equals(open))) lost.add(e);
                if (permit && e instanceof InvalidRecordStateException) lost.add(e); // the response had no result
                offsets.forEach((p, some) -> { if (p.topic().equals(open)) acknowledged.addAll(some); });
            });
            c.subscribe(List.of(open, guarded));
            poll = c::poll;
            for (int round : List.of(0, 1)) {
                deny(AclOperation.READ, true);
                until("repeated errors", () -> errors >= 3);
                produce(round);
                until("the allowed topic", () -> values.contains(open + round));
                // Java drops it if an error follows the record, and a broker's order is arbitrary.
                if (permit) until("its acknowledgement", () -> acknowledged.contains((long) round));
                Client.want(!values.contains(guarded + round), name + " read without the right");
                deny(AclOperation.READ, false);
                until("the granted topic", () -> values.contains(guarded + round));
                // The next revocation comes while the request with its acknowledgement waits at the broker.
                long sent = System.currentTimeMillis() + 100;
                until("a moment", () -> System.currentTimeMillis() > sent);
            }
        }
        Client.want(lost.isEmpty(), name + " lost acknowledgements: " + lost);
        return null;
    }

    // The member's assignment changes while it may not even describe one of its topics. Before that, the
    // proxy is restarted. It allows no regular expressions, so the member needn't repeat the denied name.
    Void consumer() throws Exception {
        config.putAll(Map.of("group.protocol", "consumer", "auto.offset.reset", "earliest"));
        try (var c = new KafkaConsumer<String, String>(config)) {
            c.subscribe(List.of(open, guarded));
            poll = c::poll;
            produce(0);
            until("both topics", () -> values.size() == 2);
            deny(AclOperation.ALL, true);
            until("repeated errors", () -> errors >= 3);
            if (permit) restartProxy(true);
            admin.createPartitions(Map.of(open, NewPartitions.increaseTo(2))).all().get();
            until("the new partition", () -> c.assignment().contains(new TopicPartition(open, 1)));
            deny(AclOperation.ALL, false);
            produce(1);
            until("the granted topic", () -> values.size() == 4);
        }
        return null;
    }

    KafkaConsumer<String, String> byPattern() {
        config.putAll(Map.of("group.protocol", "consumer", "auto.offset.reset", "earliest"));
        var c = new KafkaConsumer<String, String>(config);
        c.subscribe(new SubscriptionPattern(name.replace(".", "\\.") + "\\..*"));
        return c;
    }

    Set<String> assignedTopics(KafkaConsumer<String, String> c) {
        var topics = new HashSet<String>();
        c.assignment().forEach(p -> topics.add(p.topic()));
        return topics;
    }

    // While a topic is denied, the member asks for its id, and a second member comes and goes.
    Void patternAndRebalance() throws Exception {
        config.put("metadata.max.age.ms", 1000); // in place of five minutes
        try (var c = byPattern()) {
            poll = c::poll;
            produce(0);
            until("both topics", () -> values.size() == 2);
            c.commitSync();
            deny(AclOperation.ALL, true);
            long refreshed = System.currentTimeMillis() + 3000;
            until("new metadata", () -> errors >= 3 && System.currentTimeMillis() > refreshed);
            try (var second = byPattern()) {
                poll = time -> {
                    second.poll(Duration.ZERO);
                    return c.poll(time);
                };
                until("a rebalance", () -> c.assignment().size() < 2);
            }
            poll = c::poll;
            produce(1);
            until("the allowed topic alone", () -> values.contains(open + 1) && assignedTopics(c).equals(Set.of(open)));
            deny(AclOperation.ALL, false);
            produce(2);
            until("both topics after the grant", () -> values.size() == 6);
        }
        return null;
    }

    // The topic is left out of the member's assignment, and only the next proxy allows it. Unless a
    // client has listed the topics, the first proxy doesn't know their names when it gets the assignment.
    Void patternAndRestart(boolean listed) throws Exception {
        deny(AclOperation.ALL, true);
        produce(0);
        if (listed) {
            try (var other = Admin.create(config)) {
                other.listTopics().names().get();
            }
        }
        try (var c = byPattern()) {
            poll = c::poll;
            until("the allowed topic", () -> values.contains(open + 0));
            Client.want(assignedTopics(c).equals(Set.of(open)), name + " is assigned " + c.assignment());
            restartProxy(false);
            produce(1);
            until("both topics after the restart", () -> values.size() == 4);
        }
        return null;
    }

    public static void main(String[] args) throws Exception {
        Client.bootstrap = args[0];
        admin = Admin.create(Client.config());
        producer = Client.producer();
        admin.createAcls(List.of(acl(ResourceType.TOPIC, "grants.", AclOperation.ALL, AclPermissionType.ALLOW),
            acl(ResourceType.GROUP, "grants.", AclOperation.ALL, AclPermissionType.ALLOW))).all().get();
        List<Callable<Void>> all = List.of(
            new Grants("grants.acls.share", args, ACLS)::share, new Grants("grants.acls.consumer", args, ACLS)::consumer,
            new Grants("grants.permit.share", args, 0)::share, new Grants("grants.permit.consumer", args, 1)::consumer,
            new Grants("grants.permit.rebalance", args, 2)::patternAndRebalance,
            () -> new Grants("grants.permit.restart", args, 3).patternAndRestart(true),
            () -> new Grants("grants.permit.unlisted", args, 4).patternAndRestart(false));
        new Thread(() -> new BufferedReader(new InputStreamReader(System.in)).lines().forEach(replies::add)).start();
        int failures = 0;
        for (var result : Executors.newCachedThreadPool().invokeAll(all)) {
            try {
                result.get();
            } catch (ExecutionException e) {
                e.getCause().printStackTrace();
                failures++;
            }
        }
        System.exit(failures);
    }
}
