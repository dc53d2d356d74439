// Uses a Redisson Bloom filter for ten million entries, whose bitmap has 12 MB.
import java.util.stream.IntStream;
import org.redisson.Redisson;
import org.redisson.config.Config;

public class RedissonBloomFilter {
  public static void main(String[] ports) {
    var config = new Config();
    config.useSingleServer().setAddress("redis://127.0.0.1:" + ports[0]);
    var redisson = Redisson.create(config);
    try {
      var filter = redisson.<String>getBloomFilter("visitors");
      check(filter.tryInit(10_000_000, 0.01), "the filter is new");
      for (int n = 0; n < 100; n++) check(filter.add("user" + n), "an entry is added");
      var more = IntStream.range(100, 1000).mapToObj(n -> "user" + n).toList();
      check(filter.add(more) == more.size(), "a batch is added");

      check(filter.contains("user0") && filter.contains(more) == more.size(), "the entries are found");
      check(!filter.contains("stranger"), "another entry is not found");
      check(Math.abs(filter.count() - 1000) <= 1, "the entries are counted");
      check(filter.delete(), "the filter is deleted");
    } finally {
      redisson.shutdown();
    }
    System.out.println("done");
  }

  static void check(boolean holds, String claim) {
    if (!holds) throw new AssertionError(claim);
  }
}
