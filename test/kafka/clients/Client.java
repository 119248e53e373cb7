// Kafka's own client in Java. README.md describes the arguments and the output.
import java.io.FileReader;
import java.time.Duration;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Client {
  public static void main(String[] args) throws Exception {
    var settings = new Properties();
    if (System.getenv("SETTINGS") != null) settings.load(new FileReader(System.getenv("SETTINGS")));
    settings.put("bootstrap.servers", args[1]);
    if (args[0].equals("produce")) produce(settings, args);
    else if (args[0].equals("group")) group(settings, args);
    else consume(settings, args[2], Integer.parseInt(args[3]));
  }

  static void produce(Properties settings, String[] args) throws Exception {
    var topic = args[2];
    var count = Integer.parseInt(args[3]);
    var pauseMs = Long.parseLong(args[5]);
    settings.put("compression.type", args[6]);
    settings.put("enable.idempotence", args[7]);
    if (System.getenv("SHORT_TIMEOUTS") != null) {
      settings.put("request.timeout.ms", "3000");
      settings.put("socket.connection.setup.timeout.ms", "1000");
    }
    var failed = new AtomicBoolean();
    try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
      for (var at = 1; at <= count; at++) {
        var number = at;
        var startMs = System.currentTimeMillis();
        producer.send(new ProducerRecord<>(topic, args[4] + ":" + number), (metadata, error) -> {
          if (error == null)
            System.out.println(number + " " + metadata.offset() + " " + startMs + " " + System.currentTimeMillis());
          else {
            failed.set(true);
            System.err.println(number + ": " + error);
          }
        });
        Thread.sleep(pauseMs);
      }
    }
    if (failed.get()) System.exit(1);
  }

  static void group(Properties settings, String[] args) {
    settings.put("group.id", args[3]);
    settings.put("group.protocol", args[4]);
    // The history needs every record and every commit.
    settings.put("auto.offset.reset", "earliest");
    settings.put("enable.auto.commit", "false");
    var ending = new AtomicBoolean();
    var left = new CompletableFuture<Void>();
    Runtime.getRuntime().addShutdownHook(new Thread(() -> {
      ending.set(true);
      left.join();
    }));
    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(args[2]));
      while (!ending.get()) pollAndCommit(consumer);
    } finally {
      left.complete(null);
    }
  }

  static void pollAndCommit(KafkaConsumer<String, String> consumer) {
    var startMs = System.currentTimeMillis();
    var records = consumer.poll(Duration.ofMillis(200));
    if (records.isEmpty()) return;
    var readMs = System.currentTimeMillis();
    var next = 0L;
    for (var record : records) {
      System.out.printf("read %d %d %d %d %s%n", startMs, readMs, record.offset(), record.leaderEpoch().get(), record.value());
      next = record.offset() + 1;
    }
    var outcome = "ok";
    try {
      consumer.commitSync(records.nextOffsets());
    } catch (KafkaException error) {
      System.err.println(error);
      outcome = "unknown";
    }
    System.out.printf("commit %d %d %d %s%n", readMs, System.currentTimeMillis(), next, outcome);
  }

  static void consume(Properties settings, String topic, int count) {
    var partition = new TopicPartition(topic, 0);
    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.assign(List.of(partition));
      consumer.seekToBeginning(List.of(partition));
      for (var left = count; left > 0; )
        for (var record : consumer.poll(Duration.ofSeconds(1)))
          if (left-- > 0) System.out.println(record.offset() + " " + record.timestamp() + " " + record.value());
    }
  }
}
