/** The search commands keep their promises on a ring, where the transcripts do not reach. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Refusal } from '@torc/base/errors';
import { PROTOCOL } from '@torc/base/protocol';
import { hasFormats } from '@torc/cluster/format-upgrades';
import { SearchModel } from '@torc/testkit/search-model';
import { type Pipeline, SimRing, type SimRingOptions } from '@torc/testkit/sim-ring';

const CREATE = 'FT.CREATE i PREFIX 2 a: {b}: SCHEMA n NUMERIC kind TAG body TEXT';
const COUNT = 'FT.SEARCH i * LIMIT 0 0';
const QUERIES = [
  COUNT,
  'FT.SEARCH i @kind:{k1} SORTBY n DESC LIMIT 5 20 RETURN 2 n body',
  'FT.SEARCH i word3|word5 WITHSCORES SORTBY n LIMIT 0 50 NOCONTENT',
  'FT.AGGREGATE i * GROUPBY 1 @kind REDUCE COUNT 0 REDUCE SUM 1 @n SORTBY 1 @kind',
];
const LAYOUTS: Record<string, SimRingOptions> = { unsharded: {}, sharded: { unsharded: [], partitionBits: 2 } };

/** More documents than one page of a listing has, half of them with one hash tag. */
const DOCUMENT_COUNT = 2600;

async function fill(ask: Pipeline, count: number = DOCUMENT_COUNT): Promise<SearchModel> {
  const model = new SearchModel();
  const write = (n: number): string => `HSET ${n % 2 === 0 ? 'a' : '{b}'}:${n} n ${n} kind k${n % 3} body word${n % 7}`;
  const commands = [CREATE, 'HSET other n 1', ...Array.from({ length: count }, (_, n) => write(n))];
  for (const command of commands) model.run(...command.split(' '));
  await ask(...commands);
  return model;
}

function answersOf(model: SearchModel, queries: readonly string[] = QUERIES): unknown[] {
  return queries.map((query) => model.run(...query.split(' ')));
}

for (const [layout, options] of Object.entries(LAYOUTS)) {
  describe(`a ring that is ${layout}`, () => {
    test('searches agree with the model while leaders are killed, and while the layout changes', async () => {
      const ring = await SimRing.start(options);
      const model = await fill(ring.pipeline('n1'));
      for (const delayMs of [0.3, 1, 2]) {
        const leader = ring.leader('{b}:1') as string;
        const killed = ring.world.sleep(delayMs).then(() => ring.sim(leader).crash('process'));
        assert.deepEqual(await ring.pipeline(leader === 'n1' ? 'n2' : 'n1')(...QUERIES), answersOf(model));
        await ring.world.settle(killed);
        await ring.startNode(leader);
        await ring.world.pass(3000);
        assert.deepEqual(await ring.pipeline(leader)(COUNT), [[DOCUMENT_COUNT]]);
      }
      const ask = ring.pipeline('n2');
      const change = `TORC.DB LAYOUT 0 ${layout === 'sharded' ? 'unsharded' : 'sharded'}`;
      assert.doesNotMatch(String(await ring.pipeline('n1')(change)), /^-/);
      for (let round = 0; round < 12; round += 1) assert.deepEqual(await ask(COUNT), [[DOCUMENT_COUNT]]);
    });

    test('every returned document matches, while the best matches keep changing', async () => {
      const ring = await SimRing.start(options);
      await fill(ring.pipeline('n1'), 300);
      const writes = Array.from({ length: 100 }, (_, n) => `HSET a:${2 * n} kind gone`);
      const search = 'FT.SEARCH i -@kind:{gone} SORTBY n LIMIT 0 100 RETURN 1 kind';
      const [reader, writer] = [ring.pipeline('n2'), ring.sim('n3').connectRaw()];
      for (const [at, write] of writes.entries())
        void ring.world.sleep(at / 4).then(() => writer.send(Buffer.from(`${write}\r\n`)));
      for (const reply of await reader(search, search, search, search)) {
        assert.equal((reply as unknown[]).length, 201);
        assert.doesNotMatch(String(reply), /gone/);
      }
    });

    test('a search fails without a majority, and at its timeout', async () => {
      const ring = await SimRing.start(options);
      const ask = ring.pipeline('n1');
      await fill(ask, 10);
      const cut = ring.cutOff('n1');
      assert.match(String(await ask(`${COUNT} TIMEOUT 20`)), /^-TIMEOUT .* 20 ms/);
      for (const command of [COUNT, 'FT.INFO i', 'FT.SEARCH new *', 'FT._LIST', 'FT.CREATE j SCHEMA t TAG'])
        assert.match(String(await ask(command)), /^-UNAVAILABLE/, command);
      assert.deepEqual(await ring.pipeline('n2')('FT.DROPINDEX i', 'FT.CREATE new SCHEMA n NUMERIC'), ['OK', 'OK']);
      cut.heal();
      await ring.world.pass(5000);
      assert.deepEqual(await ask(COUNT, 'FT.SEARCH new * LIMIT 0 0'), ['-i: no such index', [11]]);
    });

    test('a node without a key index scans for the same keys', async () => {
      const ring = await SimRing.start({ ...options, engine: { keyIndex: 'none' } });
      const model = await fill(ring.pipeline('n1'));
      assert.deepEqual(await ring.pipeline('n2')(...QUERIES), answersOf(model));
    });
  });
}

test('large documents take several requests, and a second pass for their scores', async () => {
  const ask = (await SimRing.start({ nodes: 1, replicaCount: 1 })).pipeline('n1');
  const model = await fill(ask, 0);
  for (let n = 0; n < 200; n += 1) {
    const write = `HSET a:${n} n ${n} body ${'x'.repeat(30_000 + n)},word${n % 2},common`;
    model.run(...write.split(' '));
    await ask(write);
  }
  const queries = ['FT.SEARCH i common|word1 WITHSCORES NOCONTENT LIMIT 0 200'];
  assert.deepEqual(await ask(...queries), answersOf(model, queries));
});

test('the work ends when its client leaves', async () => {
  const ring = await SimRing.start({ hasFixedLatency: true });
  const ask = ring.pipeline('n1');
  await fill(ask);
  const leaving = ring.sim('n2').connectRaw();
  leaving.send(Buffer.from('FT.DROPINDEX i DD\r\n'));
  await ring.world.until(() => ring.node('n1').node.keyCount < DOCUMENT_COUNT, { stepMs: 1 });
  leaving.close();
  await ring.world.pass(1000);
  assert.ok(Number(String(await ask(COUNT))) > DOCUMENT_COUNT / 2);
  assert.deepEqual(await ask('FT.DROPINDEX i DD', 'DBSIZE'), ['OK', 1]);
});

test('no delete of FT.DROPINDEX DD follows its error', async (t) => {
  const ring = await SimRing.start({ unsharded: [], partitionBits: 4, replicaCount: 1, hasFixedLatency: true });
  const ask = ring.pipeline('n1');
  await ask(CREATE, ...Array.from({ length: 60 }, (_, n) => `HSET a:${n} n 1`), COUNT);
  const keyCount = (id: string): number => ring.node(id).node.keyCount;
  const before = keyCount('n1');
  let atReply: { text: string; keyCount: number } | undefined;
  const onReply = (bytes: Uint8Array): void => {
    atReply = { text: Buffer.from(bytes).toString(), keyCount: keyCount('n2') };
  };
  ring.openSocket('n1', onReply).receive(Buffer.from('FT.DROPINDEX i DD\r\n'));
  await ring.world.until(() => keyCount('n1') < before, { stepMs: 0.25 });
  // The deletes on n3 fail at once, while those for n2 are delayed.
  const cut = ring.cutOff('n2');
  t.mock.method(ring.node('n3').node.engine, 'admit', () => {
    throw new Refusal('unsupported', 'injected');
  });
  await ring.world.pass(200);
  assert.ok(keyCount('n2') > 0);
  cut.heal();
  await ring.world.pass(10_000);
  assert.match(atReply?.text ?? '', /^-.*injected/);
  assert.equal(keyCount('n2'), atReply?.keyCount);
});

test('a flush drops an index whose creation its member has missed', async () => {
  const ring = await SimRing.start({ hasFixedLatency: true });
  await ring.stopNode('n3');
  await ring.world.pass(3000);
  assert.deepEqual(await ring.pipeline('n1')(CREATE), ['OK']);
  await ring.startNode('n3');
  assert.deepEqual(ring.node('n3').node.indexes.of(0), []);
  assert.deepEqual(await ring.pipeline('n3')('FLUSHDB'), ['OK']);
  assert.deepEqual(await ring.pipeline('n1')('FT._LIST'), [[]]);
});

test('a field whose path exceeds a limit fails the search, instead of omitting its document', async () => {
  const ask = (await SimRing.start({ nodes: 1, replicaCount: 1 })).pipeline('n1');
  await ask('JSON.SET flat $ []', `FT.CREATE i ON JSON SCHEMA $${'..*'.repeat(6)} AS n NUMERIC`);
  assert.deepEqual(await ask(COUNT, `JSON.SET deep $ ${'['.repeat(100)}${']'.repeat(100)}`), [[1], 'OK']);
  assert.match(String(await ask(COUNT)), /^-ERR .*(values|work)/);
});

test('definitions survive a restart of all members', async () => {
  const ring = await SimRing.start();
  await fill(ring.pipeline('n1'), 10);
  for (const member of ring.world.members) member.crash('dropped');
  await ring.start();
  assert.deepEqual(await ring.pipeline('n3')(COUNT), [[10]]);
});

test('a user needs to read every prefix, and for DD to write it', async () => {
  const ask = (await SimRing.start({ nodes: 1, replicaCount: 1 })).pipeline('n1');
  await fill(ask, 4);
  await ask('ACL SETUSER half on nopass ~a:* +@all', 'ACL SETUSER reader on nopass %R~a:* %R~{b}* +@search +auth');
  const denied = [COUNT, 'FT.AGGREGATE i *', 'FT.INFO i', 'FT.DROPINDEX i', 'FT.CREATE j SCHEMA t TAG'];
  for (const reply of (await ask('AUTH half x', ...denied, 'TORC.DOCUMENTS 1 other HASH')).slice(1))
    assert.match(String(reply), /^-NOPERM/);
  const [, count, drop] = await ask('AUTH reader x', COUNT, 'FT.DROPINDEX i DD');
  assert.deepEqual(count, [4]);
  assert.match(String(drop), /^-NOPERM .* read and write/);
});

test('a ring refuses indexes while a member runs the previous release, and takes them afterwards', async () => {
  const ring = await SimRing.start({ older: ['n3'] });
  const ask = ring.pipeline('n1');
  for (const reply of await ask(CREATE, COUNT, 'FT._LIST'))
    assert.match(String(reply), /cannot store search indexes yet, because member n3 runs an older release/);
  assert.deepEqual(await ask('FLUSHALL'), ['OK']);
  await ring.stopNode('n3');
  await ring.startNode('n3');
  await ring.world.until(() => hasFormats(ring.world.topology, PROTOCOL), { stepMs: 200 });
  assert.deepEqual(await ask(CREATE, COUNT), ['OK', [0]]);
});

test('siblings, too many indexes and a path that selects too much are errors', async () => {
  const buckets = [
    { name: 'default', db: 0, conflict: 'latest' },
    { name: 'all', db: 1, conflict: 'siblings' },
  ] as const;
  const ask = (await SimRing.start({ nodes: 1, replicaCount: 1, buckets })).pipeline('n1');
  assert.match(String(await ask('SELECT 1', CREATE, 'SELECT 0')), /-ERR a database that keeps siblings/);
  await ask(`JSON.SET d $ ${'['.repeat(100)}${']'.repeat(100)}`, 'FT.CREATE i ON JSON SCHEMA $.n NUMERIC');
  const path = `$${'..*'.repeat(6)}`;
  for (const reply of await ask(`FT.SEARCH i * RETURN 1 ${path}`, `FT.AGGREGATE i * LOAD 1 ${path}`))
    assert.match(String(reply), /^-ERR .*(values|work)/);
  const replies = await ask(...Array.from({ length: 1024 }, (_, n) => `FT.CREATE i${n} SCHEMA t TAG`));
  assert.deepEqual(replies.slice(-2), ['OK', '-ERR there may be at most 1024 indexes: drop some']);
});

test('requests that multiply a large document are refused, and the node serves on', async () => {
  const ask = (await SimRing.start()).pipeline('n1');
  const repeated = (count: number, text: (n: number) => string, separator = ' '): string =>
    Array.from({ length: count }, (_, n) => text(n)).join(separator);
  await ask(
    `EVAL "redis.call('hset',KEYS[1],'body',string.rep('w ',500000))" 1 a:1`,
    `EVAL "redis.call('hset',KEYS[1],'body',string.rep(ARGV[1],600000))" 1 b:1 "\\xd0\\x96"`,
    'FT.CREATE text PREFIX 1 a: SCHEMA body TEXT',
    'FT.CREATE bare PREFIX 1 a: SCHEMA body TEXT NOINDEX',
    `FT.CREATE wide PREFIX 1 a: SCHEMA ${repeated(100, (n) => `body AS f${n} TAG SORTABLE UNF NOINDEX`)}`,
    'FT.CREATE folded PREFIX 1 b: SCHEMA body TAG',
  );
  const copies = repeated(100, (n) => `body AS a${n}`);
  for (const [command, error] of [
    [`FT.AGGREGATE bare * GROUPBY 1000 ${repeated(1000, () => '@body')}`, /the results exceed/],
    [`FT.SEARCH bare * RETURN 300 ${copies}`, /the results exceed/],
    [`FT.AGGREGATE bare * LOAD 300 ${copies}`, /the results exceed/],
    [`FT.SEARCH text "(${repeated(4, () => 'w', '|')}) w" SCORER TFIDF`, /too many matching words/],
    [`FT.SEARCH text ${repeated(200, (n) => `absent${n}`, '|')}`, /too long for this query/],
    ['FT.INFO wide', /the indexed fields of `a:1` exceed/],
    ['FT.INFO folded', /not ASCII exceeds/],
    [`FT.AGGREGATE bare * ${repeated(5, () => `FILTER ${repeated(1000, () => '1', '+')}`)}`, /4096 clauses/],
    [
      `FT.AGGREGATE bare * ${repeated(4, (m) => `LOAD 900 ${repeated(300, (n) => `__key AS k${m}x${n}`)}`)}`,
      /1024 prop/,
    ],
  ] as const) {
    assert.match(String((await ask(command))[0]), error);
  }
  assert.deepEqual(await ask('FT.SEARCH text w NOCONTENT'), [[1, 'a:1']]);
});

test('more searches than a node runs at a time are all answered', async () => {
  const ring = await SimRing.start();
  await fill(ring.pipeline('n1'), 100);
  const replies: string[] = [];
  for (let n = 0; n < 30; n += 1) {
    const socket = ring.openSocket('n2', (bytes) => replies.push(Buffer.from(bytes).toString()));
    socket.receive(Buffer.from(`${COUNT}\r\n`));
  }
  await ring.world.pass(2000);
  assert.deepEqual(replies, new Array<string>(30).fill('*1\r\n:100\r\n'));
});
