// Sends 100 records for each line of standard input, and then prints "done". Arguments: BOOTSTRAP TOPIC ACKS.
import java.util.*;
import org.apache.kafka.clients.producer.*;

public class Relayed {
    public static void main(String[] args) throws Exception {
        Client.bootstrap = args[0];
        try (var p = Client.producer("acks", args[2], "request.timeout.ms", 10000, "delivery.timeout.ms", 15000)) {
            for (var in = new Scanner(System.in); in.hasNextLine(); in.nextLine()) {
                for (int i = 0; i < 100; i++) p.send(new ProducerRecord<>(args[1], "" + i, "value"));
                p.flush();
                System.out.println("done");
            }
        }
    }
}
