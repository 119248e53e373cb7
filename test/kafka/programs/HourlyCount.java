import java.io.FileReader;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.TimeWindows;

/** Counts the values of `clicks` for each hour of their timestamps. The argument is a file with further settings. */
public class HourlyCount {
  public static void main(String[] arguments) throws IOException {
    var builder = new StreamsBuilder();
    builder.<String, String>stream("clicks")
        .groupBy((key, page) -> page)
        .windowedBy(TimeWindows.ofSizeAndGrace(Duration.ofHours(1), Duration.ofDays(1)))
        .count()
        .toStream()
        .map((page, count) -> KeyValue.pair(page.key() + " " + page.window().start(), count.toString()))
        .to("clicks-per-hour");
    var settings = new Properties();
    settings.load(new FileReader(arguments[0]));
    settings.putAll(Map.of(
        "application.id", "hourly-count",
        "default.key.serde", Serdes.StringSerde.class,
        "default.value.serde", Serdes.StringSerde.class,
        // Results appear at each commit, and the default is 30 s.
        "commit.interval.ms", 1000));
    var streams = new KafkaStreams(builder.build(), settings);
    // Otherwise the next instance would wait for the session of this one to end.
    var leave = CloseOptions.groupMembershipOperation(CloseOptions.GroupMembershipOperation.LEAVE_GROUP);
    Runtime.getRuntime().addShutdownHook(new Thread(() -> streams.close(leave)));
    streams.start();
  }
}
