/**
 * The largest calls of each command whose work can grow, and the commands whose work cannot. Calls are templates:
 *
 * - `[...]` is repeated for each item, with its number, from 1, in place of `#`.
 * - `$n` is the number of items, and `$half` is half of it. `$dump` is the DUMP payload of the key `big`.
 * - The keys `copy` and `out` are deleted after each call. `copy` starts as a copy of `big`.
 */

export interface Case {
  readonly call: string;
  /** The expected reply. Default: any that is not an error. */
  readonly reply?: string;
  /** Commands that run before the call. */
  readonly before?: readonly string[];
  /** A published limit on the number of items, if it is below that of the arguments. */
  readonly maxItems?: number;
  /** Whether the call may block. Outside a transaction or script, its keys are then limited. */
  readonly mayBlock?: boolean;
  /** Whether the call does less than one operation per item, because it visits only some of them. */
  readonly isSublinear?: boolean;
}

export interface Suite {
  /** The commands that create the data. Each is split into calls of a moderate size. */
  readonly data: readonly string[];
  readonly cases: readonly (Case | string)[];
}

const MAX_SOURCES = 16_384;

const replying = (reply: string, ...calls: string[]): Case[] => calls.map((call) => ({ call, reply }));
const sublinear = (...calls: string[]): Case[] => calls.map((call) => ({ call, isSublinear: true }));
const blocking = (...calls: string[]): Case[] => calls.map((call) => ({ call, mayBlock: true }));
const atMost = (maxItems: number, ...calls: string[]): Case[] => calls.map((call) => ({ call, maxItems }));
const after = (before: string, ...calls: string[]): Case[] => calls.map((call) => ({ call, before: [before] }));

const strings: Suite = {
  data: ['MSET [k# v]', 'PFADD log a b c'],
  cases: [
    ...replying('$n', 'EXISTS [k#]', 'TOUCH [k#]'),
    'MGET [k#]',
    ...replying('OK', 'MSET [k# w]'),
    ...replying('1', 'MSETEX $n [k# w] XX KEEPTTL', 'BITOP OR out [k#]', 'PFADD out [m#]'),
    ...replying('3', 'PFCOUNT [log]'),
    'PFMERGE out [none#]',
    'BITFIELD out [INCRBY u8 # 1]',
    'BITFIELD_RO k1 [GET u8 #]',
    'KEYS *',
    'SCAN 0 COUNT $n',
    ...sublinear('RANDOMKEY'),
    { call: 'MSETNX [k# v]', before: ['DEL [k#]'], reply: '1' },
    ...['DEL [k#]', 'UNLINK [k#]'].map((call) => ({ call, before: ['MSET [k# v]'], reply: '$n' })),
    ...after('MSET [k# v]', 'FLUSHDB', 'FLUSHALL').map((one) => ({ ...one, isSublinear: true })),
    // One key remains among the tombstones, because an empty database is skipped.
    { call: 'FLUSHDB SYNC', before: ['MSET [k# v]', 'DEL [k#]', 'SET k1 v'] },
  ],
};

const FIELDS = 'FIELDS $n [f#]';

const hashes: Suite = {
  data: ['HSET big [f# v]'],
  cases: [
    ...replying('$n', 'HSET out [f# v]', 'HSET copy [new# v]', 'HDEL copy [f#]'),
    ...replying('OK', 'HMSET copy [f# w]'),
    ...replying('1', 'HSETEX copy FXX EX 1000 FIELDS $n [f# w]'),
    'HMGET big [f#]',
    ...['HGETALL', 'HKEYS', 'HVALS'].map((name) => `${name} big`),
    'HRANDFIELD big $half WITHVALUES',
    'HSCAN big 0 COUNT $n',
    ...['HEXPIRE', 'HPEXPIRE'].map((name) => `${name} copy 1000000 ${FIELDS}`),
    ...['HEXPIREAT', 'HPEXPIREAT'].map((name) => `${name} copy 1 ${FIELDS}`),
    ...['HTTL', 'HPTTL', 'HEXPIRETIME', 'HPEXPIRETIME', 'HPERSIST'].map((name) => `${name} big ${FIELDS}`),
    `HGETEX big PERSIST ${FIELDS}`,
    `HGETDEL copy ${FIELDS}`,
    'DUMP big',
    ...replying('OK', 'RESTORE out 0 $dump'),
    ...sublinear('TORC.DUMP big 0'),
  ],
};

const lists: Suite = {
  data: ['RPUSH big [#]', 'RPUSH same [e]'],
  cases: [
    ...replying('$n', 'LPUSH out [e#]', 'RPUSH out [e#]'),
    { call: 'LREM out 0 e', before: ['COPY same out'], reply: '$n' },
    'LPUSHX copy [e#]',
    'RPUSHX copy [e#]',
    'LPOP copy $n',
    'RPOP copy $n',
    'LMPOP 1 copy LEFT COUNT $n',
    'BLMPOP 1 1 copy RIGHT COUNT $n',
    'LMPOP $n [none#] LEFT',
    ...blocking('BLPOP [none#] copy 1', 'BRPOP [none#] copy 1'),
    'LRANGE big 0 -1',
    'LPOS same e COUNT 0',
    'LINSERT copy AFTER $n e',
    'SORT big DESC STORE out',
    'SORT_RO big BY w* GET v*',
    ...sublinear('LTRIM copy $half $half', 'DEL copy'),
    ...sublinear('COPY big out', 'RENAME copy out', 'RENAMENX copy out'),
    { call: 'MOVE copy 1', before: ['SELECT 1', 'DEL copy', 'SELECT 0'], reply: '1', isSublinear: true },
  ],
};

const sets: Suite = {
  data: ['SADD big [m#]', 'SADD other [o#]', 'SADD one m1'],
  cases: [
    ...replying('$n', 'SADD out [m#]', 'SADD copy [new#]', 'SREM copy [m#]'),
    'SMISMEMBER big [m#]',
    'SMEMBERS big',
    'SPOP copy $half',
    'SRANDMEMBER big -$n',
    'SSCAN big 0 COUNT $n',
    'SUNION big other',
    'SINTER big big',
    'SDIFF big other',
    ...replying('$n', 'SUNIONSTORE out big one', 'SINTERSTORE out big big', 'SDIFFSTORE out big other'),
    ...replying('$n', 'SINTERCARD 2 big big'),
    ...atMost(MAX_SOURCES, 'SINTER [one]', 'SUNION [one]', 'ZUNIONSTORE out $n [one]'),
  ],
};

const sortedSets: Suite = {
  data: ['ZADD big [0 m#]', 'ZADD one 0 other'],
  cases: [
    ...replying('$n', 'ZADD out [# m#]', 'ZADD copy CH [# m#]', 'ZREM copy [m#]'),
    'ZMSCORE big [m#]',
    'ZRANGE big 0 -1 WITHSCORES',
    'ZREVRANGE big 0 -1',
    'ZRANGEBYSCORE big -inf +inf',
    'ZREVRANGEBYSCORE big +inf -inf',
    'ZRANGEBYLEX big - +',
    'ZREVRANGEBYLEX big + -',
    'ZPOPMIN copy $half',
    'ZPOPMAX copy $n',
    'ZMPOP 1 copy MIN COUNT $n',
    'BZMPOP 1 1 copy MAX COUNT $n',
    'ZMPOP $n [none#] MIN',
    ...blocking('BZPOPMIN [none#] copy 1', 'BZPOPMAX [none#] copy 1'),
    'ZRANDMEMBER big $half',
    'ZSCAN big 0 COUNT $n',
    'ZUNION 2 big one',
    'ZINTER 2 big big',
    'ZDIFF 2 big one',
    ...replying('$n', 'ZUNIONSTORE out 2 big big', 'ZINTERSTORE out 2 big big', 'ZDIFFSTORE out 2 big one'),
    ...replying('$n', 'ZRANGESTORE out big 0 -1', 'ZINTERCARD 2 big big'),
    ...sublinear('ZREMRANGEBYRANK copy 1 -2', 'ZREMRANGEBYSCORE copy 0 0', 'ZREMRANGEBYLEX copy (m1 +'),
  ],
};

const geo: Suite = {
  data: ['GEOADD big [1.# 1.# m#]'],
  cases: [
    ...replying('$n', 'GEOADD out [1.# 1.# m#]'),
    'GEOPOS big [m#]',
    'GEOHASH big [m#]',
    'GEOSEARCH big FROMMEMBER m1 BYRADIUS 500 km ASC',
    'GEORADIUS big 1 1 500 km COUNT 10',
    'GEORADIUS_RO big 1 1 500 km',
    'GEORADIUSBYMEMBER big m1 500 km',
    'GEORADIUSBYMEMBER_RO big m1 500 km WITHDIST',
    ...replying('$n', 'GEOSEARCHSTORE out big FROMMEMBER m1 BYRADIUS 500 km'),
  ],
};

/** All entries of `big` are pending for the consumer `c` of the group `g`. */
const streams: Suite = {
  data: [
    '[XADD big #-0 f v]',
    'XGROUP CREATE big g 0',
    'XREADGROUP GROUP g c STREAMS big >',
    'XGROUP CREATE one g 0 MKSTREAM',
  ],
  cases: [
    'XRANGE big - +',
    'XREVRANGE big + -',
    'XREAD STREAMS big 0',
    'XREAD STREAMS [one] [0]',
    ...after('XGROUP CREATE copy new 0', 'XREADGROUP GROUP new c STREAMS copy >'),
    'XREADGROUP GROUP g c STREAMS copy 0',
    'XREADGROUP GROUP g c STREAMS [one] [>]',
    ...replying('$n', 'XACK copy g [#-0]', 'XDEL copy [#-0]', 'XTRIM copy MAXLEN 0 DELREF'),
    'XDELEX copy ACKED IDS $n [#-0]',
    'XACKDEL copy g IDS $n [#-0]',
    'XCLAIM copy g d 0 [#-0]',
    'TORC.SETPENDING copy g d [#-0 1 1]',
    ...atMost(65_536, 'XAUTOCLAIM copy g c 0 0 COUNT $n JUSTID'),
    'XPENDING big g - + $n',
    'XINFO STREAM big FULL COUNT 0',
    'XADD copy ACKED MAXLEN 1 * f v',
    ...after('XCLAIM copy g d 0 1-0', 'XGROUP DELCONSUMER copy g c'),
    ...sublinear('XTRIM copy MAXLEN 1', 'XGROUP DESTROY copy g'),
  ],
};

const groups: Suite = {
  data: [
    'XADD big 1-0 f v',
    '[XGROUP CREATE big g# 0]',
    '[XGROUP CREATECONSUMER big g1 c#]',
    'XREADGROUP GROUP g1 c1 STREAMS big >',
  ],
  cases: ['XINFO GROUPS big', 'XINFO CONSUMERS big g1', 'XPENDING big g1', 'XDELEX copy DELREF IDS 1 1-0'],
};

const searches: Suite = {
  data: ['FT.CREATE i PREFIX 1 d: SCHEMA n NUMERIC t TEXT', '[HSET d:# n # t word#]', 'HSET big [f# v]'],
  cases: [
    'FT.SEARCH i word* WITHSCORES LIMIT 0 $n',
    'FT.AGGREGATE i * GROUPBY 1 @n REDUCE COUNT 0',
    'FT.INFO i',
    'TORC.DOCUMENTS 1 big HASH',
    'TORC.DOCUMENTS $n [none#] JSON',
    ...replying('OK', 'FT.DROPINDEX i DD'),
  ],
};

const documents: Suite = {
  data: [
    'JSON.SET big $ {"n":[],"s":[],"b":[],"o":[]}',
    'JSON.ARRAPPEND big .n [#]',
    'JSON.ARRAPPEND big .s ["s#"]',
    'JSON.ARRAPPEND big .b [true]',
    'JSON.ARRAPPEND big .o [{"f":#}]',
  ],
  cases: [
    ...replying('$n', 'JSON.ARRLEN big .n', 'JSON.DEL copy $.n[*]', 'JSON.FORGET copy $..f', 'JSON.CLEAR copy $.o[*]'),
    ...replying('OK', 'JSON.SET copy $.n[*] 0', 'JSON.MERGE copy $.o[*] {"g":1}', 'JSON.MSET [d# $ 1]'),
    ...['GET', 'RESP', 'TYPE', 'OBJKEYS', 'OBJLEN', 'DEBUG MEMORY'].map((name) => `JSON.${name} big $.o[*]`),
    'JSON.GET big SPACE _ $..[?(@.f>0)] $.s',
    'JSON.MGET [d#] $',
    'JSON.STRLEN big $.s[*]',
    'JSON.ARRINDEX big .n 0',
    ...['NUMINCRBY', 'NUMMULTBY'].map((name) => `JSON.${name} copy $.n[*] 2`),
    'JSON.TOGGLE copy $.b[*]',
    'JSON.STRAPPEND copy $.s[*] "x"',
    'JSON.ARRAPPEND copy .n [#]',
    'JSON.ARRINSERT copy .n $half [#]',
    'JSON.ARRPOP copy .n',
    'JSON.ARRTRIM copy .n 1 -2',
  ],
};

export const SUITES: Readonly<Record<string, Suite>> = {
  strings,
  hashes,
  lists,
  sets,
  sortedSets,
  geo,
  streams,
  groups,
  documents,
  searches,
};

const names = (text: string): string[] => text.trim().split(/\s+/);

/** Commands that handle a fixed number of keys and elements, in O(log n). */
export const CONSTANT_WORK_COMMANDS: readonly string[] = names(`
  dbsize decr decrby expire expireat expiretime getbit incr incrby incrbyfloat memory|usage object|encoding object|freq
  object|idletime object|refcount persist pexpire pexpireat pexpiretime pttl strlen torc.evictable ttl type
  hexists hget hincrby hincrbyfloat hlen hsetnx hstrlen blmove brpoplpush lindex llen lmove lset rpoplpush
  scard sismember smove geodist zcard zcount zincrby zlexcount zrank zrevrank zscore
  xgroup|create xgroup|createconsumer xgroup|setid xlen xsetid
`);

/** Commands that pass once over a value or message, whose size is limited. For LCS, the limit is that of its table. */
export const SINGLE_VALUE_COMMANDS: readonly string[] = names(`
  append bitcount bitpos delex delifeq digest echo get getdel getex getrange getset lcs ping psetex publish set setbit
  setex setnx setrange spublish substr torc.explain torc.get torc.put torc.resolve torc.siblings
`);

/** Commands that run other commands. Every case also runs through EXEC and EVAL. */
export const NESTING_COMMANDS: readonly string[] = names('eval eval_ro evalsha evalsha_ro exec fcall fcall_ro');

/** Commands about the connection or the node, whose work depends neither on the data nor on the number of arguments. */
export const DATA_INDEPENDENT_COMMANDS: readonly string[] = names(`
  acl|cat acl|genpass acl|getuser acl|list acl|load acl|log acl|save acl|users acl|whoami asking auth
  client|getname client|id client|info client|no-evict client|no-touch client|pause client|reply client|setinfo
  client|setname client|unblock client|unpause cluster|info cluster|keyslot cluster|myid cluster|nodes cluster|shards
  cluster|slots command|count command|list config|resetstat config|rewrite debug discard function|delete function|dump
  function|flush function|kill function|list function|load function|restore function|stats hello hotkeys|get
  hotkeys|reset hotkeys|start hotkeys|stop lastsave latency|doctor latency|history latency|latest memory|doctor
  memory|purge memory|stats module|list monitor multi quit readonly readwrite reset role script|flush script|kill
  script|load select shutdown slowlog|get slowlog|len slowlog|reset time torc.autoscale torc.change|apply
  torc.change|cancel torc.change|pause torc.change|plan torc.change|resume torc.db|cancel torc.db|clearuses
  torc.db|cache torc.db|uncache torc.db|markunknown torc.db|levels
  torc.db|layout torc.db|list torc.dc|apply torc.dc|list torc.dc|plan torc.hot torc.join torc.level torc.moves
  torc.replicas torc.budgets torc.quiesce torc.status torc.topology torc.voters unwatch wait
  client|caching client|getredir client|trackinginfo
  sentinel|ckquorum sentinel|get-master-addr-by-name sentinel|master sentinel|masters sentinel|myid sentinel|replicas
  sentinel|sentinels sentinel|slaves torc.slots torc.backup|restoring torc.backup|index ft._list ft.create
`);

/** Commands that start paced background work, or read one page of it, and wait for the result. */
export const BACKGROUND_COMMANDS: readonly string[] = names(`
  bgsave cluster|countkeysinslot cluster|getkeysinslot info save swapdb torc.backup|close torc.backup|digests
  torc.backup|done torc.backup|entries torc.backup|mark torc.backup|open torc.backup|plan torc.backup|restore
  torc.backup|keep torc.backup|share torc.backup|snapshot torc.compact torc.recover torc.repair torc.scan torc.verify
  torc.backup|changes torc.backup|point torc.backup|stamps
  torc.range torc.feed|cursor torc.feed|info torc.feed|read torc.feed|start torc.feed|stop
  torc.export|close torc.export|keep torc.export|open torc.export|plan torc.export|read torc.export|share
  torc.export|snapshot
`);

/**
 * Commands that handle any number of names in one turn, because they use state that no lock covers. They are listed in
 * `docs/reference/limits.md`.
 */
export const UNSLICED_COMMANDS: readonly string[] = names(`
  acl|deluser acl|dryrun acl|setuser client|kill client|list command|docs command|getkeys command|getkeysandflags
  command|info config|get config|set latency|histogram latency|reset psubscribe pubsub|channels pubsub|numpat
  pubsub|numsub pubsub|shardchannels pubsub|shardnumsub punsubscribe script|exists ssubscribe subscribe sunsubscribe
  unsubscribe watch client|tracking
`);
