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

/** Prints each record's partition, offset and checksum. Arguments: BOOTSTRAP TOPIC ISOLATION COUNT, and the first offset of each partition. */
public class Backlog {
    public static void main(String[] args) {
        Map<String, Object> config = Map.of("bootstrap.servers", args[0], "isolation.level", args[2]);
        List<TopicPartition> partitions = IntStream.range(0, args.length - 4).mapToObj(p -> new TopicPartition(args[1], p)).toList();
        try (var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer());
                var out = new PrintStream(new BufferedOutputStream(System.out))) {
            consumer.assign(partitions);
            partitions.forEach(p -> consumer.seek(p, Long.parseLong(args[4 + p.partition()])));
            for (int left = Integer.parseInt(args[3]); left > 0; ) {
                for (ConsumerRecord<byte[], byte[]> record : consumer.poll(Duration.ofSeconds(1))) {
                    CRC32 crc = new CRC32();
                    if (record.value() != null) {
                        crc.update(record.value());
                    }
                    out.println(record.partition() + " " + record.offset() + " " + crc.getValue());
                    left--;
                }
            }
        }
    }
}
