import java.util.Map;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.state.Stores;

/**
 * Counts the keys of `visits` with 24 threads. With `application.server`, every member's assignment lists all partitions.
 * Arguments: BOOTSTRAP STATE_DIRECTORY.
 */
public class WideCount {
  public static void main(String[] arguments) {
    var builder = new StreamsBuilder();
    builder.<String, String>stream("visits")
        .groupByKey()
        .count(Materialized.as(Stores.inMemoryKeyValueStore("counts")))
        .toStream()
        .mapValues(count -> count.toString())
        .to("visits-per-page");
    var streams = new KafkaStreams(builder.build(), new StreamsConfig(Map.of(
        "application.id", "wide-count",
        "application.server", "127.0.0.1:1",
        "num.stream.threads", 24,
        "bootstrap.servers", arguments[0],
        "state.dir", arguments[1],
        "default.key.serde", Serdes.StringSerde.class,
        "default.value.serde", Serdes.StringSerde.class,
        "commit.interval.ms", 1000)));
    streams.start();
  }
}
