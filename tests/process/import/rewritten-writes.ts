/** Writes that a server logs or replicates in another form than the client's, or that only some servers have. */
import { FAR_FUTURE_MS } from '@torc/testkit/clients/every-type';
import type { RawRespClient } from '@torc/testkit/clients/raw-client';

/** The stream spans three of Redis's nodes, so that approximate trimming removes some entries. */
const STREAM = Array.from({ length: 250 }, (_, index) => `XADD @ ${index + 1}-0 f v`).join('; ');
const GROUP = 'XADD @ 1-0 f v; XADD @ 2-0 f v; XADD @ 3-0 f v; XADD @ 4-0 f v; XGROUP CREATE @ g 0';
const READ = `${GROUP}; XREADGROUP GROUP g c COUNT 3 STREAMS @ >`;
const HASH = 'HSET @ a 1 b 2 c 3';

/** Each line has its own key, for which `@` stands. */
const CASES = [
  `${STREAM}; XADD @ MAXLEN ~ 1000 LIMIT 100 * f v`,
  `${STREAM}; XADD @ MAXLEN ~ 10 LIMIT 100 * LIMIT 5`,
  `${STREAM}; xadd @ limit 0 nomkstream minid ~ 220 * f v`,
  `${STREAM}; XADD @ ACKED MAXLEN ~ 10 LIMIT 100 * f v`,
  `${STREAM}; XTRIM @ MAXLEN ~ 10 LIMIT 100`,
  `${STREAM}; XTRIM @ MINID ~ 999 LIMIT 1000`,
  `${STREAM}; XTRIM @ MINID ~ 150 LIMIT 100 DELREF`,
  `${STREAM}; XTRIM @ MAXLEN ~ 120; XADD @ MINID ~ 210 250-* f v`,
  'XADD @ MAXLEN 0 5-0 f v',
  'XGROUP CREATE @ g $ MKSTREAM',
  `${GROUP}; XSETID @ 9-0; XSETID @ 10-0 ENTRIESADDED 20 MAXDELETEDID 7-0`,
  `${GROUP}; XGROUP SETID @ g $; XGROUP CREATE @ h 2-0 ENTRIESREAD 2; XGROUP CREATE @ i 0; XGROUP DESTROY @ i`,
  `${GROUP}; XREADGROUP GROUP g c COUNT 2 NOACK STREAMS @ >`,
  `${READ}; XCLAIM @ g d 0 1-0 IDLE 5000 RETRYCOUNT 7; XCLAIM @ g d 0 4-0 FORCE`,
  `${READ}; XAUTOCLAIM @ g d 0 0 COUNT 2; XACK @ g 1-0; XGROUP DELCONSUMER @ g c`,
  `${READ}; XDEL @ 2-0; XAUTOCLAIM @ g d 0 0; XACK @ g 2-0`,
  `${READ}; XTRIM @ MAXLEN 0`,
  `${READ}; XACKDEL @ g DELREF IDS 1 1-0; XDELEX @ ACKED IDS 1 2-0; XDELEX @ DELREF IDS 1 3-0`,
  `${READ}; XREADGROUP GROUP g d CLAIM 0 STREAMS @ >`,
  `SET @ 1 PXAT ${FAR_FUTURE_MS}; INCRBYFLOAT @ 0.1; SET @ 2 XX GET KEEPTTL`,
  `SET @ 1; GETSET @ 2; GETEX @ EXAT ${FAR_FUTURE_MS / 1000}; SET @2 1; GETDEL @2`,
  'SETEX @ 100 1; PSETEX @ 100000 2; SET @ 3 EX 100; EXPIRE @ 200 GT; GETEX @ PERSIST',
  'SET @ 1; EXPIRE @ -1; SETNX @ 2; SET @2 1; SET @2 2 PXAT 1; GET @2',
  'SET @ 1; SET @ 2 IFEQ 1; SET @ 3 IFNE 1; SET @ 4 IFDNE 0123456789abcdef',
  'MSETNX @ 1 @2 2; DELEX @ IFEQ 1; DELIFEQ @2 2',
  'MSETEX 2 @ 1 @2 2 NX EX 9999; MSETEX 1 @ 3 KEEPTTL',
  'INCREX @ BYINT 5 EX 9999; INCREX @ BYFLOAT 0.5',
  'SETBIT @ 9 1; SETRANGE @2 3 x; BITFIELD @ OVERFLOW SAT INCRBY u4 0 99; BITOP XOR @3 @ @2',
  'PFADD @ a b; PFADD @2 c; PFMERGE @3 @ @2; PFCOUNT @; PFDEBUG TODENSE @; DEL @',
  `${HASH}; HEXPIRE @ 9999 NX FIELDS 3 a b x; HINCRBYFLOAT @ a 0.5; HPERSIST @ FIELDS 1 b; HEXPIRE @ 0 FIELDS 1 c`,
  `${HASH}; HGETEX @ EX 9999 FIELDS 2 a b; HGETEX @ PERSIST FIELDS 1 b; HGETDEL @ FIELDS 1 c`,
  `${HASH}; HSETEX @ FNX EX 9999 FIELDS 1 d 4; HSETEX @ XX FXX KEEPTTL FIELDS 1 d 5; HSETEX @ PXAT 1 FIELDS 1 a 0`,
  `${HASH}; HEXPIRE @ FIELDS 1 a 9999; HEXPIRE @ 9999 FIELDS 1 b NX; HSETEX @ FIELDS 1 d 4 EX 9999`,
  'RPUSH @ 1 2 3 4 5 6 7 8; BLPOP @ 1; BRPOPLPUSH @ @2 1; BLMOVE @ @2 LEFT RIGHT 1; BLMPOP 1 1 @ LEFT COUNT 2',
  'RPUSH @ 1 2; MSET @w1 9 @w2 3; SORT @ BY @w* GET # GET @w* STORE @2',
  'SADD @ a b c d e f g h; SPOP @ 2; SPOP @ 5; SADD @2 a; SPOP @2 9; SADD @3 b a; SORT @3 BY nosort STORE @4',
  'ZADD @ -inf a 1 b 2 c 1e300 d inf e; BZPOPMIN @ 1; ZMPOP 1 @ MIN COUNT 1; ZADD @ GT INCR 0.1 c',
  'ZADD @ 1 a 2 b; ZUNIONSTORE @2 2 @ @ AGGREGATE MAX; ZRANGESTORE @3 @ 0 0; ZINTERSTORE @4 1 @ WEIGHTS 0.1',
  'GEOADD @ NX CH 13 38 a 15 37 b; GEORADIUS @ 15 37 99 km STORE @2; GEOSEARCHSTORE @3 @ FROMMEMBER a BYBOX 9 9 km',
];

/** Sends all cases, with keys that begin with `prefix`. Commands that the server rejects do no harm. */
export async function sendRewrittenWrites(client: RawRespClient, prefix: string): Promise<void> {
  const lines = CASES.flatMap((line, index) => line.replaceAll('@', `${prefix}:${index}:`).split('; '));
  await Promise.all(lines.map((line) => client.command(...line.split(' '))));
  const payload = (await client.command('DUMP', `${prefix}:0:`)) as Buffer;
  await client.command('RESTORE', `${prefix}:restored`, String(FAR_FUTURE_MS), payload, 'ABSTTL', 'IDLETIME', '5');
  // MIGRATE sends this to a node of a cluster.
  await client.command('RESTORE-ASKING', `${prefix}:migrated`, '0', payload, 'REPLACE');
}
