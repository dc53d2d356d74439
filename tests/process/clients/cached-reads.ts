/**
 * Scenarios for programs that read through a client-side cache. Their caches have no expiry within a test, so a value
 * changes only if Torc has invalidated it.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { fetchTorcProcessStatus, TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';

const KEY_COUNT = 60;
const DATABASES = [0, 1];
const LIMIT_MS = 60_000;
/** The promised two seconds, and a margin for a busy machine. The simulator checks the exact bound. */
const MAX_STALE_MS = 5000;

/** It is given a port, and answers each line of keys with a line of their values. A failed read gives `error`. */
export interface CachingProgram {
  readonly name: string;
  readonly cwd: string;
  readonly command: readonly string[];
  /** The database that `command` selects. Default: 0. */
  readonly db?: 0 | 1;
}

export async function checkStandaloneNode(programs: readonly CachingProgram[]): Promise<void> {
  await using torc = await TorcProcess.start();
  await writeAll(torc.port, 'first');
  using readers = new Readers(programs, torc.port);
  await readers.untilCached('first', [torc]);
  await writeAll(torc.port, 'second');
  await readers.untilAllRead('second');
}

/** Kills the leader of the unsharded database, which also leads a third of the sharded one. */
export async function checkLeaderKill(programs: readonly CachingProgram[], unshardedDb: 0 | 1): Promise<void> {
  await using ring = await TorcRing.start({ flags: ['--unsharded', String(unshardedDb)] });
  await ring.waitUntilBalanced();
  const statuses = await Promise.all(ring.nodes.map(fetchTorcProcessStatus));
  const leader = statuses[0]?.ring?.classes.find(({ name }) => name === 'unsharded')?.leaders?.[unshardedDb];
  const victim = ring.node(statuses.findIndex((status) => status.ring?.actor === leader) + 1);
  const survivors = ring.nodes.filter((one) => one !== victim);
  const [readPort = 0, writePort = 0] = survivors.map(({ port }) => port);
  await writeAll(writePort, 'first');
  using readers = new Readers(programs, readPort);
  await readers.untilCached('first', ring.nodes);
  await writeAll(writePort, 'second');
  await readers.untilCached('second', ring.nodes);
  await Promise.all([writeAll(writePort, 'during'), victim.kill()]);
  await readers.untilCached('during', survivors);
  await writeAll(writePort, 'after');
  await readers.untilAllRead('after');
}

class Readers implements Disposable {
  readonly #running;

  constructor(programs: readonly CachingProgram[], port: number) {
    this.#running = programs.map(({ name, cwd, command: [file = '', ...args], db = 0 }) => {
      const child = spawn(file, [...args, String(port)], { cwd, stdio: ['pipe', 'pipe', 'inherit'] });
      child.stdin.on('error', () => {});
      return { name, db, child, lines: createInterface({ input: child.stdout })[Symbol.asyncIterator]() };
    });
  }

  /** Waits until every program returns this value for all keys. Reads may fail meanwhile, but not stay stale. */
  async untilAllRead(value: string): Promise<void> {
    const expected = new Array<string>(KEY_COUNT).fill(value).join(' ');
    const beganMs = performance.now();
    const waits = this.#running.map(({ name, db, child, lines }) =>
      until(`${name} reads ${value}`, LIMIT_MS, async () => {
        const mayBeStale = performance.now() - beganMs < MAX_STALE_MS;
        child.stdin.write(`${keysOf(db).join(' ')}\n`);
        const line = await lines.next();
        assert.ok(line.done !== true, `${name} has ended`);
        const stale = line.value.split(' ').find((read) => read !== value && read !== 'error');
        assert.ok(mayBeStale || stale === undefined, `${name} still reads ${stale} instead of ${value}`);
        return line.value === expected;
      }),
    );
    await Promise.all(waits);
  }

  /** Waits until all programs read the keys without sending them to the nodes. */
  async untilCached(value: string, nodes: readonly TorcProcess[]): Promise<void> {
    await until('all programs read from their caches', LIMIT_MS, async () => {
      const before = await commandCount(nodes);
      await this.untilAllRead(value);
      return (await commandCount(nodes)) - before < KEY_COUNT / 4;
    });
  }

  [Symbol.dispose](): void {
    for (const { child } of this.#running) child.kill('SIGKILL');
  }
}

async function commandCount(nodes: readonly TorcProcess[]): Promise<number> {
  let count = 0;
  for (const { port } of nodes) {
    using client = await RawRespClient.connect(port);
    count += Number(/total_commands_processed:(\d+)/.exec(replyToText(await client.command('INFO', 'stats')))?.[1]);
  }
  return count;
}

/**
 * Sets every key exactly once in each database, unless a write fails. A repeated write could make up for a lost
 * invalidation.
 */
async function writeAll(port: number, value: string): Promise<void> {
  using client = await RawRespClient.connect(port);
  const write = async (key: string): Promise<boolean> => replyToText(await client.command('SET', key, value)) === 'OK';
  for (const db of DATABASES) {
    await client.command('SELECT', String(db));
    await Promise.all(keysOf(db).map((key) => until(`${key} is set`, LIMIT_MS, () => write(key))));
  }
}

/** An invalidation does not name the database, so equal keys could hide a lost one. */
function keysOf(db: number): string[] {
  return Array.from({ length: KEY_COUNT }, (_, n) => `key:${db}:${n}`);
}
