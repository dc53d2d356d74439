/** Tests HOTKEYS and TORC.HOT on a standalone node, and on a ring member that forwards commands. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { ringPositionOf, slotOf } from '@torc/base/position';
import type { HotSpotReport } from '@torc/commands/admin/heat/hot-spot-report';
import { InProcessRing } from '../../support/in-process-ring.ts';
import { encodeCommandAsResp, RawRespClient } from '@torc/testkit/clients/raw-client';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { until } from '@torc/testkit/until';
import { connectAndLogIn, sendCommandLine } from '@torc/testkit/clients/acl-client';

type Fields = Readonly<Record<string, unknown>>;

function plain(reply: unknown): unknown {
  if (Array.isArray(reply)) return reply.map(plain);
  return Buffer.isBuffer(reply) ? reply.toString('latin1') : reply;
}

async function report(client: RawRespClient): Promise<Fields> {
  const [flat = []] = plain(await client.command('HOTKEYS', 'GET')) as unknown[][];
  return Object.fromEntries(flat.flatMap((name, at) => (at % 2 === 0 ? [[String(name), flat[at + 1]]] : [])));
}

/** Runs the commands between HOTKEYS START and STOP, and returns the report. */
async function tracked(client: RawRespClient, options: string, lines: readonly string[]): Promise<Fields> {
  assert.match(await sendCommandLine(client, `HOTKEYS START ${options}`), /OK/);
  await send(client, lines);
  assert.match(await sendCommandLine(client, 'HOTKEYS STOP'), /OK/);
  return report(client);
}

async function send(client: RawRespClient, lines: readonly string[]): Promise<void> {
  await client.sendMany(Buffer.concat(lines.map((line) => encodeCommandAsResp(line.split(' ')))), lines.length);
}

function times(count: number, lineOf: (n: number) => string): string[] {
  return Array.from({ length: count }, (_, n) => lineOf(n));
}

async function heat(client: RawRespClient): Promise<HotSpotReport> {
  return JSON.parse(String(plain(await client.command('TORC.HOT')))) as HotSpotReport;
}

function keysOf({ keys }: HotSpotReport): string[] {
  return keys.map(({ hex }) => Buffer.from(hex, 'hex').toString());
}

/** The combined size of a `GET k` request with a one-letter key, and its null reply. */
const MISS_BYTES = 25;

describe('HOTKEYS on a standalone node', () => {
  let torc: TorcProcess;
  let client: RawRespClient;
  before(async () => {
    torc = await TorcProcess.start('--log-level', 'debug');
    client = await RawRespClient.connect(torc.port);
  });
  after(async () => {
    client[Symbol.dispose]();
    await torc.remove();
  });

  test('reports the documented fields, and the bytes of each key exactly', async () => {
    assert.equal(await client.command('HOTKEYS', 'GET'), null);
    const lines = [...times(300, () => 'GET a'), ...times(20, () => 'GET b'), 'GET c', 'PING'];
    const fields = await tracked(client, 'metrics 2 net cpu count 2', lines);
    assert.deepEqual(Object.keys(fields), [
      'tracking-active',
      'sample-ratio',
      'selected-slots',
      'all-commands-all-slots-us',
      'net-bytes-all-commands-all-slots',
      'collection-start-time-unix-ms',
      'collection-duration-ms',
      'total-cpu-time-user-ms',
      'total-cpu-time-sys-ms',
      'total-net-bytes',
      'by-cpu-time-us',
      'by-net-bytes',
    ]);
    assert.deepEqual(fields['by-net-bytes'], ['a', 300 * MISS_BYTES, 'b', 20 * MISS_BYTES]);
    assert.equal((fields['by-cpu-time-us'] as unknown[]).length, 4);
    await sendCommandLine(client, 'GET c');
    assert.deepEqual(await report(client), fields, 'nothing counts after the stop');
  });

  test("divides a command's cost among its keys, and counts the commands of a transaction", async () => {
    const fields = await tracked(client, 'METRICS 1 NET', ['MGET x y', 'MULTI', 'GET z', 'EXEC']);
    assert.deepEqual(fields['by-net-bytes'], ['z', MISS_BYTES, 'x', 21, 'y', 21]);
  });

  test('SAMPLE 10 tracks about a tenth of the commands, and tracking stops after DURATION', async () => {
    const lines = times(4000, () => 'GET a');
    const [, bytes] = (await tracked(client, 'METRICS 1 NET SAMPLE 10', lines))['by-net-bytes'] as [string, number];
    assert.ok(Math.abs(bytes / MISS_BYTES - 400) < 100, String(bytes));
    await sendCommandLine(client, 'HOTKEYS START METRICS 1 CPU DURATION 1');
    await until('it stops', 60_000, async () => (await report(client))['tracking-active'] === 0);
  });

  test('rejects malformed options, and subcommands in the wrong state', async () => {
    const wrong = ['COUNT 3', 'METRICS 0', 'METRICS 2 CPU', 'METRICS 2 CPU CPU', 'METRICS 1 CPU NET', 'METRICS 1 DISK'];
    const options = ['COUNT 0', 'COUNT 65', 'COUNT', 'SAMPLE 0', 'DURATION -1', 'DURATION x', 'SLOTS 1 5', 'X 1'];
    for (const words of [...wrong, ...options.map((option) => `METRICS 1 CPU ${option}`)]) {
      assert.match(await sendCommandLine(client, `HOTKEYS START ${words}`), /ERR /, words);
    }
    assert.match(await sendCommandLine(client, 'HOTKEYS STOP'), /not being tracked/);
    await sendCommandLine(client, 'HOTKEYS START METRICS 1 CPU');
    for (const line of ['START METRICS 1 NET', 'RESET'])
      assert.match(await sendCommandLine(client, `HOTKEYS ${line}`), /STOP first/);
    await send(client, ['HOTKEYS STOP', 'HOTKEYS RESET']);
    assert.equal(await client.command('HOTKEYS', 'GET'), null);
  });

  test('shows a user only the keys that the user may read, and logs none', async () => {
    await sendCommandLine(client, 'ACL SETUSER ops on >pw ~app:* %W~secret:* +@admin');
    await sendCommandLine(client, 'ACL SETUSER app on >pw ~* +@all -@admin');
    const long = `app:${'x'.repeat(2000)}`;
    const lines = times(3000, (n) => `GET ${['secret:1', 'secret:1', 'app:1', long][n % 4]}`);
    await tracked(client, 'METRICS 1 NET COUNT 1', lines);
    using ops = await connectAndLogIn(torc.port, 'ops pw');
    using app = await connectAndLogIn(torc.port, 'app pw');
    const topOf = async (user: RawRespClient): Promise<unknown> =>
      ((await report(user))['by-net-bytes'] as unknown[])[0];
    assert.deepEqual([await topOf(client), await topOf(ops)], ['secret:1', 'app:1']);
    await send(client, lines);
    assert.ok(keysOf(await heat(client)).includes('secret:1'));
    assert.deepEqual(keysOf(await heat(ops)), ['app:1']);
    for (const line of ['HOTKEYS GET', 'TORC.HOT']) assert.match(await sendCommandLine(app, line), /NOPERM/);
    assert.doesNotMatch(torc.output, /secret:1|app:1/);
  });
});

describe('hot keys on a ring member', () => {
  let ring: InProcessRing;
  before(async () => {
    ring = await InProcessRing.start({ layout: 'sharded' });
  });
  after(() => ring[Symbol.asyncDispose]());

  test('HOTKEYS SLOTS counts both local and forwarded commands, and only for keys in those slots', async () => {
    using client = await RawRespClient.connect(ring.port);
    const letters = Array.from('abcdefghijkl');
    const slots = letters.slice(1).map((key) => slotOf(ringPositionOf(Buffer.from(key), 0, 1)));
    const lines = letters.map((key) => `GET ${key}`);
    const fields = await tracked(client, `METRICS 1 NET SLOTS 13 ${slots.join(' ')} 1 0 COUNT 64`, lines);
    assert.deepEqual(
      fields['by-net-bytes'],
      letters.slice(1).flatMap((key) => [key, MISS_BYTES]),
    );
    assert.equal(fields['net-bytes-all-commands-selected-slots'], 11 * MISS_BYTES);
    assert.deepEqual((fields['selected-slots'] as unknown[]).slice(0, 2), [[0, 1], [Math.min(...slots)]]);
    for (const words of ['2 5', '2 5 5', '1 16384', '0', '1 5 SLOTS 1 6']) {
      assert.match(await sendCommandLine(client, `HOTKEYS START METRICS 1 CPU SLOTS ${words}`), /ERR /, words);
    }
  });

  test('sampling finds a hot key, and counts its reads at level ONE apart from leader reads', async () => {
    using client = await RawRespClient.connect(ring.nodes[1]?.port ?? 0);
    await sendCommandLine(client, 'TORC.LEVEL READ one WRITE quorum');
    await send(
      client,
      times(20_000, (n) => (n % 4 === 0 ? 'GET hot' : `SET cold:${n} x`)),
    );
    const told = await heat(client);
    const [hottest] = told.partitions;
    assert.deepEqual([keysOf(told)[0], told.keys[0]?.partition, hottest?.reads], ['hot', hottest?.partition, 0]);
    const share = (hottest?.copyReads ?? 0) / told.commands;
    assert.ok(share > 0.15 && share < 0.35, String(share));
  });
});
