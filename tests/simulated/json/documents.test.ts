/** JSON documents on a ring, together with the features that the transcripts do not reach. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PROTOCOL } from '@torc/base/protocol';
import { hasFormats } from '@torc/cluster/format-upgrades';
import { DEFAULT_LIMITS } from '@torc/node/limits';
import { type PlainReply, SimRing } from '@torc/testkit/sim-ring';

const SET = 'JSON.SET doc $ [1]';
const NOT_YET = /cannot store JSON documents yet, because member n3 runs an older release/;

test('a ring refuses documents while a member runs the previous release, and takes them afterwards', async () => {
  const ring = await SimRing.start({ older: ['n3'] });
  const ask = ring.pipeline('n1');
  for (const command of [SET, 'JSON.GET doc', `EVAL "return redis.call('JSON.SET', KEYS[1], '$', 1)" 1 doc`]) {
    assert.match(String(await ask(command)), NOT_YET);
  }
  assert.match(String((await ask('MULTI', 'SET other 1', SET, 'EXEC')).at(-1)), /^-EXECABORT/);
  assert.deepEqual(await ask('DBSIZE'), [0]);
  await ring.stopNode('n3');
  assert.match(String(await ask(SET)), NOT_YET);
  await ring.startNode('n3');
  await ring.world.until(() => hasFormats(ring.world.topology, PROTOCOL), { stepMs: 200 });
  assert.deepEqual(await ask(SET, 'JSON.GET doc'), ['OK', '[1]']);
});

test('the first document of a new ring waits for the agreement on formats', async () => {
  for (const commands of [[SET], ['MULTI', SET, 'EXEC'], ['JSON.MSET doc $ [1] other $ 2']]) {
    for (const unsharded of [[0], []]) {
      const ring = new SimRing({ formats: 'voting', partitionBits: 1, partitionsPerMember: 0, unsharded });
      await ring.world.settle(Promise.all(ring.world.members.map((member) => member.start())));
      await ring.world.pass(50);
      assert.ok(!hasFormats(ring.world.topology, PROTOCOL));
      const replies = await ring.pipeline('n2')(...commands, 'JSON.GET doc');
      assert.equal(replies.at(-1), '[1]', String(replies));
    }
  }
});

test('a member that has never been seen is named, and nothing is written', async () => {
  const ring = await SimRing.start({ formats: 'voting', nodes: 4, absent: ['n4'] });
  const [refusal, count] = await ring.pipeline('n1')(SET, 'DBSIZE');
  assert.match(String(refusal), /cannot store JSON documents yet, because member n4 is unreachable/);
  assert.equal(count, 0);
});

test('a document that is changed in slices survives its leader', async () => {
  const ring = await SimRing.start({ always: ['command-runs-long'] });
  const leader = ring.leader('doc') as string;
  const ask = ring.pipeline(leader === 'n1' ? 'n2' : 'n1');
  const numbers = Array.from({ length: 5000 }, (_, index) => index);
  const replies = await ask(`JSON.SET doc $ [${numbers.join()}]`, 'JSON.DEL doc $[1::2]', 'JSON.NUMINCRBY doc ..* 1');
  assert.deepEqual(replies, ['OK', 2500, '4999']);
  await ring.stopNode(leader);
  assert.deepEqual(await ask('JSON.GET doc'), [JSON.stringify(numbers.filter((number) => number % 2 === 1))]);
});

test('a change reaches keyspace events, tracking clients, WATCH and the feed', async () => {
  const ring = await SimRing.start();
  const pushes: PlainReply[] = [];
  const [ask, other] = [ring.pipeline('n1'), ring.pipeline('n2', (push) => pushes.push(push))];
  const [, , cursor] = await ask('CONFIG SET notify-keyspace-events Kd', 'TORC.FEED START', 'TORC.FEED CURSOR');
  await other('HELLO 3', 'SUBSCRIBE __keyspace@0__:doc', 'CLIENT TRACKING ON', 'JSON.GET doc', 'WATCH doc');
  await ask(SET, 'JSON.ARRAPPEND doc $ 2', 'JSON.TOGGLE doc $.*', 'JSON.DEL doc');
  await ring.world.pass(100);
  const payloadsOf = (kind: string): unknown[] =>
    (pushes as PlainReply[][]).filter(([first]) => first === kind).map((push) => push.at(-1));
  assert.deepEqual(payloadsOf('message'), ['json.set', 'json.arrappend', 'json.del']);
  assert.deepEqual(payloadsOf('invalidate'), [['doc']]);
  assert.deepEqual(await other('MULTI', SET, 'EXEC'), ['OK', 'QUEUED', null]);
  assert.match(String(await ask(`TORC.FEED READ ${String(cursor)}`)), /\bdoc\b/);
});

test('documents are listed by type, measured, moved, expired and evicted', async () => {
  const ring = await SimRing.start();
  const ask = ring.pipeline('n1');
  const large = `[${'1,'.repeat(5000)}1]`;
  await ask(`JSON.SET doc $ ${large}`, 'HSET hash f v');
  const [page, sizeBytes] = await ask('SCAN 0 TYPE ReJSON-RL COUNT 100', 'MEMORY USAGE doc');
  assert.deepEqual(page, ['0', ['doc']]);
  assert.ok(Number(sizeBytes) > large.length && Number(sizeBytes) < 2 * large.length);
  assert.deepEqual(await ask('MOVE doc 1', 'SELECT 1', 'JSON.ARRLEN doc', 'PEXPIRE doc 50'), [1, 'OK', 5001, 1]);
  await ring.world.pass(100);
  assert.deepEqual(await ask('JSON.GET doc', 'CONFIG SET maxmemory 1mb maxmemory-policy allkeys-lru'), [null, 'OK']);
  for (let index = 0; index < 300; index += 1) assert.deepEqual(await ask(`JSON.SET doc${index} $ ${large}`), ['OK']);
  await ring.world.pass(5000);
  const [count] = await ask('DBSIZE');
  assert.ok(Number(count) > 0 && Number(count) < 150, String(count));
});

test('a user with the category json may use only documents, and only on the allowed keys', async () => {
  const ask = (await SimRing.start({ nodes: 1, replicaCount: 1 })).pipeline('n1');
  await ask('ACL SETUSER app on nopass ~d* +@json', 'AUTH app x');
  const replies = await ask(SET, 'JSON.MGET doc $', 'GET doc', 'JSON.MSET doc $ 1 x $ 1', 'JSON.DEBUG MEMORY x');
  assert.deepEqual(
    replies.map((reply) => String(reply).split(' ')[0]),
    ['OK', '[[1]]', '-NOPERM', '-NOPERM', '-NOPERM'],
  );
});

test('an edit beyond a limit discards its whole transaction', async () => {
  const limits = { ...DEFAULT_LIMITS, valueBytes: 1000 };
  const ask = (await SimRing.start({ nodes: 1, replicaCount: 1, limits })).pipeline('n1');
  const deepest = '['.repeat(128) + ']'.repeat(128);
  assert.deepEqual(await ask(SET), ['OK']);
  for (const [edit, limit] of [
    [`JSON.ARRAPPEND doc $ ${deepest}`, /128 levels/],
    [`JSON.SET doc $[0] ${deepest}`, /128 levels/],
    [`JSON.ARRAPPEND doc $${' 100'.repeat(250)}`, /too long/],
  ] as const) {
    const replies = await ask('MULTI', 'JSON.NUMINCRBY doc $[0] 1', edit, 'EXEC', 'JSON.GET doc');
    assert.match(String(replies.at(-2)), limit);
    assert.equal(replies.at(-1), '[1]');
  }
});

test('a document above a lowered size limit can be changed, but cannot grow', async () => {
  const limits = { ...DEFAULT_LIMITS };
  const ask = (await SimRing.start({ nodes: 1, replicaCount: 1, limits })).pipeline('n1');
  await ask(`JSON.SET doc $ [${'1,'.repeat(5000)}1]`);
  limits.valueBytes = 1000;
  assert.deepEqual(await ask('JSON.DEL doc [0]', 'JSON.ARRPOP doc', 'JSON.SET doc [0] 2'), [1, '1', 'OK']);
  assert.match(String(await ask('JSON.ARRAPPEND doc . 1')), /too long/);
});

test('overlapping matches cannot multiply an edit without bound', async () => {
  const ask = (await SimRing.start({ nodes: 1, replicaCount: 1 })).pipeline('n1');
  const replies = await ask('JSON.SET doc $ [[1]]', `JSON.NUMINCRBY doc $${`[${'0,'.repeat(512)}0]`.repeat(2)} 1`);
  assert.match(String(replies[1]), /may select at most 262144 values/);
});
