import java.io.BufferedOutputStream;
import java.io.PrintStream;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.zip.CRC32;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/** Prints each record's partition, offset and checksum. Arguments: BOOTSTRAP TOPIC PARTITIONS ISOLATION COUNT. */
public class Backlog {
    public static void main(String[] args) {
        Map<String, Object> config = Map.of("bootstrap.servers", args[0], "isolation.level", args[3]);
        List<TopicPartition> partitions = IntStream.range(0, Integer.parseInt(args[2])).mapToObj(p -> new TopicPartition(args[1], p)).toList();
        try (var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer());
                var out = new PrintStream(new BufferedOutputStream(System.out))) {
            consumer.assign(partitions);
            consumer.seekToBeginning(partitions);
            for (int left = Integer.parseInt(args[4]); left > 0; ) {
                for (ConsumerRecord<byte[], byte[]> record : consumer.poll(Duration.ofSeconds(1))) {
                    CRC32 crc = new CRC32();
                    crc.update(record.value());
                    out.println(record.partition() + " " + record.offset() + " " + crc.getValue());
                    left--;
                }
            }
        }
    }
}
