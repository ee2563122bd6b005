// A consumer that has no Fetch in flight while it pauses, and so keeps its fetch sessions if its connections end.
// For each line of standard input, it reads a record from each partition, pauses, and prints "paused".
// Arguments: BOOTSTRAP TOPIC PARTITIONS
import java.time.Duration;
import java.util.*;
import java.util.concurrent.Semaphore;
import org.apache.kafka.common.TopicPartition;

public class Paused {
    static final Duration POLL = Duration.ofMillis(100);
    static final Duration LONGER_THAN_A_FETCH = Duration.ofMillis(500);

    public static void main(String[] args) {
        Client.bootstrap = args[0];
        var partitions = new HashSet<TopicPartition>();
        for (int i = 0; i < Integer.parseInt(args[2]); i++) {
            partitions.add(new TopicPartition(args[1], i));
        }
        var lines = new Semaphore(0);
        Thread.ofPlatform().daemon().start(() -> {
            while (IO.readln() != null) {
                lines.release();
            }
            System.exit(0);
        });
        var consumer = Client.consumer("client.id", "paused");
        consumer.assign(partitions);
        consumer.pause(partitions);
        while (true) {
            while (!lines.tryAcquire()) {
                consumer.poll(POLL); // which notices the end of a connection
            }
            consumer.resume(partitions);
            var unread = new HashSet<>(partitions);
            while (!unread.isEmpty()) {
                unread.removeAll(consumer.poll(POLL).partitions());
            }
            consumer.poll(LONGER_THAN_A_FETCH); // so that the sessions have all offsets, and the next Fetch lists no topic
            consumer.pause(partitions);
            consumer.poll(LONGER_THAN_A_FETCH);
            IO.println("paused");
        }
    }
}
