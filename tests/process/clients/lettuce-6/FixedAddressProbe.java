// Lettuce 6.1 for `sentinel/clients.nightly.test.ts`. For each port that it reads, it writes through that node.
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisException;
import io.lettuce.core.RedisURI;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.masterreplica.MasterReplica;
import java.util.List;
import java.util.Scanner;

public class FixedAddressProbe {
  public static void main(String[] args) {
    var client = RedisClient.create();
    for (var input = new Scanner(System.in); input.hasNextLine(); ) {
      var uri = RedisURI.create("127.0.0.1", Integer.parseInt(input.nextLine()));
      // Lettuce finds the master with ROLE if it has a list of addresses, and otherwise with INFO.
      try (var byRole = MasterReplica.connect(client, StringCodec.UTF8, List.of(uri));
          var byInfo = MasterReplica.connect(client, StringCodec.UTF8, uri)) {
        System.out.println(byRole.sync().set("key", "1") + " " + byInfo.sync().set("key", "2"));
      } catch (RedisException error) {
        System.out.println("failed: " + error);
      }
    }
    client.shutdown();
  }
}
