// Commits and rolls back Redisson transactions that change a bucket, a map and a set.
import org.redisson.Redisson;
import org.redisson.api.RTransaction;
import org.redisson.api.RedissonClient;
import org.redisson.api.TransactionOptions;
import org.redisson.config.Config;

public class RedissonTransactions {
  public static void main(String[] ports) {
    var config = new Config();
    config.useSingleServer().setAddress("redis://127.0.0.1:" + ports[0]);
    var redisson = Redisson.create(config);
    try {
      redisson.getBucket("balance").set(100);
      order(redisson, "book", 30).commit();
      order(redisson, "lamp", 50).rollback();
      // This needs the locks that the other two have released.
      order(redisson, "pen", 5).commit();

      check(redisson.getBucket("balance").get().equals(65), "only the committed orders are paid");
      var prices = redisson.getMap("prices").readAllMap();
      check(prices.equals(java.util.Map.of("book", 30, "pen", 5)), "the map has the committed orders");
      var items = redisson.getSet("items").readAll();
      check(items.equals(java.util.Set.of("book", "pen")), "the set has the committed orders");
    } finally {
      redisson.shutdown();
    }
    System.out.println("done");
  }

  static RTransaction order(RedissonClient redisson, String item, int price) {
    var transaction = redisson.createTransaction(TransactionOptions.defaults());
    var balance = transaction.<Integer>getBucket("balance");
    balance.set(balance.get() - price);
    transaction.getMap("prices").put(item, price);
    transaction.getSet("items").add(item);
    check(!redisson.getSet("items").contains(item), "an open transaction is invisible");
    return transaction;
  }

  static void check(boolean holds, String claim) {
    if (!holds) throw new AssertionError(claim);
  }
}
