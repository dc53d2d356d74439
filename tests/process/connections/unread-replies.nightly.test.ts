/**
 * Tests twenty clients that each request 200 MiB of replies and do not read them. The node grows by at most 128 MiB,
 * and keeps serving another client. The tests run on a standalone node, and on a ring member that fetches the values
 * from its peers. On the ring, `MGET` has a looser bound.
 *
 * These tests do not check the other client's latency, only that the node does not hang.
 */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { fetchInfoFields } from '@torc/testkit/clients/info';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { encodeCommandAsResp, RawRespClient } from '@torc/testkit/clients/raw-client';
import { ResidentMemoryMeter } from '@torc/testkit/processes/resident-memory-meter';
import { ErrorReply, replyToText, type Reply } from '@torc/testkit/clients/reply-reader';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';

const MIB = 1024 * 1024;
const GREEDY = 20;
const MAX_GROWN_BYTES = 128 * MIB;
/**
 * The looser memory bound for multi-key commands on a ring, which do not meet `MAX_GROWN_BYTES` yet. Values are counted
 * only when they arrive, and the values in flight for twenty such commands all arrive at once. The clients request
 * 4,000 MiB in total.
 */
const MAX_GROWN_THERE_BYTES = 512 * MIB;
/** The timeout for a reply. On a busy machine, a ring can take seconds to answer. */
const SERVED_MS = 120_000;

const names = Array.from({ length: 200 }, (_, n) => `large:${n % 8}`);

interface Asking {
  readonly how: string;
  readonly commands: readonly (readonly string[])[];
}

const askings: readonly Asking[] = [
  { how: 'one at a time', commands: names.map((name) => ['GET', name]) },
  { how: 'in one command', commands: [['MGET', ...names]] },
  {
    how: 'in commands with maximum-size replies',
    commands: Array.from({ length: 8 }, (_, n) => ['MGET', ...names.slice(n * 25, n * 25 + 25)]),
  },
];

for (const where of ['a standalone node', 'a member of a ring'] as const) {
  describe(`clients that do not read their replies, on ${where}`, { skip: skipUnlessTorc }, () => {
    let ring: TorcRing | undefined;
    let torc: TorcProcess;
    let other: RawRespClient;

    before(async () => {
      if (where === 'a member of a ring') ring = await TorcRing.start({ layout: 'sharded' });
      torc = ring?.node(1) ?? (await TorcProcess.start());
      other = await RawRespClient.connect(torc.port);
      for (const name of names.slice(0, 8)) {
        assert.equal(await served(other, 'SET', name, Buffer.alloc(MIB, name)), 'OK');
        assert.ok(Buffer.isBuffer(await inTime(other, 'GET', name)));
      }
    });
    after(async () => {
      other.socket.destroy();
      await (ring === undefined ? torc.remove() : ring[Symbol.asyncDispose]());
    });

    for (const { how, commands } of askings) {
      test(`memory stays bounded when the values are requested ${how}`, async () => {
        const resident = new ResidentMemoryMeter(torc.pid);
        const greedy = await Promise.all(Array.from({ length: GREEDY }, () => RawRespClient.connect(torc.port)));
        for (const { socket } of greedy) {
          socket.pause();
          socket.write(Buffer.concat(commands.map((command) => encodeCommandAsResp(command))));
        }
        await restOf(other);
        const grown = Math.round(resident.peakGrownBytes / MIB);
        const maxBytes = ring !== undefined && commands[0]?.[0] === 'MGET' ? MAX_GROWN_THERE_BYTES : MAX_GROWN_BYTES;
        assert.ok(resident.peakGrownBytes <= maxBytes, `resident memory grew by ${grown} MiB`);
        for (const { socket } of greedy) socket.destroy();
        assert.deepEqual(await inTime(other, 'GET', 'large:3'), Buffer.alloc(MIB, 'large:3'));
      });
    }

    test('a reply over the size limit becomes an error, and the connection stays usable', async () => {
      using client = await RawRespClient.connect(torc.port);
      const reply = await inTime(client, 'MGET', ...names);
      assert.ok(reply instanceof ErrorReply);
      assert.match(reply.message, /^ERR the reply exceeds the limit of \d+ bytes: request less data per command/);
      const values = await inTime(client, 'MGET', ...names.slice(0, 8));
      assert.ok(Array.isArray(values) && values.every((value) => Buffer.isBuffer(value) && value.length === MIB));
    });
  });
}

test('clients with unread replies are evicted to free memory, and NO-EVICT clients are evicted last', {
  skip: skipUnlessTorc,
}, async () => {
  await using torc = await TorcProcess.start();
  using other = await RawRespClient.connect(torc.port);
  await served(other, 'SET', 'large', Buffer.alloc(MIB, 'v'));
  const asked = encodeCommandAsResp(['MGET', ...Array.from({ length: 15 }, () => 'large')]);
  const still = await Promise.all(Array.from({ length: 5 }, () => RawRespClient.connect(torc.port)));
  assert.equal(await served(still[0] as RawRespClient, 'CLIENT', 'NO-EVICT', 'ON'), 'OK');
  for (const { socket } of still) {
    socket.pause();
    socket.write(asked);
    await restOf(other);
  }
  const values = (await other.sendMany(asked, 1))[0];
  assert.ok(Array.isArray(values) && values.length === 15);
  const info = await until('the unread replies are within their limit', SERVED_MS, async () => {
    const fields = await fetchInfoFields(other);
    return Number(fields.get('torc_unsent_reply_bytes')) < 48 * MIB ? fields : undefined;
  });
  assert.ok(Number(info.get('torc_unsent_reply_cut')) >= 1, `cut: ${info.get('torc_unsent_reply_cut')}`);
  assert.equal(info.get('evicted_clients'), info.get('torc_unsent_reply_cut'));
  const lines = replyToText(await served(other, 'CLIENT', 'LIST')).split('\n');
  const holding = lines.filter((line) => Number(/ omem=(\d+)/.exec(line)?.[1] ?? 0) > MIB);
  assert.ok(holding.length > 0 && holding.length < still.length, lines.join('\n'));
  assert.ok(
    holding.some((line) => / flags=\S*e/.test(line)),
    'the one with NO-EVICT is still there',
  );
  for (const { socket } of still) socket.destroy();
});

/** Sends one command, with a timeout so long that only a hung node exceeds it. */
async function served(client: RawRespClient, ...args: readonly (string | Uint8Array)[]): Promise<Reply> {
  const late = new AbortController();
  const reply = client.sendMany(encodeCommandAsResp(args), 1).finally(() => late.abort());
  const patience = sleep(SERVED_MS, undefined, { signal: late.signal }).then(
    () => assert.fail(`no answer to ${String(args[0])} within ${SERVED_MS} ms`),
    () => reply,
  );
  return (await Promise.race([reply, patience]))[0] as Reply;
}

/** Sends small commands on `other` until the node has stopped running commands for the clients that do not read. */
async function restOf(other: RawRespClient): Promise<void> {
  let last = -1;
  let quiet = 0;
  await until('the node has stopped working for who does not read', SERVED_MS, async () => {
    for (let n = 0; n < 5; n += 1) {
      const reply = await served(other, 'GET', `small:${n}`);
      assert.ok(reply === null || isLate(reply), replyToText(reply));
    }
    const info = replyToText(await served(other, 'INFO', 'stats'));
    const now = Number(/^total_commands_processed:(\d+)/m.exec(info)?.[1]);
    // This loop accounts for six commands: five GETs and the INFO.
    quiet = now === last + 6 ? quiet + 1 : 0;
    last = now;
    return quiet >= 10;
  });
}

/** Whether the reply is a TIMEOUT or UNAVAILABLE error. On a busy machine, a ring may fail to fetch a value in time. */
function isLate(reply: Reply): boolean {
  return reply instanceof ErrorReply && /^(TIMEOUT|UNAVAILABLE) /.test(reply.message);
}

/** Repeats a command until the reply is neither TIMEOUT nor UNAVAILABLE, and returns that reply. */
async function inTime(client: RawRespClient, ...args: readonly string[]): Promise<Reply> {
  return until(`an answer to ${args[0]}`, SERVED_MS, async () => {
    const reply = await served(client, ...args);
    return isLate(reply) ? undefined : reply;
  });
}
