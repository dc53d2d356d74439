/**
 * Calls whose cost must not grow with the size of their key, because Redis documents them as O(1) or O(log N). Each
 * runs on the key `k` of every subject, so most of them fail with WRONGTYPE, which must be cheap too.
 */

const lines = (text: string): string[] =>
  text
    .split(/[;\n]/)
    .map((call) => call.trim())
    .filter((call) => call !== '');

const FIELD = 'FIELDS 1 7';

export const CHEAP_CALLS: readonly string[] = lines(`
  EXISTS k; TOUCH k; TYPE k; TTL k; PTTL k; EXPIRETIME k; PEXPIRETIME k; WATCH k; MEMORY USAGE k; TORC.EVICTABLE k
  OBJECT ENCODING k; OBJECT FREQ k; OBJECT IDLETIME k; OBJECT REFCOUNT k
  EXPIRE k 90000; PEXPIRE k 90000000; EXPIREAT k 9000000000; PEXPIREAT k 9000000000000; PERSIST k
  STRLEN k; GETBIT k 9; SETBIT k 9 1; GETRANGE k 5 9; SUBSTR k -9 -5; SETRANGE k 70000 x; APPEND k x
  BITFIELD k INCRBY u8 80000 1; BITFIELD_RO k GET u8 0; BITCOUNT k 5 9; BITPOS k 1; SETNX k v; MSETNX k v
  INCR k; DECR k; INCRBY k 2; DECRBY k 2; INCRBYFLOAT k 1.5; DELEX k IFEQ v; DELIFEQ k v; SET k v IFEQ v; SET k v NX
  RESTORE k 0 x
  HGET k 7; HMGET k 7 8; HEXISTS k 7; HSTRLEN k 7; HLEN k; HSET k 7 1; HMSET k 7 2; HSETNX k 7 1; HINCRBY k 7 1
  HINCRBYFLOAT k 8 1; HSCAN k 0 COUNT 5; HRANDFIELD k 2; HDEL k 9; HGETDEL k FIELDS 1 10; HSETEX k EX 9000 FIELDS 1 7 1
  HEXPIRE k 9000 ${FIELD}; HPEXPIRE k 9000000 ${FIELD}; HEXPIREAT k 9000000000 ${FIELD}
  HPEXPIREAT k 9000000000000 ${FIELD}; HTTL k ${FIELD}; HPTTL k ${FIELD}; HEXPIRETIME k ${FIELD}
  HPEXPIRETIME k ${FIELD}; HGETEX k EX 9000 ${FIELD}; HPERSIST k ${FIELD}
  LLEN k; LINDEX k 500; LSET k 500 v; LRANGE k 500 505; LPUSH k a; RPUSH k a; LPUSHX k a; RPUSHX k a; LPOP k; RPOP k
  LMOVE k k LEFT RIGHT; RPOPLPUSH k k; BLMOVE k k LEFT RIGHT 1; BRPOPLPUSH k k 1; BLPOP k 1; BRPOP k 1; LTRIM k 1 -1
  LMPOP 1 k LEFT; BLMPOP 1 1 k RIGHT; LPOS k none MAXLEN 5; LINSERT k BEFORE 200 a; LREM k 1 a
  SCARD k; SISMEMBER k 7; SMISMEMBER k 7 8; SADD k a; SREM k 9; SMOVE k small 10; SPOP k; SRANDMEMBER k 2
  SSCAN k 0 COUNT 5; SINTER k small; SINTERCARD 2 k small; SINTERSTORE out k small; SDIFF small k; SDIFFSTORE out small k
  ZCARD k; ZSCORE k 7; ZMSCORE k 7 8; ZRANK k 7; ZREVRANK k 7; ZCOUNT k 5 +inf; ZLEXCOUNT k - +; ZADD k 500 a; ZREM k 9
  ZINCRBY k 1 7; ZRANGE k 500 505; ZREVRANGE k 500 505; ZRANGEBYSCORE k 500 505; ZREVRANGEBYSCORE k 505 500
  ZRANGEBYLEX k - + LIMIT 0 2; ZREVRANGEBYLEX k + - LIMIT 0 2; ZRANGESTORE out k 500 505; ZSCAN k 0 COUNT 5
  ZPOPMIN k; ZPOPMAX k; BZPOPMIN k 1; BZPOPMAX k 1; ZMPOP 1 k MIN; BZMPOP 1 1 k MAX; ZRANDMEMBER k 2
  ZREMRANGEBYRANK k 300 301; ZREMRANGEBYSCORE k 600 601; ZREMRANGEBYLEX k [x [x
  ZINTER 2 k small; ZINTERCARD 2 k small; ZINTERSTORE out 2 k small; ZDIFF 2 small k; ZDIFFSTORE out 2 small k
  GEOADD k 13 52 place; GEOPOS k place; GEOHASH k place; GEODIST k place 500; GEORADIUS k 13 52 1 km
  GEORADIUS_RO k 13 52 1 km; GEORADIUSBYMEMBER k place 1 km; GEORADIUSBYMEMBER_RO k place 1 km
  GEOSEARCH k FROMMEMBER place BYRADIUS 1 km; GEOSEARCHSTORE out k FROMMEMBER place BYRADIUS 1 km
  XLEN k; XADD k * f v; XRANGE k 500 505; XREVRANGE k 505 500; XREAD COUNT 2 STREAMS k 500; XDEL k 9-0; XDELEX k IDS 1 10-0
  XTRIM k MINID 3; XSETID k 9000000000000-0; XINFO STREAM k; XINFO GROUPS k; XINFO CONSUMERS k g; XPENDING k g - + 2
  XGROUP CREATE k h 500; XGROUP SETID k h 600; XGROUP CREATECONSUMER k h c; XREADGROUP GROUP h c COUNT 2 STREAMS k >
  XGROUP DELCONSUMER k h c; XGROUP DESTROY k h; XACK k g 20-0; XACKDEL k g IDS 1 21-0; XCLAIM k g d 0 22-0
  XAUTOCLAIM k g d 0 30-0 COUNT 2; TORC.SETPENDING k g 22-0 d 1 1
`);

/** The same, for calls after which the key must be created again. */
export const REPLACING_CALLS: readonly string[] = lines(`
  DEL k; UNLINK k; SET k v; SETEX k 90 v; PSETEX k 90000 v; MSET k v; MSETEX 1 k v; EXPIRE k -1; TORC.PUT k v
  RENAME k {k}out; RENAMENX k {k}out; RENAME small k
`);

/** Calls about the field `large`, which has the largest value. HSTRLEN and HINCRBY would read that value. */
export const LARGE_FIELD_CALLS: readonly string[] = lines(`
  HEXISTS k large; HSETNX k large v; HTTL k FIELDS 1 large; HKEYS k
  HEXPIRE k 9000 FIELDS 1 large; HPERSIST k FIELDS 1 large
`);

/**
 * Commands that return or process a whole value. So does a RENAME to another slot. `turn-work/cases.ts` limits their
 * work per event-loop turn.
 */
export const WHOLE_VALUE_COMMANDS: readonly string[] = `
  bitop copy digest dump get getdel getex getset lcs mget hgetall hkeys hvals smembers sort sort_ro sunion sunionstore
  move pfadd pfcount pfmerge zunion zunionstore torc.dump torc.explain torc.get torc.resolve torc.siblings
  eval eval_ro evalsha evalsha_ro fcall fcall_ro
  json.arrappend json.arrindex json.arrinsert json.arrlen json.arrpop json.arrtrim json.clear json.debug|memory json.del
  json.forget json.get json.merge json.mget json.mset json.numincrby json.nummultby json.objkeys json.objlen json.resp
  json.set json.strappend json.strlen json.toggle json.type torc.documents
`
  .trim()
  .split(/\s+/);
