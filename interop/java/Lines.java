// Sends each line KEY:VALUE of standard input as a record. Arguments: BOOTSTRAP TOPIC, then pairs of a setting and its value.
import java.io.*;
import java.util.Arrays;
import org.apache.kafka.clients.producer.*;

public class Lines {
    static volatile Exception failure;

    public static void main(String[] args) throws Exception {
        Client.bootstrap = args[0];
        Object[] settings = Arrays.copyOfRange(args, 2, args.length);
        try (var producer = Client.producer(settings); var in = new BufferedReader(new InputStreamReader(System.in))) {
            for (String line = in.readLine(); line != null; line = in.readLine()) {
                String[] parts = line.split(":");
                producer.send(new ProducerRecord<>(args[1], parts[0], parts[1]), (_, e) -> {
                    if (e != null) failure = e;
                });
            }
        }
        if (failure != null) throw failure;
    }
}
