/** Tests the client's routing and retries against scripted nodes. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { TorcError, UnknownOutcome } from '../../src/api/errors.ts';
import { Context } from '../../src/api/context.ts';
import type { Store } from '../../src/api/store.ts';
import { connectOnPlatform, type ConnectOptions } from '../../src/connect.ts';
import { FakePlatform, slotsReply, type ReplyScript } from '../support/fake-platform.ts';

const A = 'a:1';
const B = 'b:2';
const C = 'c:3';
/** A leads slots 0 to 8191, and B the others. `foo` has slot 12182, `bar` 5061. */
const TABLE = slotsReply([
  [0, 8191, [A, B, C]],
  [8192, 16_383, [B, C, A]],
]);
const APPLIED =
  '*6\r\n+met\r\n+linearizable\r\n$3\r\ndot\r\n$5\r\nn1:77\r\n$5\r\nhomes\r\n*2\r\n$2\r\nn1\r\n$2\r\nn2\r\n';
const ABSENT = '*2\r\n+linearizable\r\n$2\r\n01\r\n';

async function begin(
  script: ReplyScript,
  options: Partial<ConnectOptions> = {},
): Promise<{ readonly platform: FakePlatform; readonly store: Store }> {
  const platform = new FakePlatform(
    (args, address) => ({ CLUSTER: TABLE, PING: '+PONG\r\n' })[args[0] ?? ''] ?? script(args, address),
  );
  const store = await platform.drive(connectOnPlatform(platform, { nodes: [A], ...options }));
  platform.seen.length = 0;
  return { platform, store };
}

function commands({ seen }: FakePlatform): readonly string[] {
  return seen.filter((line) => !/CLUSTER|PING/.test(line));
}

async function failureOf(platform: FakePlatform, work: Promise<unknown>): Promise<TorcError> {
  const error = await platform.drive(
    work.then(
      () => undefined,
      (caught: unknown) => caught,
    ),
  );
  assert.ok(error instanceof TorcError, String(error));
  return error;
}

describe('request routing', () => {
  it('reads at level ONE are spread over replicas, but go to the leader in the second after a write', async (t) => {
    const { platform, store } = await begin(([name]) => (name === 'TORC.PUT' ? APPLIED : ABSENT));
    let draws = 0;
    t.mock.method(platform, 'fraction', () => (draws++ % 6) / 6);
    const asked = async (level: 'one' | 'quorum'): Promise<string> => {
      platform.seen.length = 0;
      for (let n = 0; n < 6; n += 1) await platform.drive(store.read('foo', { level }));
      return [...new Set(commands(platform).map((line) => line[0] ?? ''))].sort().join();
    };
    assert.deepEqual([await asked('one'), await asked('quorum')], ['a,b', 'b']);
    await platform.drive(store.put('foo', 'v'));
    assert.equal(await asked('one'), 'b');
    platform.nowMs += 1000;
    assert.equal(await asked('one'), 'a,b');
  });

  it('connect fails with `invalid`, and sends no other command, if the node rejects SELECT', async () => {
    const script: ReplyScript = ([name]) => (name === 'SELECT' ? '-ERR DB index is out of range\r\n' : APPLIED);
    const platform = new FakePlatform(script);
    const refused = await failureOf(platform, connectOnPlatform(platform, { nodes: [A], bucket: 500 }));
    assert.equal(refused.code, 'invalid');
    assert.match(refused.message, /DB index is out of range/);
    assert.deepEqual(platform.seen, ['a:1 SELECT 500']);
  });

  it('a write is retried on another node if its leader rejects SELECT', async () => {
    const { platform, store } = await begin(
      ([name], address) => (name !== 'SELECT' ? APPLIED : address === A ? '+OK\r\n' : '-ERR out of range\r\n'),
      { bucket: 4 },
    );
    assert.deepEqual((await platform.drive(store.put('foo', 'v'))).homes, ['n1', 'n2']);
    assert.ok(commands(platform).every((line) => line.startsWith(A) || line.includes('SELECT')));
  });

  it('closing the store waits for a pending call only until its timeout, and then opens no connection', async () => {
    const { platform, store } = await begin(([name]) => (name === 'TORC.PUT' ? APPLIED : 'SILENCE'));
    await platform.drive(store.put('foo', 'v'));
    const reading = failureOf(platform, store.get('foo'));
    await store.close();
    assert.equal((await reading).code, 'timed-out');
    const { dials } = platform;
    assert.equal((await failureOf(platform, store.get('foo'))).code, 'closed');
    assert.equal(platform.dials, dials);
  });

  it("modifying a batch's value arrays after the call does not change the values sent", async () => {
    const { platform, store } = await begin(() => APPLIED, { ids: false });
    const [first, second] = [Buffer.from('1'), Buffer.from('2')];
    const done = store.batch([
      { do: 'put', key: 'foo', value: first },
      { do: 'put', key: 'foo', value: second },
    ]);
    for (const value of [first, second]) value.fill('x');
    await platform.drive(done);
    assert.deepEqual(commands(platform), ['b:2 TORC.PUT foo 1 MET', 'b:2 TORC.PUT foo 2 MET']);
  });

  it('each key is sent to its leader, over one connection per node', async () => {
    const { platform, store } = await begin(() => ABSENT);
    await platform.drive(Promise.all([store.get('foo'), store.get('bar'), store.get('{foo}x')]));
    assert.deepEqual(commands(platform), ['a:1 TORC.GET bar MET', 'b:2 TORC.GET foo MET', 'b:2 TORC.GET {foo}x MET']);
    // One connection to the seed node, and one to another node.
    assert.equal(platform.dials, 2);
  });

  it('a replica that refuses connections is skipped, and the next call also uses a connected node', async () => {
    const { platform, store } = await begin(() => ABSENT);
    platform.down.add(B);
    assert.equal(await platform.drive(store.get('foo')), undefined);
    await platform.drive(store.get('foo'));
    assert.deepEqual(commands(platform), ['a:1 TORC.GET foo MET', 'a:1 TORC.GET foo MET']);
  });

  it('put sends its consistency level as an argument; delete sends TORC.LEVEL first if the level changed', async () => {
    const { platform, store } = await begin(
      ([name]) => (name === 'DEL' ? ':1\r\n' : name === 'TORC.LEVEL' ? '*0\r\n' : APPLIED),
      {
        ids: false,
      },
    );
    await platform.drive(store.put('bar', 'v', { level: 2 }));
    assert.equal(await platform.drive(store.delete('bar', { level: 'all' })), true);
    await platform.drive(store.delete('bar', { level: 'all' }));
    await platform.drive(store.delete('bar'));
    assert.deepEqual(commands(platform), [
      'a:1 TORC.PUT bar v LEVEL 2 MET',
      'a:1 TORC.LEVEL READ all WRITE all',
      'a:1 DEL bar',
      'a:1 DEL bar',
      'a:1 TORC.LEVEL READ default WRITE default',
      'a:1 DEL bar',
    ]);
  });

  it('SELECT is sent before any other command on a new connection', async () => {
    for (const bucket of [4, 'db4']) {
      const { platform, store } = await begin(([name]) => (name === 'SELECT' ? '+OK\r\n' : ABSENT), { bucket });
      await platform.drive(store.get('foo'));
      assert.deepEqual(commands(platform), ['b:2 SELECT 4', 'b:2 TORC.GET foo MET']);
      await assert.rejects(connectOnPlatform(platform, { nodes: [A], bucket: 'carts' }), { code: 'invalid' });
    }
  });

  it('a scan follows its cursor, and its prefix is taken literally', async () => {
    const pages: Record<string, string> = {
      '0': '*2\r\n$2\r\n17\r\n*2\r\n$3\r\na*1\r\n$2\r\nab\r\n',
      '17': '*2\r\n$1\r\n0\r\n*1\r\n$3\r\na*2\r\n',
    };
    const { platform, store } = await begin(([, cursor = '']) => pages[cursor] ?? '-ERR\r\n');
    const keys: string[] = [];
    const walk = async (): Promise<void> => {
      for await (const key of store.scan({ prefix: 'a*' })) keys.push(String(key));
    };
    await platform.drive(walk());
    assert.deepEqual(keys, ['a*1', 'a*2']);
    assert.deepEqual(commands(platform), [
      'a:1 TORC.SCAN 0 MATCH a\\** COUNT 1000',
      'a:1 TORC.SCAN 17 MATCH a\\** COUNT 1000',
    ]);
  });

  it('a scan continues with SCAN if TORC.SCAN would repeat keys, or the user may not run it', async () => {
    for (const refusal of ['-ERR invalid cursor\r\n', '-NOPERM no permissions\r\n']) {
      const { platform, store } = await begin(([name, cursor]) =>
        name === 'SCAN' ? `*2\r\n$1\r\n${cursor === '0' ? 7 : 0}\r\n*1\r\n$1\r\n${cursor}\r\n` : refusal,
      );
      const keys: string[] = [];
      const walk = async (): Promise<void> => {
        for await (const key of store.scan()) keys.push(String(key));
      };
      await platform.drive(walk());
      assert.deepEqual(keys, ['0', '7']);
      assert.deepEqual(
        commands(platform).map((line) => line.split(' ')[1]),
        ['TORC.SCAN', 'SCAN', 'SCAN'],
      );
    }
  });
});

describe('retries', () => {
  it('a read whose connection broke is retried on the next replica', async () => {
    const { platform, store } = await begin((_, address) => (address === B ? 'BREAK' : ABSENT));
    assert.equal(await platform.drive(store.get('foo')), undefined);
    assert.deepEqual(commands(platform), ['b:2 TORC.GET foo MET', 'c:3 TORC.GET foo MET']);
  });

  it('a blind write whose connection broke is not retried, and fails with UnknownOutcome and its id', async () => {
    const { platform, store } = await begin(() => 'BREAK');
    const error = await failureOf(platform, store.put('foo', 'v'));
    assert.ok(error instanceof UnknownOutcome);
    assert.equal(error.id, '01'.repeat(12));
    assert.deepEqual(commands(platform), [`b:2 TORC.PUT foo v ID ${error.id} MET`]);
  });

  it('a write with a causal context is retried with the same operation id if its connection breaks', async () => {
    const { platform, store } = await begin((_, address) => (address === B ? 'BREAK' : APPLIED));
    const applied = await platform.drive(store.put('foo', 'v', { context: Context.EMPTY, id: 'mine' }));
    assert.deepEqual(applied, { dot: 'n1:77', homes: ['n1', 'n2'], met: 'linearizable' });
    assert.deepEqual(commands(platform), [
      'b:2 TORC.PUT foo v CONTEXT 01 ID mine MET',
      'c:3 TORC.PUT foo v CONTEXT 01 ID mine MET',
    ]);
  });

  it('a write whose connection broke fails with UnknownOutcome even if its retry gets a definite error', async () => {
    const { platform, store } = await begin((_, address) => (address === B ? 'BREAK' : '-DISKFULL no room\r\n'));
    const error = await failureOf(platform, store.put('foo', 'v', { context: Context.EMPTY }));
    assert.ok(error instanceof UnknownOutcome, error.message);
  });

  it('a write rejected with UNAVAILABLE is retried on the next replica', async () => {
    const { platform, store } = await begin((_, address) => (address === B ? '-UNAVAILABLE too few\r\n' : APPLIED));
    assert.equal((await platform.drive(store.put('foo', 'v'))).dot, 'n1:77');
  });

  it('a write that was never sent is retried on the next replica', async () => {
    const { platform, store } = await begin(() => APPLIED);
    platform.down.add(B);
    assert.equal((await platform.drive(store.put('foo', 'v'))).dot, 'n1:77');
    assert.equal(commands(platform).length, 1);
  });

  it('the client stops retrying UNAVAILABLE replies once it has used up its budget of 100 retries', async () => {
    const { platform, store } = await begin(() => '-UNAVAILABLE too few\r\n');
    for (let n = 0; n < 100; n += 1) assert.equal((await failureOf(platform, store.get('foo'))).code, 'unavailable');
    // 100 first attempts, plus one retry for each of the 100 tokens in the retry budget.
    assert.equal(commands(platform).length, 200);
  });

  it('an UNKNOWN reply is reported as UnknownOutcome with the id from the reply', async () => {
    const { platform, store } = await begin(() => '-UNKNOWN id=0xff01 too few replicas\r\n');
    const error = await failureOf(platform, store.put('foo', 'v'));
    assert.ok(error instanceof UnknownOutcome);
    assert.equal(error.id, '0xff01');
  });
});

describe('timeouts, aborts and error replies', () => {
  it('an unanswered read fails with `timed-out`, and the next read succeeds', async () => {
    let isSilent = true;
    const { platform, store } = await begin(() => (isSilent ? 'SILENCE' : ABSENT), { timeoutMs: 300 });
    assert.equal((await failureOf(platform, store.get('foo'))).code, 'timed-out');
    assert.equal(platform.nowMs, 300);
    isSilent = false;
    assert.equal(await platform.drive(store.get('foo')), undefined);
  });

  it('an interrupted write fails with `unknown` if it was already sent, and with `aborted` if it was not', async () => {
    const { platform, store } = await begin(() => 'SILENCE');
    assert.equal((await failureOf(platform, store.put('foo', 'v', { timeoutMs: 200 }))).code, 'unknown');
    const ended = new AbortController();
    const aborted = store.put('foo', 'v', { signal: ended.signal });
    ended.abort();
    assert.equal((await failureOf(platform, aborted)).code, 'aborted');
    const late = new AbortController();
    const sent = store.put('foo', 'v', { signal: late.signal });
    for (let turn = 0; turn < 60; turn += 1) await Promise.resolve();
    late.abort();
    assert.equal((await failureOf(platform, sent)).code, 'unknown');
  });

  it('a reply of the wrong type fails a read with `protocol` and a write with `unknown`', async () => {
    const { platform, store } = await begin(() => ':5\r\n');
    assert.equal((await failureOf(platform, store.get('foo'))).code, 'protocol');
    assert.equal((await failureOf(platform, store.put('foo', 'v'))).code, 'unknown');
  });

  it('resolve() reports if a write was applied, or fails with `unsupported` if TORC.RESOLVE is unknown', async () => {
    const { platform, store } = await begin(([, key]) =>
      key === 'foo' ? "-ERR unknown command 'torc.resolve'\r\n" : '$7\r\napplied\r\n',
    );
    assert.equal((await failureOf(platform, store.resolve('foo', 'a1'))).code, 'unsupported');
    assert.equal(await platform.drive(store.resolve('bar', '0xff01')), 'applied');
    assert.equal(commands(platform)[1], 'a:1 TORC.RESOLVE bar 0xff01');
  });

  it('each kind of error reply maps to its TorcError code', async () => {
    let line = '';
    const { platform, store } = await begin(() => `-${line}\r\n`);
    const wanted = {
      'DISKFULL x': 'full',
      'OOM x': 'full',
      'SIBLINGS x': 'too-many-siblings',
      'LEVEL x': 'level-impossible',
      'DAMAGED x': 'damaged',
      'IOERR x': 'io',
      'TIMEOUT x': 'timed-out',
      'STOPPED x': 'unknown',
      'ERR key too long (at most 65536 bytes)': 'invalid',
      'ERR unknown command': 'unsupported',
    };
    for (const [text, code] of Object.entries(wanted)) {
      line = text;
      assert.equal((await failureOf(platform, store.put('foo', 'v'))).code, code, text);
    }
  });
});

describe('topology changes', () => {
  it('MOVED is followed to a node outside the slot table, up to 16 redirects', async () => {
    const { platform, store } = await begin(([, key], address) =>
      address === 'd:4' && key === 'foo' ? APPLIED : '-MOVED 12182 d:4\r\n',
    );
    await platform.drive(store.put('foo', 'v'));
    assert.deepEqual(
      commands(platform).map((line) => line.slice(0, 12)),
      ['b:2 TORC.PUT', 'd:4 TORC.PUT'],
    );
    platform.seen.length = 0;
    // The clock does not advance here, so only the limit on redirects can end the call.
    await assert.rejects(store.get('bar'), /MOVED/);
    assert.equal(commands(platform).length, 17);
  });

  it('a pending write is not cancelled when its node leaves the slot table', async () => {
    let table = TABLE;
    const platform = new FakePlatform(([name], address) =>
      name === 'CLUSTER' ? table : address === B && name === 'TORC.PUT' ? 'SILENCE' : ABSENT,
    );
    const store = await platform.drive(connectOnPlatform(platform, { nodes: [A] }));
    await platform.drive(store.get('foo'));
    table = slotsReply([[0, 16_383, [A, C]]]);
    // A refresh is due, so this call fetches the slot table again while the write is in flight.
    platform.nowMs += 6000;
    const sentMs = platform.nowMs;
    await failureOf(platform, store.put('foo', 'v'));
    assert.ok(platform.nowMs - sentMs >= 1000, 'it ended with its deadline, and not with its connection');
  });
});
