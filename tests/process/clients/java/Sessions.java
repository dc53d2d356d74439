// Changes the id of a session, as Spring Security does at login, in both of Spring Session's repositories.
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.core.RedisTemplate;
import org.springframework.data.redis.serializer.RedisSerializer;
import org.springframework.session.FindByIndexNameSessionRepository;
import org.springframework.session.Session;
import org.springframework.session.SessionRepository;
import org.springframework.session.data.redis.RedisIndexedSessionRepository;
import org.springframework.session.data.redis.RedisSessionRepository;
import org.springframework.session.data.redis.config.ConfigureNotifyKeyspaceEventsAction;

public class Sessions {
  public static void main(String[] ports) {
    var factory = new LettuceConnectionFactory("127.0.0.1", Integer.parseInt(ports[0]));
    factory.start();
    var redis = new RedisTemplate<String, Object>();
    redis.setConnectionFactory(factory);
    redis.setKeySerializer(RedisSerializer.string());
    redis.setHashKeySerializer(RedisSerializer.string());
    redis.afterPropertiesSet();

    logIn(new RedisSessionRepository(redis));
    new ConfigureNotifyKeyspaceEventsAction().configure(factory.getConnection());
    var indexed = new RedisIndexedSessionRepository(redis);
    var id = logIn(indexed);
    check(indexed.findByPrincipalName("ada").containsKey(id), "the index has the new id");
    factory.destroy();
    System.out.println("done");
  }

  static <S extends Session> String logIn(SessionRepository<S> sessions) {
    var anonymous = sessions.createSession();
    anonymous.setAttribute("cart", "book");
    sessions.save(anonymous);

    var session = sessions.findById(anonymous.getId());
    var id = session.changeSessionId();
    session.setAttribute(FindByIndexNameSessionRepository.PRINCIPAL_NAME_INDEX_NAME, "ada");
    sessions.save(session);
    check(sessions.findById(anonymous.getId()) == null, "the old id is invalid");
    check("book".equals(sessions.findById(id).getAttribute("cart")), "the new id has the attributes");
    return id;
  }

  static void check(boolean holds, String claim) {
    if (!holds) throw new AssertionError(claim);
  }
}
