/**
 * The scenario of `concurrent-clients.*.test.ts`: many clients send commands with a large effect at once. No request
 * may fail, no leader may change, and resident memory must stay within the manual's bound.
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { encodeCommandAsResp, RawRespClient } from '@torc/testkit/clients/raw-client';
import { ErrorReply, replyToText } from '@torc/testkit/clients/reply-reader';
import { ResidentMemoryMeter } from '@torc/testkit/processes/resident-memory-meter';
import type { TorcProcess } from '@torc/testkit/processes/torc-process';
import { fetchTorcProcessStatus } from '@torc/testkit/processes/torc-ring';
import type { TurnMeter } from './turn-meter.ts';

const MIB = 1024 * 1024;

/** The most that a node needs beyond `--memory` (`docs/operating/install.md#memory`). */
export const OVERHEAD_MIB = 400;

const MAX_TURN_CPU_MS = 100;

type Command = readonly (string | Uint8Array)[];

export interface Load {
  /** Stores the data, through one client. */
  readonly setUp?: (clientCount: number) => Command[];
  /** The pipeline of one client. */
  readonly commands: (client: number) => Command[];
  /** If present, the replies are only counted, and must have this size in total. */
  readonly replyBytes?: number;
}

const LARGEST = randomBytes(16 * MIB);
const TEN_MB = LARGEST.subarray(0, 10_000_000);
const TEN_MB_REPLY_BYTES = '$10000000\r\n\r\n'.length + TEN_MB.length;

const SET_BITS = "for i = 1, 100 do redis.call('SETBIT', KEYS[1], (i * 99991 + ARGV[1]) % 10000000, 1) end";
const MANY_CALLS = "for i = 1, 100000 do redis.call('INCR', KEYS[1]) end";

function times<T>(count: number, one: (n: number) => T): T[] {
  return Array.from({ length: count }, (_, n) => one(n));
}

export const SMALL_REQUEST_LOADS: Record<string, Load> = {
  'read one value of 10 MB': {
    setUp: () => [['SET', 'page', TEN_MB]],
    commands: () => [['GET', 'page']],
    replyBytes: TEN_MB_REPLY_BYTES,
  },
  'pipeline 40 changes of the expiry of 16 MiB': {
    setUp: () => times(4, (n) => ['SET', `cached:${n}`, LARGEST]),
    commands: (n) => times(40, (step) => ['EXPIRE', `cached:${n % 4}`, `${1000 + step}`]),
  },
  'set bits in a bitmap of 12 MB': {
    setUp: () => [['SET', 'active', LARGEST.subarray(0, 12_000_000)]],
    commands: (n) => times(10, (step) => ['SETBIT', 'active', `${n * 1_400_000 + step}`, '1']),
  },
  'set 100 bits in 1.25 MB with a script': {
    setUp: () => [['SET', 'filter', LARGEST.subarray(0, 1_250_000)]],
    commands: (n) => [['EVAL', SET_BITS, '1', 'filter', `${n}`]],
  },
  'extend 15 strings to 16 MiB in a transaction': {
    commands: (n) => [['MULTI'], ...times(15, (k) => ['SETRANGE', `{${n}}:${k}`, '16777215', 'x']), ['EXEC']],
  },
};

export const BULK_LOADS: Record<string, Load> = {
  'flush 200,000 keys': {
    setUp: () => times(200, (part) => ['MSET', ...times(1000, (n) => [`key:${part}:${n}`, 'value']).flat()]),
    commands: (n) => [n % 8 === 0 ? ['FLUSHDB', 'ASYNC'] : ['GET', `key:0:${n}`]],
  },
  'run a script with 100,000 calls': { commands: (n) => [['EVAL', MANY_CALLS, '1', `counter:${n}`]] },
  'read a value of 10 MB each, from disk': {
    setUp: (count) => times(count, (n) => ['SET', `page:${n}`, TEN_MB]),
    commands: (n) => [['GET', `page:${n}`]],
    replyBytes: TEN_MB_REPLY_BYTES,
  },
  'write a value of 16 MiB each': { commands: (n) => [['SET', `written:${n}`, LARGEST]] },
};

const ELEMENTS = times(1024, () => LARGEST.subarray(0, 1024));
const LIST_MIB = 30;

/** Each reply is built in a long run. A leader cannot forward one of this size. */
export const LONG_REPLY_LOAD: Load = {
  setUp: () => times(LIST_MIB, () => ['RPUSH', 'list', ...ELEMENTS]),
  commands: () => [['LRANGE', 'list', '0', '-1']],
  replyBytes: `*${LIST_MIB * 1024}\r\n`.length + LIST_MIB * (MIB + 1024 * '$1024\r\n\r\n'.length),
};

export interface Servers {
  readonly nodes: readonly TorcProcess[];
  readonly memoryMib: number;
  /** If present, no turn may take more than `MAX_TURN_CPU_MS`, even while the data is being stored. */
  readonly turns?: TurnMeter;
}

/** The clients use the nodes in turn. Returns a summary of the measurements. */
export async function runLoad({ nodes, memoryMib, turns }: Servers, load: Load, clientCount = 64): Promise<string> {
  const portOf = (n: number): number => (nodes[n % nodes.length] as TorcProcess).port;
  const leadership = await leadershipOf(nodes);
  const takeTurnsMs = (): number[] => (turns === undefined ? [] : nodes.map(({ pid }) => turns.takeLongestMs(pid)));
  takeTurnsMs();
  for (const command of load.setUp?.(clientCount) ?? []) await send(portOf(0), [command]);
  const meters = nodes.map(({ pid }) => new ResidentMemoryMeter(pid));
  const done = new AbortController();
  const bystanders = Promise.all(nodes.map(({ port }) => writeUntil(port, done.signal)));
  const beganMs = performance.now();
  const clients = times(clientCount, (n) =>
    load.replyBytes === undefined
      ? send(portOf(n), load.commands(n))
      : count(portOf(n), load.commands(n), load.replyBytes),
  );
  const [, waitsMs] = await Promise.all([Promise.all(clients).finally(() => done.abort()), bystanders]);
  const tookMs = performance.now() - beganMs;

  for (const { output } of nodes) assert.doesNotMatch(output, /"event":"client-cut"/);
  assert.deepEqual(await leadershipOf(nodes), leadership, 'there was an election, or a command without a leader');
  const peaksMib = meters.map(({ peakBytes }) => Math.ceil(peakBytes / MIB));
  assert.ok(Math.max(...peaksMib) <= memoryMib + OVERHEAD_MIB, `resident memory reached ${peaksMib.join(', ')} MiB`);
  const turnsMs = takeTurnsMs();
  const summary = [
    `${tookMs.toFixed(0)} ms`,
    `small writes waited up to ${Math.max(...waitsMs).toFixed(0)} ms`,
    `${peaksMib.join(', ')} MiB resident`,
    ...(turns === undefined ? [] : [`turns of up to ${turnsMs.join(', ')} ms of CPU time`]),
  ].join('; ');
  assert.ok(Math.max(0, ...turnsMs) <= MAX_TURN_CPU_MS, `a turn was too long: ${summary}`);
  return summary;
}

/** Writes large arguments separately, so that the clients share one copy of them. */
async function send(port: number, commands: readonly Command[]): Promise<void> {
  using client = await RawRespClient.connect(port);
  const replies = client.sendMany('', commands.length);
  for (const command of commands) {
    client.socket.write(`*${command.length}\r\n`);
    for (const arg of command) for (const part of [`$${arg.length}\r\n`, arg, '\r\n']) client.socket.write(part);
  }
  for (const reply of (await replies).flat()) assert.ok(!(reply instanceof ErrorReply), replyToText(reply));
}

async function count(port: number, commands: readonly Command[], replyBytes: number): Promise<void> {
  const socket = connect(port, '127.0.0.1');
  let leftBytes = replyBytes;
  socket.on('data', (chunk: Buffer) => {
    if (leftBytes === replyBytes && chunk[0] === 0x2d) socket.destroy(new Error(chunk.toString()));
    leftBytes -= chunk.length;
    if (leftBytes <= 0) socket.destroy();
  });
  socket.write(Buffer.concat(commands.map(encodeCommandAsResp)));
  await once(socket, 'close');
  assert.equal(leftBytes, 0, 'the client was disconnected');
}

/** Writes a small value until the signal is aborted, and returns the longest wait in ms. */
async function writeUntil(port: number, signal: AbortSignal): Promise<number> {
  using client = await RawRespClient.connect(port);
  let longestMs = 0;
  while (!signal.aborted) {
    const beganMs = performance.now();
    assert.equal(await client.command('SET', `small:${port}`, 'x'), 'OK');
    longestMs = Math.max(longestMs, performance.now() - beganMs);
    await delay(20);
  }
  return longestMs;
}

export async function leadershipOf(nodes: readonly TorcProcess[]): Promise<unknown[]> {
  const statuses = await Promise.all(nodes.map(fetchTorcProcessStatus));
  return statuses.map(({ ring }) => {
    const { terms, elections, sloppyCommands } = ring?.leaders ?? {};
    return { terms, elections, sloppyCommands };
  });
}
