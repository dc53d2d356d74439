// A Lettuce client for `sentinel/clients.nightly.test.ts`. Arguments: "plain" or "replicas", and the ports of the Sentinels.
import io.lettuce.core.ReadFrom;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisException;
import io.lettuce.core.RedisURI;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.masterreplica.MasterReplica;
import io.lettuce.core.api.sync.RedisCommands;
import java.util.Scanner;
import java.util.concurrent.CancellationException;

public class SentinelProbe {
  public static void main(String[] args) {
    var uri = RedisURI.builder().withSentinelMasterId("mymaster");
    for (int at = 1; at < args.length; at++) uri.withSentinel("127.0.0.1", Integer.parseInt(args[at]));
    var client = RedisClient.create();
    var redis = args[0].equals("plain") ? client.connect(uri.build()).sync() : withReplicas(client, uri.build());
    for (var input = new Scanner(System.in); input.hasNextLine(); ) {
      var key = input.nextLine();
      try {
        redis.incr(key);
        System.out.println(redis.get(key));
      } catch (RedisException | CancellationException error) {
        System.out.println("failed: " + error);
      }
    }
    client.shutdown();
  }

  /** This kind of connection finds a new master only through Sentinel's events. */
  static RedisCommands<String, String> withReplicas(RedisClient client, RedisURI uri) {
    var connection = MasterReplica.connect(client, StringCodec.UTF8, uri);
    connection.setReadFrom(ReadFrom.REPLICA_PREFERRED);
    return connection.sync();
  }
}
