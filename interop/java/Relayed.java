// Sends 100 records for each line of standard input, or fewer to a topic that it knows to be denied, and then
// prints "done". It ends if a send fails at once for another reason. Arguments: BOOTSTRAP TOPIC ACKS.
import java.util.*;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.errors.TopicAuthorizationException;

public class Relayed {
    public static void main(String[] args) throws Exception {
        Client.bootstrap = args[0];
        try (var p = Client.producer("acks", args[2], "request.timeout.ms", 10000, "delivery.timeout.ms", 15000)) {
            for (var in = new Scanner(System.in); in.hasNextLine(); in.nextLine()) {
                try {
                    for (int i = 0; i < 100; i++) {
                        var sent = p.send(new ProducerRecord<>(args[1], "" + i, "value"));
                        if (sent.isDone()) sent.get();
                    }
                } catch (ExecutionException e) {
                    if (!(e.getCause() instanceof TopicAuthorizationException)) throw e;
                    System.err.println(e.getCause()); // each further send would wait for Metadata, and fail likewise
                }
                p.flush();
                System.out.println("done");
            }
        }
    }
}
