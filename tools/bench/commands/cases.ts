/** The calls that `npm run bench -- commands` times, each in both sizes. `template.ts` explains their notation. */
export interface Case {
  readonly call: string;
  /** Runs once for each request before the time starts, to store what the call removes. */
  readonly before?: string;
  /** The same work for a server that lacks the command. */
  readonly elsewhere?: string;
  /** Whether a repeated request would change nothing. That is assumed if the call has `before`, or the word `new`. */
  readonly isUnique?: boolean;
  /** Whether one request uses up the data, so that only one is timed at a time. */
  readonly isSingle?: boolean;
}

export interface Suite {
  readonly name: string;
  /** Runs once before the data is stored. */
  readonly setup?: string;
  /** These run once for each key, before each case. */
  readonly data: readonly string[];
  /** Whether each size has a database of its own, so that the keys which other cases have deleted are not in it. */
  readonly hasOwnDatabase?: boolean;
  /** By word, the command whose reply the word stands for. */
  readonly captures?: Readonly<Record<string, string>>;
  /** Whether Redis has the commands only with a module. Without it, Redis is left out of the comparison. */
  readonly needsModule?: boolean;
  readonly cases: readonly (Case | string)[];
}

/** The commands that have no case, because their work does not depend on data. */
export const WITHOUT_DATA: readonly string[] = [
  'asking echo ping quit readonly readwrite select time torc.level wait',
  'ft._list ft.create ft.dropindex function script swapdb torc.explain torc.resolve',
  // `bench -- pubsub` and `bench -- feed` time these with their subscribers and readers.
  'publish pubsub spublish torc.feed',
].flatMap((names) => names.split(' '));

/** The year 2100. */
const [AT_SECONDS, AT_MS] = ['4102444800', '4102444800000'];
const EXPIRIES = ['EXPIRE $ 600', 'PEXPIRE $ 600000', `EXPIREAT $ ${AT_SECONDS}`, `PEXPIREAT $ ${AT_MS}`];
const EXPIRY_READS = ['TTL $', 'PTTL $', 'EXPIRETIME $', 'PEXPIRETIME $'];

const after = (before: string, ...calls: string[]): Case[] => calls.map((call) => ({ call, before }));
const each = (names: string, rest: string): string[] => names.split(' ').map((name) => `${name} ${rest}`);

const strings: Suite = {
  name: 'strings',
  data: ['SET s:# $value', 'MSET [k:#:% value] n:# 1000000 a:# $word b:# x$word'],
  cases: [
    ...each('GET STRLEN DIGEST', 's:#'),
    ...each('GETRANGE SUBSTR', 's:# 10 -10'),
    ...each('SET GETSET', 's:# $value'),
    'SET s:# $value EX 600',
    'SETEX s:# 600 $value',
    'PSETEX s:# 600000 $value',
    'SETNX new:~ $value',
    'GETEX s:# EX 600',
    'SETRANGE s:# 50 changed',
    'APPEND s:# appended',
    ...each('INCR DECR', 'n:#'),
    ...each('INCRBY DECRBY', 'n:# 7'),
    'INCRBYFLOAT n:# 0.5',
    'MGET [k:#:%]',
    'MSET [k:#:% other]',
    'MSETEX $n [k:#:% other] EX 600',
    'MSETNX [new:~:% value]',
    'LCS a:# b:#',
    ...after('SET t:~ $value', 'GETDEL t:~', 'DELEX t:~ IFEQ $value'),
    { call: 'DELIFEQ t:~ $value', before: 'SET t:~ $value', elsewhere: 'DELEX t:~ IFEQ $value' },
    { call: 'TORC.GET s:#', elsewhere: 'GET s:#' },
    { call: 'TORC.SIBLINGS s:#', elsewhere: 'GET s:#' },
    { call: 'TORC.PUT s:# $value', elsewhere: 'SET s:# $value' },
  ],
};

const bits: Suite = {
  name: 'bits',
  data: ['MSET a:# $value b:# $value', 'SETBIT zeros:# $bits 1', 'PFADD p:# {m%}', 'PFADD q:# {n%}'],
  cases: [
    'GETBIT a:# @',
    'SETBIT a:# @ 1 ; SETBIT a:# @ 0',
    'BITCOUNT a:#',
    'BITPOS zeros:# 1',
    'BITOP AND out:# a:# b:#',
    'BITOP NOT out:# a:#',
    'BITFIELD a:# [INCRBY u8 % 1]',
    'BITFIELD_RO a:# [GET u8 %]',
    'PFADD p:# new~',
    'PFADD p:# [new~.%]',
    // Redis answers this from the count that it has cached in the value.
    'PFCOUNT p:#',
    'PFCOUNT p:# q:#',
    'PFMERGE out:# p:# q:#',
  ],
};

const keys: Suite = {
  name: 'keys',
  data: ['MSET [k:#:% value]', 'SET s:# $value EX 6000', 'HSET h:# {f% value}', 'RPUSH l:# {@}'],
  captures: { PAYLOAD: 'DUMP h:0' },
  cases: [
    ...each('EXISTS TOUCH', '[k:#:%]'),
    ...each('TYPE DUMP', 'h:#'),
    'OBJECT ENCODING h:#',
    ...[...EXPIRIES, ...EXPIRY_READS].map((call) => call.replace('$', 's:#')),
    ...after('SET t:~ $value EX 600', 'PERSIST t:~', 'MOVE t:~ 1', ...each('RENAME RENAMENX', 't:~ u:~')),
    ...after('MSET [t:~:% value]', ...each('DEL UNLINK', '[t:~:%]')),
    ...after('COPY h:# hash:~', 'DEL hash:~', 'RENAME hash:~ u:~'),
    'COPY s:# out:# REPLACE',
    'COPY h:# out:# REPLACE',
    'RESTORE out:# 0 PAYLOAD REPLACE',
    ...each('SORT SORT_RO', 'l:#'),
  ],
};

const listings: Suite = {
  name: 'listings',
  hasOwnDatabase: true,
  data: ['MSET [k:#:% value] [deleted:#:% value]', 'DEL [deleted:#:%]', 'HSET h:# {f% value}', 'RPUSH l:# {@}'],
  cases: [
    'DBSIZE',
    'RANDOMKEY',
    'KEYS k:0:*',
    'SCAN 0 COUNT $n',
    { call: 'TORC.SCAN 0 COUNT $n', elsewhere: 'SCAN 0 COUNT $n' },
    { call: 'TORC.RANGE k: COUNT $n', elsewhere: 'SCAN 0 COUNT $n' },
    ...['FLUSHDB', 'FLUSHALL'].map((call) => ({ call, before: 'MSET {t:% value}', isSingle: true })),
  ],
};

const FIELDS = 'FIELDS $n [f%]';

const hashes: Suite = {
  name: 'hashes',
  data: ['HSET h:# {f% 1000}', 'HSETEX e:# EX 6000 FIELDS $n [f% value]'],
  cases: [
    ...each('HGET HEXISTS HSTRLEN', 'h:# f@'),
    ...each('HLEN HGETALL HKEYS HVALS', 'h:#'),
    'HMGET h:# [f@]',
    'HSCAN h:# 0 COUNT $n',
    'HRANDFIELD h:# $n WITHVALUES',
    'HSET h:# f@ ~',
    ...each('HSET HMSET', 'h:# [f@ ~]'),
    'HSETNX h:# new~ value',
    'HINCRBY h:# f@ 7',
    'HINCRBYFLOAT h:# f@ 0.5',
    'HSETEX e:# EX 600 FIELDS $n [f% ~]',
    `HGETEX e:# EX 600 ${FIELDS}`,
    ...[...EXPIRIES, ...EXPIRY_READS].map((call) => `H${call.replace('$', 'e:#')} ${FIELDS}`),
    ...after('HSETEX e:# EX 600 FIELDS $n [t~.% value]', 'HPERSIST e:# FIELDS $n [t~.%]'),
    ...after('HSET h:# [t~.% value]', 'HDEL h:# [t~.%]', 'HGETDEL h:# FIELDS $n [t~.%]'),
  ],
};

const sets: Suite = {
  name: 'sets',
  data: ['SADD s:# {m%}', 'SADD a:# [m%]', 'SADD b:# [m%0] m1'],
  cases: [
    ...each('SCARD SMEMBERS', 's:#'),
    'SISMEMBER s:# m@',
    'SMISMEMBER s:# [m@]',
    'SRANDMEMBER s:# $n',
    'SSCAN s:# 0 COUNT $n',
    'SADD s:# new~',
    'SADD s:# [new~.%]',
    ...each('SINTER SUNION SDIFF', 'a:# b:#'),
    ...each('SINTERSTORE SUNIONSTORE SDIFFSTORE', 'out:# a:# b:#'),
    'SINTERCARD 2 a:# s:#',
    ...after('SADD s:# t~', 'SMOVE s:# a:# t~', 'SPOP s:#'),
    ...after('SADD s:# [t~.%]', 'SREM s:# [t~.%]', 'SPOP s:# $n'),
  ],
};

const lists: Suite = {
  name: 'lists',
  data: ['RPUSH l:# {e%}'],
  cases: [
    'LLEN l:#',
    'LINDEX l:# @',
    'LRANGE l:# 0 $last',
    'LPOS l:# e@',
    'LSET l:# @ changed',
    'LINSERT l:# AFTER e@ added',
    ...each('LPUSH RPUSH', 'l:# element'),
    ...each('LPUSHX RPUSHX', 'l:# [element]'),
    'LMOVE l:# l:# RIGHT LEFT',
    'BLMOVE l:# l:# RIGHT LEFT 1',
    'RPOPLPUSH l:# l:#',
    'BRPOPLPUSH l:# l:# 1',
    ...after('RPUSH l:# element', ...each('LPOP RPOP', 'l:#'), ...each('BLPOP BRPOP', 'l:# 1'), 'LREM l:# 1 element'),
    ...after('RPUSH l:# [element]', 'LMPOP 1 l:# LEFT COUNT $n', 'BLMPOP 1 1 l:# LEFT COUNT $n', 'LTRIM l:# $n -1'),
  ],
};

const sortedSets: Suite = {
  name: 'sorted-sets',
  data: ['ZADD z:# {% m%}', 'ZADD a:# [% m%]', 'ZADD b:# [% m%0] 1 m1', 'ZADD lex:# {0 m%}'],
  cases: [
    'ZCARD z:#',
    ...each('ZSCORE ZRANK ZREVRANK', 'z:# m@'),
    'ZMSCORE z:# [m@]',
    'ZCOUNT z:# 1 @',
    'ZLEXCOUNT lex:# - (m@',
    ...each('ZRANGE ZREVRANGE ZRANGEBYSCORE', 'z:# 0 $last WITHSCORES'),
    'ZREVRANGEBYSCORE z:# $last 0',
    'ZRANGEBYLEX lex:# - + LIMIT 0 $n',
    'ZREVRANGEBYLEX lex:# + - LIMIT 0 $n',
    'ZRANGESTORE out:# z:# 0 $last',
    'ZRANDMEMBER z:# $n',
    'ZSCAN z:# 0 COUNT $n',
    ...['ZADD z:# ~ m@', 'ZADD z:# [~ m@]'].map((call) => ({ call, isUnique: true })),
    'ZINCRBY z:# 7 m@',
    ...each('ZUNION ZINTER ZDIFF', '2 a:# b:# WITHSCORES'),
    ...each('ZUNIONSTORE ZINTERSTORE ZDIFFSTORE', 'out:# 2 a:# b:#'),
    'ZINTERCARD 2 a:# z:#',
    ...after('ZADD z:# ~ t~', ...each('ZPOPMIN ZPOPMAX', 'z:#'), ...each('BZPOPMIN BZPOPMAX', 'z:# 1')),
    ...after(
      'ZADD z:# [-1~ t~.%]',
      'ZREM z:# [t~.%]',
      'ZMPOP 1 z:# MIN COUNT $n',
      'BZMPOP 1 1 z:# MIN COUNT $n',
      'ZREMRANGEBYRANK z:# 0 $last',
      'ZREMRANGEBYSCORE z:# -1~ -1~',
    ),
    ...after('ZADD lex:# [0 t~.%]', 'ZREMRANGEBYLEX lex:# (t~. (t~/'),
  ],
};

const CIRCLE = '20 km ASC';

const places: Suite = {
  name: 'places',
  data: ['GEOADD g:# {$point m%}'],
  cases: [
    'GEOADD g:# [$point new~.%]',
    ...each('GEOPOS GEOHASH', 'g:# [m@]'),
    'GEODIST g:# m0 m@',
    ...each('GEORADIUS GEORADIUS_RO', `g:# 10 50 ${CIRCLE}`),
    ...each('GEORADIUSBYMEMBER GEORADIUSBYMEMBER_RO', `g:# m@ ${CIRCLE}`),
    `GEOSEARCH g:# FROMMEMBER m@ BYRADIUS ${CIRCLE} COUNT 10`,
    `GEOSEARCHSTORE out:# g:# FROMMEMBER m@ BYRADIUS ${CIRCLE}`,
  ],
};

/** A script that appends the entries `ARGV[1]-0` and so on to a stream. */
const APPEND = `EVAL "for i = 0, ARGV[2] - 1 do redis.call('XADD', KEYS[1], ARGV[1] .. '-' .. i, 'event', 'added') end" 1`;
const NEW_ENTRIES = `${APPEND} t:~ 1 $n ; XGROUP CREATE t:~ g 0`;
const PENDING_ENTRIES = `${NEW_ENTRIES} ; XREADGROUP GROUP g c STREAMS t:~ >`;

const streams: Suite = {
  name: 'streams',
  data: [`${APPEND} x:# 1 $n`, 'XGROUP CREATE x:# g 0', 'XREADGROUP GROUP g c STREAMS x:# >'],
  cases: [
    'XADD x:# * event added',
    'XADD x:# MAXLEN "~" $n * event added',
    'XLEN x:#',
    'XRANGE x:# - +',
    'XREVRANGE x:# + -',
    'XREAD STREAMS x:# 0',
    'XSETID x:# 2-0',
    'XINFO STREAM x:#',
    'XGROUP CREATECONSUMER x:# g new~',
    'XPENDING x:# g - + $n',
    'XCLAIM x:# g d 0 [1-%]',
    'XAUTOCLAIM x:# g d 0 0 COUNT $n',
    ...after(NEW_ENTRIES, 'XREADGROUP GROUP g c STREAMS t:~ >', 'XDEL t:~ [1-%]', 'XTRIM t:~ MAXLEN 1'),
    ...after(PENDING_ENTRIES, 'XACK t:~ g [1-%]', 'XACKDEL t:~ g IDS $n [1-%]', 'XDELEX t:~ DELREF IDS $n [1-%]'),
  ],
};

const NEW_DOCUMENT = 'JSON.SET t:~ $ "[]" ; JSON.ARRAPPEND t:~ $ [%]';

const documents: Suite = {
  name: 'json',
  needsModule: true,
  data: ['JSON.SET j:# $ $document'],
  cases: [
    'JSON.SET j:# $ $document',
    'JSON.SET j:# $.count 7',
    'JSON.MSET [m:#:% $ 1]',
    'JSON.MERGE j:# $.count 7',
    ...each('JSON.GET JSON.RESP JSON.OBJKEYS JSON.OBJLEN', 'j:#'),
    ...each('JSON.GET JSON.TYPE JSON.MGET', 'j:# $.count'),
    'JSON.GET j:# "$.items[?(@.id==3)].name"',
    'JSON.DEBUG MEMORY j:#',
    ...each('JSON.NUMINCRBY JSON.NUMMULTBY', 'j:# $.count 1'),
    'JSON.TOGGLE j:# $.isOpen',
    'JSON.STRLEN j:# $.title',
    'JSON.ARRLEN j:# $.items',
    'JSON.ARRINDEX j:# $.items 0',
    ...after('JSON.SET t:~ $ $text', 'JSON.STRAPPEND t:~ $ $text'),
    ...after(NEW_DOCUMENT, 'JSON.ARRAPPEND t:~ $ 1', 'JSON.ARRINSERT t:~ $ 0 1', 'JSON.ARRTRIM t:~ $ 1 -1'),
    ...after(NEW_DOCUMENT, ...each('JSON.ARRPOP JSON.CLEAR JSON.DEL JSON.FORGET', 't:~ $')),
  ],
};

const searches: Suite = {
  name: 'search',
  needsModule: true,
  setup: 'FT.CREATE i PREFIX 1 h: SCHEMA n NUMERIC kind TAG title TEXT',
  data: ['HSET h:# n # kind k@ title "a few words to find" [f% value]'],
  cases: [
    'FT.SEARCH i "@n:[0 9]" SORTBY n',
    'FT.SEARCH i word',
    'FT.AGGREGATE i * GROUPBY 1 "@kind" REDUCE COUNT 0',
    'FT.INFO i',
  ].map((call) => ({ call, isSingle: true })),
};

const COUNT = "local n for i = 1, ARGV[1] do n = redis.call('HINCRBY', KEYS[1], 'f' .. i % 8, 1) end return n";
const READ = "local t = {} for i = 1, ARGV[1] do t[i] = redis.call('HGET', KEYS[1], 'f' .. i % 8) end return t";
const SUM = 'local s = 0 for i = 1, 10 * ARGV[1] do s = s + i % 7 end return s';
const JSON_ITEMS =
  "local t = {} for i = 1, ARGV[1] do t[i] = {id = i, name = 'item' .. i} end return #cjson.decode(cjson.encode(t))";
const LIBRARY = `#!lua name=bench
redis.register_function('count', function(KEYS, ARGV) ${COUNT} end)
redis.register_function{function_name='read', callback=function(KEYS, ARGV) ${READ} end, flags={'no-writes'}}`;

const scripts: Suite = {
  name: 'scripts',
  data: ['HSET h:# {f% 1000}', 'SET s:# $value'],
  captures: {
    COUNTER: `SCRIPT LOAD "${COUNT}"`,
    READER: `SCRIPT LOAD "${READ}"`,
    LIBRARY: `FUNCTION LOAD REPLACE "${LIBRARY}"`,
  },
  cases: [
    `EVAL "${COUNT}" 1 h:# $n`,
    `EVAL "${SUM}" 0 $n`,
    `EVAL "${JSON_ITEMS}" 0 $n`,
    `EVAL_RO "${READ}" 1 h:# $n`,
    'EVALSHA COUNTER 1 h:# $n',
    'EVALSHA_RO READER 1 h:# $n',
    'FCALL count 1 h:# $n',
    'FCALL_RO read 1 h:# $n',
    'MULTI ; HSET h:# [f@ ~] ; EXPIRE h:# 600 ; EXEC',
    'MULTI ; HSET h:# [f@ ~] ; DISCARD',
    'WATCH [s:%] ; UNWATCH',
  ],
};

export const SUITES: readonly Suite[] = [
  strings,
  bits,
  keys,
  listings,
  hashes,
  sets,
  lists,
  sortedSets,
  places,
  streams,
  documents,
  searches,
  scripts,
];

export function casesOf({ cases }: Suite): Case[] {
  return cases.map((one) => (typeof one === 'string' ? { call: one } : one));
}
