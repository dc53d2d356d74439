/**
 * Tests malformed input and misbehaving clients against one live node. Each test misbehaves on its own connections,
 * while a well-behaved bystander connection must be served normally. After each test, the node must have the same
 * connections as before, and the bystander's data must be unchanged.
 *
 * TORC_SEED=N repeats the generated input. A failure prints the seed.
 */
import assert from 'node:assert/strict';
import { after, afterEach, before, beforeEach, describe, test } from 'node:test';
import { SimRandom } from '@torc/sim/random';
import { exchangeRawBytes } from '@torc/testkit/clients/raw-exchange';
import { randomMutatedRespFrame } from '@torc/testkit/clients/garbage';
import { infoNumber } from '@torc/testkit/clients/info';
import { isTestingRedis, skipUnlessTorc } from '@torc/testkit/processes/launch';
import { encodeCommandAsResp, RawRespClient } from '@torc/testkit/clients/raw-client';
import { ErrorReply, ReplyReader } from '@torc/testkit/clients/reply-reader';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { SEED } from '@torc/testkit/seed';
import { until, pollNumberUntil } from '@torc/testkit/until';

const MiB = 1024 * 1024;

describe('misbehaving clients', () => {
  let torc: TorcProcess;
  /** The well-behaved client, which stays connected throughout. */
  let bystander: RawRespClient;

  /** The connections of the current test. They are closed after it, so that a failure does not affect the next test. */
  const opened: RawRespClient[] = [];
  let connectionsBefore = 0;
  /** False once the node has stopped serving the bystander, in which case later tests would only hang. */
  let served = true;

  async function open(): Promise<RawRespClient> {
    const client = await RawRespClient.connect(torc.port);
    opened.push(client);
    return client;
  }

  const openMany = (count: number): Promise<RawRespClient[]> =>
    Promise.all(Array.from({ length: count }, () => open()));
  const residentBytes = (): Promise<number> => infoNumber(bystander, 'used_memory_rss');
  const clients = (): Promise<number> => infoNumber(bystander, 'connected_clients');

  before(async () => {
    torc = await TorcProcess.start();
    bystander = await RawRespClient.connect(torc.port);
    assert.equal(await bystander.command('SET', 'canary', 'sings'), 'OK');
  });
  after(() => torc.remove());

  beforeEach(async () => {
    assert.ok(served, 'an earlier test left a node that does not serve');
    connectionsBefore = await clients();
  });

  afterEach(async () => {
    served = false;
    for (const { socket } of opened.splice(0)) socket.destroy();
    assert.equal(await bystander.command('PING'), 'PONG');
    assert.deepEqual(await bystander.command('GET', 'canary'), Buffer.from('sings'));
    await pollNumberUntil('connections are given back', 60_000, clients, (count) => count <= connectionsBefore);
    served = true;
  });

  test('a client that requests gigabytes and never reads uses bounded memory', { skip: skipUnlessTorc }, async () => {
    assert.equal(await bystander.command('SET', 'large', Buffer.alloc(MiB, 'v')), 'OK');
    const base = await residentBytes();
    const greedy = await openMany(4);
    const asked = Buffer.concat(Array.from({ length: 10_000 }, () => encodeCommandAsResp(['GET', 'large'])));
    for (const { socket } of greedy) {
      socket.pause();
      for (let n = 0; n < 50; n++) socket.write(asked);
    }
    let peakBytes = 0;
    let quiet = 0;
    let left = -1;
    const before = await infoNumber(bystander, 'total_commands_processed');
    await until('the server has taken what it keeps', 60_000, async () => {
      peakBytes = Math.max(peakBytes, await residentBytes());
      assert.ok(peakBytes - base < 192 * MiB, `resident memory grew by ${Math.round((peakBytes - base) / MiB)} MiB`);
      const now = greedy.reduce((sum, { socket }) => sum + (socket.destroyed ? 0 : socket.writableLength), 0);
      quiet = now === left ? quiet + 1 : 0;
      left = now;
      return quiet === 30;
    });
    // Most commands stay queued in the server or in socket buffers. Their replies, a thousand times as large, are never
    // built.
    const ran = (await infoNumber(bystander, 'total_commands_processed')) - before;
    assert.ok(ran < 10_000, `${ran} of 2,000,000 commands ran, though nobody reads`);
  });

  test('a client that reads late gets every reply, in order', { skip: skipUnlessTorc }, async () => {
    const values = [Buffer.alloc(MiB, 'a'), Buffer.alloc(MiB / 2, 'b')];
    for (const [n, value] of values.entries()) await bystander.command('SET', `late:${n}`, value);
    const late = await open();
    late.socket.pause();
    const replies = Array.from({ length: 80 }, (_, n) => late.command('GET', `late:${n % 2}`));
    const processed = (): Promise<number> => infoNumber(bystander, 'total_commands_processed');
    let before = -1;
    await until('the server waits for the reader', 60_000, async () => {
      const [last, now] = [before, await processed()];
      before = now;
      // The server has paused if the only command between two polls is the INFO itself.
      return now === last + 1;
    });
    late.socket.resume();
    for (const [n, reply] of (await Promise.all(replies)).entries()) {
      assert.ok(Buffer.isBuffer(reply) && reply.equals(values[n % 2] as Buffer), `reply ${n}`);
    }
  });

  test('repeatedly overwriting the same keys uses bounded memory', { skip: skipUnlessTorc }, async () => {
    const base = await residentBytes();
    const writer = await open();
    const value = Buffer.alloc(MiB / 4, 'o');
    // No timeout is set, because the time to write 300 MiB depends on the disk.
    const replies = Array.from({ length: 1200 }, (_, n) =>
      writer.sendMany(encodeCommandAsResp(['SET', `over:${n % 8}`, value]), 1),
    );
    assert.ok((await Promise.all(replies)).every(([reply]) => reply === 'OK'));
    const grown = (await residentBytes()) - base;
    assert.ok(grown < 240 * MiB, `2 MiB live, 300 MiB written: resident memory grew by ${Math.round(grown / MiB)} MiB`);
  });

  test('other clients keep getting replies during a very large write', async () => {
    const names = Array.from({ length: 150_000 }, (_, n) => `many:${n}`);
    const writer = await open();
    const others = await openMany(20);
    let done = false;
    // Send PINGs continuously, so that some arrive during the large write, some during its sync, and some afterwards.
    const chatter = others.map(async (other, n) => {
      while (!done) assert.equal(await other.command('PING'), 'PONG', `connection ${n}`);
    });
    const work = async (): Promise<void> => {
      for (let round = 0; round < 2; round++) {
        const sets = Buffer.concat(names.map((name) => encodeCommandAsResp(['SET', name, 'v'])));
        await writer.sendMany(sets, names.length);
        assert.equal(await writer.send(encodeCommandAsResp(['DEL', ...names])), names.length);
      }
    };
    await Promise.all([work().finally(() => (done = true)), ...chatter]);
  });

  test('declared lengths whose data never arrives allocate no memory', async () => {
    const base = await residentBytes();
    const heads = [
      '*3\r\n$3\r\nSET\r\n$8\r\ndeclared\r\n$1048576\r\nonly this',
      '*1000000\r\n$3\r\nDEL\r\n',
      '*3\r\n$3\r\nSET\r\n$65536\r\nk',
    ];
    const waiting = await openMany(300);
    await Promise.all(
      waiting.map(({ socket }, n) => new Promise((resolve) => socket.write(heads[n % heads.length] ?? '', resolve))),
    );
    await pollNumberUntil(
      'all are connected',
      60_000,
      clients,
      (count) => count === connectionsBefore + waiting.length,
    );
    const grown = (await residentBytes()) - base;
    assert.ok(grown < 64 * MiB, `resident memory grew by ${Math.round(grown / MiB)} MiB`);
    assert.equal(await bystander.command('EXISTS', 'declared'), 0);
  });

  const broken: readonly [name: string, bytes: string][] = [
    ['a count beyond 64 bits', '*99999999999999999999\r\n'],
    ['a count beyond 32 bits', '*4294967297\r\n'],
    ['a count of 2^31 - 1', '*2147483647\r\n'],
    ['a count of letters', '*abc\r\n'],
    ['no count', '*\r\n'],
    ['a count with trailing text', '*1a\r\n'],
    ['a count that is 70 kB long', `*${'1'.repeat(70_000)}`],
    ['a null argument', '*1\r\n$-1\r\n'],
    ['a negative length', '*2\r\n$3\r\nGET\r\n$-5\r\n'],
    ['a length beyond 64 bits', '*2\r\n$3\r\nGET\r\n$99999999999999999999\r\n'],
    ['a length of 2^63', '*2\r\n$3\r\nGET\r\n$9223372036854775808\r\n'],
    ['a length of 4 GiB', '*2\r\n$3\r\nGET\r\n$4294967296\r\n'],
    ['a length of letters', '*2\r\n$3\r\nGET\r\n$abc\r\n'],
    ['a number instead of an argument', '*1\r\n:5\r\n'],
    ['a status instead of an argument', '*1\r\n+PING\r\n'],
    ['nested arrays', '*1\r\n'.repeat(1000)],
    ['quotes that are never closed', 'SET a "b\r\n'],
  ];
  for (const [name, bytes] of broken) {
    test(`a frame with ${name} gets an error, and the connection is closed`, async () => {
      const before = encodeCommandAsResp(['SET', 'broken:before', name]);
      const behind = encodeCommandAsResp(['SET', 'broken:behind', name]);
      const { answer, ended } = await exchangeRawBytes(torc.port, Buffer.concat([before, Buffer.from(bytes), behind]));
      assert.match(answer, /^\+OK\r\n-ERR Protocol error: [^\r\n]+\r\n$/);
      assert.notEqual(ended, 'open');
      assert.deepEqual(await bystander.command('GET', 'broken:before'), Buffer.from(name));
      assert.equal(await bystander.command('EXISTS', 'broken:behind'), 0);
    });
  }

  test('an inline command without a line ending is rejected at the size limit', async () => {
    const { answer, ended } = await exchangeRawBytes(torc.port, `SET inline ${'x'.repeat(70_000)}`);
    assert.match(answer, /^-ERR Protocol error: [^\r\n]+\r\n$/);
    assert.notEqual(ended, 'open');
  });

  test('keys and values beyond the limits are refused, and nothing is written', { skip: skipUnlessTorc }, async () => {
    assert.equal(await bystander.command('SET', 'limit', 'old'), 'OK');
    assert.equal(await bystander.command('SET', 'limit:whole', Buffer.alloc(MiB, 'v')), 'OK');
    const tooLong: readonly Buffer[][] = [
      [Buffer.from('limit'), Buffer.alloc(16 * MiB + 1, 'v')],
      [Buffer.from('limit'), Buffer.alloc(17 * MiB, 'v')],
      [Buffer.alloc(64 * 1024 + 1, 'k'), Buffer.from('v')],
    ];
    for (const [key, value] of tooLong as [Buffer, Buffer][]) {
      const client = await open();
      const reply = await client.command('SET', key, value);
      assert.ok(reply instanceof ErrorReply, 'it was accepted');
      assert.match(reply.message, /limit|too long|too large|at most|bytes/i);
    }
    assert.deepEqual(await bystander.command('GET', 'limit'), Buffer.from('old'));
  });

  test('SET with a huge expiry stores it up to 2^53 ms, and fails without writing the key only beyond 64 bits', async () => {
    for (const option of ['EX', 'PX', 'EXAT', 'PXAT']) {
      for (const amount of [2 ** 31, 3_000_000_000, 2 ** 41, 2 ** 53 - 1, 2 ** 53 + 2, 2 ** 62, 2 ** 63, 2 ** 70]) {
        await bystander.command('DEL', 'long');
        const asked = BigInt(amount).toString();
        const reply = await bystander.command('SET', 'long', 'v', option, asked);
        const atMs = option.startsWith('EX') ? amount * 1000 : amount;
        assert.equal(reply instanceof ErrorReply, atMs >= 2 ** 63, `${option} ${asked}`);
        if (reply instanceof ErrorReply) {
          assert.match(reply.message, /invalid expire time|not an integer or out of range/, `${option} ${asked}`);
          assert.equal(await bystander.command('EXISTS', 'long'), 0);
          continue;
        }
        assert.equal(reply, 'OK');
        const wantedMs = Math.min(option.endsWith('AT') ? atMs - Date.now() : atMs, 2 ** 53 - Date.now());
        const leftMs = Number(await bystander.command('PTTL', 'long'));
        const tolerance = 5000 + Math.abs(wantedMs) * 1e-12;
        const isRight = wantedMs <= 0 ? leftMs === -2 : Math.abs(leftMs - wantedMs) < tolerance;
        assert.ok(isRight, `SET ... ${option} ${asked}: PTTL ${leftMs}, wanted ${wantedMs}`);
      }
    }
    assert.equal(await bystander.command('SET', 'month', 'v', 'PX', '2592000000'), 'OK');
    assert.deepEqual(await bystander.command('GET', 'month'), Buffer.from('v'));
  });

  test('10,000 mutated frames get complete replies or a disconnect, and do not affect other clients', async () => {
    const random = new SimRandom(SEED).fork('garbage');
    const frames = 10_000;
    let sent = 0;
    const talk = async (): Promise<void> => {
      while (sent < frames) {
        const count = Math.min(frames - sent, 1 + random.below(8));
        sent += count;
        const bytes = Buffer.concat(Array.from({ length: count }, () => randomMutatedRespFrame(random)));
        const { answer, ended } = await exchangeRawBytes(torc.port, bytes, { halfClose: true });
        const where = `TORC_SEED=${SEED}, sent ${JSON.stringify(bytes.toString('latin1'))}`;
        assert.notEqual(ended, 'open', `${where}: not closed`);
        assertWholeReplies(answer, where);
      }
    };
    await Promise.all(Array.from({ length: 24 }, () => talk()));
  });

  test('a pipeline is answered completely after its sender has half-closed', async () => {
    const count = 500;
    const bytes = Buffer.concat(
      Array.from({ length: count }, (_, n) => encodeCommandAsResp(['SET', `half:${n}`, `v${n}`])),
    );
    const { answer, ended } = await exchangeRawBytes(torc.port, bytes, { halfClose: true });
    assert.equal(answer, '+OK\r\n'.repeat(count));
    assert.equal(ended, 'closed');
    assert.deepEqual(await bystander.command('GET', `half:${count - 1}`), Buffer.from(`v${count - 1}`));
  });

  test('a half-closed connection is closed, whether it is idle or has sent half a command', async () => {
    for (const bytes of ['', '*2\r\n$3\r\nGET\r\n$100\r\nhalf', 'PIN']) {
      assert.deepEqual(await exchangeRawBytes(torc.port, bytes, { halfClose: true }), { answer: '', ended: 'closed' });
    }
  });

  test('connections that are reset in the middle of a pipeline are cleaned up', async () => {
    const commands = Buffer.concat(
      Array.from({ length: 2000 }, (_, n) => encodeCommandAsResp(['SET', `reset:${n % 50}`, 'r'.repeat(500)])),
    );
    await Promise.all(
      Array.from({ length: 40 }, async () => {
        const client = await open();
        client.request(commands, () => client.socket.resetAndDestroy());
        // The remaining replies go to a reset connection or are never sent, so ignore their failure.
        client.sendMany('', 1999).catch(() => undefined);
        await client.closed;
      }),
    );
    assert.equal(await bystander.command('SET', 'reset:after', 'v'), 'OK');
  });

  test('thousands of connections are opened, served and closed', async () => {
    for (let wave = 0; wave < 5; wave++) {
      const many = await openMany(500);
      const replies = await Promise.all(many.map((client) => client.command('PING')));
      assert.ok(replies.every((reply) => reply === 'PONG'));
      for (const [n, { socket }] of many.entries()) {
        if (n % 2 === 0) socket.destroy();
        else socket.resetAndDestroy();
      }
    }
  });
});

function assertWholeReplies(answer: string, where: string): void {
  const reader = new ReplyReader();
  reader.push(Buffer.from(answer, 'latin1'));
  try {
    while (reader.next() !== undefined);
  } catch (error) {
    assert.fail(`${where}: ${String(error)} in ${JSON.stringify(answer)}`);
  }
  // Redis drops unsent replies when a client half-closes the connection.
  if (isTestingRedis) return;
  assert.equal(reader.unreadBytes, 0, `${where}: half a reply at the end of ${JSON.stringify(answer)}`);
}
