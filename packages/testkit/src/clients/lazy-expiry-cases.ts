/** Ways in which a command can discover that the key `k` has expired, with the keyspace events that Redis 8.8 sends. */
interface LazyExpiryCase {
  /** Creates the key, which expires after 10 ms. */
  readonly setup: string;
  readonly commands: readonly string[];
  /** The names of the events of all classes, in their order. */
  readonly events: string;
}

const STRING = 'SET k v PX 10';

export const LAZY_EXPIRY_CASES: readonly LazyExpiryCase[] = [
  { setup: STRING, commands: ['GET k', 'GET k'], events: 'expired keymiss keymiss' },
  { setup: STRING, commands: ['DEL k'], events: 'expired' },
  { setup: STRING, commands: ['EXPIRE k 100'], events: 'expired' },
  { setup: STRING, commands: ['GETEX k PERSIST'], events: 'expired keymiss' },
  { setup: STRING, commands: ['SET k w', 'SET k x'], events: 'expired new set set' },
  { setup: STRING, commands: ['INCR k'], events: 'expired new incrby' },
  { setup: STRING, commands: ['MSET k w k x'], events: 'expired new set set' },
  { setup: STRING, commands: ['LPUSH k a'], events: 'expired new lpush' },
  { setup: STRING, commands: ['MULTI', 'GET k', 'SET k w', 'DEL k', 'EXEC'], events: 'expired keymiss new set del' },
  { setup: STRING, commands: ["EVAL redis.call('SADD',KEYS[1],1) 1 k"], events: 'expired new sadd' },
  { setup: STRING, commands: ["EVAL redis.call('TYPE',KEYS[1]) 1 k"], events: 'expired keymiss' },
  { setup: STRING, commands: ['MULTI', 'GET k', 'SET {k}2 w', 'EXEC'], events: 'expired keymiss new set' },
];
