// Jedis, Redisson and Lettuce for `restarts.ts`, which describes the requests. Arguments: the ports of the nodes.
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.TrackingArgs;
import io.lettuce.core.support.caching.CacheAccessor;
import io.lettuce.core.support.caching.ClientSideCaching;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import org.redisson.Redisson;
import org.redisson.api.RedissonClient;
import org.redisson.api.options.ClientSideCachingOptions;
import org.redisson.client.codec.StringCodec;
import org.redisson.config.Config;
import org.redisson.config.Protocol;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.RedisSentinelClient;

public class RestartProbe {
  record Cache(UnaryOperator<String> get, Runnable close) {}

  final RedisSentinelClient jedis;
  final RedissonClient redisson;
  final RedisClient lettuce = RedisClient.create();
  /** The caches of each port, by library. */
  final Map<String, Map<String, Cache>> caches = new HashMap<>();

  RestartProbe(List<String> addresses) {
    var sentinels = addresses.stream().map(HostAndPort::from).collect(Collectors.toSet());
    jedis = RedisSentinelClient.builder().masterName("mymaster").sentinels(sentinels).build();
    var config = new Config();
    var servers = config.useSentinelServers().setMasterName("mymaster");
    for (var address : addresses) servers.addSentinelAddress("redis://" + address);
    redisson = Redisson.create(config);
  }

  public static void main(String[] args) {
    var probe = new RestartProbe(Arrays.stream(args).map(port -> "127.0.0.1:" + port).toList());
    for (var input = new Scanner(System.in); input.hasNextLine(); ) {
      try {
        System.out.println(probe.answer(input.nextLine().split(" ")));
      } catch (RuntimeException error) {
        System.out.println("failed: " + error.toString().replace('\n', ' '));
      }
    }
    System.exit(0);
  }

  String answer(String[] words) {
    switch (words[0]) {
      case "Jedis":
        return jedis.incr(words[1]) + " " + jedis.get(words[1]);
      case "Redisson":
        var counter = redisson.getAtomicLong(words[1]);
        return counter.incrementAndGet() + " " + counter.get();
      case "open":
        var uri = "redis://127.0.0.1:" + words[1];
        caches.put(words[1], Map.of(
            "Lettuce", lettuceCache(uri, TrackingArgs.Builder.enabled()),
            "Lettuce-BCAST", lettuceCache(uri, TrackingArgs.Builder.enabled().bcast()),
            "Redisson", redissonCache(uri)));
        return "OK";
      case "close":
        for (var cache : caches.remove(words[1]).values()) cache.close().run();
        return "OK";
      case "read":
        var get = caches.get(words[1]).get(words[2]).get();
        return Arrays.stream(words).skip(3).map(get).collect(Collectors.joining(" "));
      default:
        throw new IllegalArgumentException(words[0]);
    }
  }

  Cache lettuceCache(String uri, TrackingArgs tracking) {
    var values = CacheAccessor.forMap(new ConcurrentHashMap<String, String>());
    var cache = ClientSideCaching.enable(values, lettuce.connect(RedisURI.create(uri)), tracking);
    return new Cache(cache::get, cache::close);
  }

  static Cache redissonCache(String uri) {
    var config = new Config().setProtocol(Protocol.RESP3);
    config.useSingleServer().setAddress(uri);
    var client = Redisson.create(config);
    var cache = client.getClientSideCaching(ClientSideCachingOptions.defaults());
    return new Cache(key -> cache.<String>getBucket(key, StringCodec.INSTANCE).get(), client::shutdown);
  }
}
