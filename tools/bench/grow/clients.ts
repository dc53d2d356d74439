/** The clients of `bench grow`. They write random values, so that compression does not shrink the data on disk. */
import { randomFillSync } from 'node:crypto';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { createHistogram } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { keyNameOf } from '../cluster/load-connection.ts';
import { keysByLeader } from '../cluster/leaders.ts';

const FILL = { pipelineBytes: 256 * 1024, keysAtOnce: 200_000, tries: 10 };
const CONNECTIONS = 30;

export interface ClientLatencies {
  readonly requests: number;
  readonly failed: number;
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly longestWriteMs: number;
}

class Client {
  readonly #socket: Socket;
  readonly #valueBytes: number;

  constructor(port: number, valueBytes: number) {
    this.#socket = connect({ port, host: '127.0.0.1', noDelay: true });
    this.#valueBytes = valueBytes;
  }

  /** Returns whether all keys were written. */
  async set(keys: readonly number[]): Promise<boolean> {
    const headOf = (key: number): string => `*3\r\n$3\r\nSET\r\n$16\r\n${keyNameOf(key)}\r\n$${this.#valueBytes}\r\n`;
    const stepBytes = headOf(0).length + this.#valueBytes + 2;
    const request = randomFillSync(Buffer.allocUnsafe(keys.length * stepBytes));
    for (const [at, key] of keys.entries()) {
      request.write(headOf(key), at * stepBytes, 'latin1');
      request.write('\r\n', (at + 1) * stepBytes - 2, 'latin1');
    }
    const reply = await this.#ask(request, (text) => text.split('\r\n').length > keys.length);
    return reply === '+OK\r\n'.repeat(keys.length);
  }

  /** Returns whether the key had a value. */
  async get(key: number): Promise<boolean> {
    const head = `$${this.#valueBytes}\r\n`;
    const isWhole = (text: string): boolean =>
      text.startsWith(head) ? text.length >= head.length + this.#valueBytes + 2 : text.endsWith('\r\n');
    return (await this.#ask(`GET ${keyNameOf(key)}\r\n`, isWhole)).startsWith(head);
  }

  close(): void {
    this.#socket.destroy();
  }

  async #ask(request: Buffer | string, isWhole: (text: string) => boolean): Promise<string> {
    this.#socket.write(request);
    let reply = '';
    while (!isWhole(reply)) reply += ((await once(this.#socket, 'data')) as [Buffer])[0].toString('latin1');
    if (reply.startsWith('-')) process.stderr.write(`${reply.slice(1, reply.indexOf('\r'))}\n`);
    return reply;
  }
}

/** Writes `keys` keys, each through its leader. */
export async function fillRing(ports: readonly number[], keys: number, valueBytes: number): Promise<void> {
  const clients = ports.map((port) => new Client(port, valueBytes));
  const pipeline = Math.ceil(FILL.pipelineBytes / (valueBytes + 100));
  for (let first = 0; first < keys; first += FILL.keysAtOnce) {
    const names = Array.from({ length: Math.min(FILL.keysAtOnce, keys - first) }, (_, n) => keyNameOf(first + n));
    const fillAt = async (places: readonly number[], node: number): Promise<void> => {
      for (let from = 0; from < places.length; from += pipeline) {
        const batch = places.slice(from, from + pipeline).map((place) => first + place);
        for (let tries = 1; (await clients[node]?.set(batch)) !== true; tries += 1) {
          if (tries === FILL.tries) throw new Error(`a node refused the same SETs ${tries} times`);
        }
      }
    };
    await Promise.all((await keysByLeader(ports, names)).map(fillAt));
  }
  for (const client of clients) client.close();
}

/**
 * Sends GETs and SETs of random keys to all nodes, at a total of `rate` per second, until `isOver` settles. Each
 * connection has one request in flight at a time. If a slow request delays it, it sends faster until it has caught up
 * with the rate.
 */
export async function runClients(
  ports: readonly number[],
  { keys, rate, valueBytes }: Readonly<Record<'keys' | 'rate' | 'valueBytes', number>>,
  isOver: Promise<unknown>,
): Promise<ClientLatencies> {
  const micros = createHistogram();
  const run = { isOver: false, failed: 0, longestWriteMs: 0 };
  const [beganMs, everyMs] = [performance.now(), (1000 * CONNECTIONS) / rate];
  const ask = async (_: unknown, n: number): Promise<void> => {
    const client = new Client(ports[n % ports.length] as number, valueBytes);
    for (let dueMs = beganMs + (n * everyMs) / CONNECTIONS; !run.isOver; dueMs += everyMs) {
      if (dueMs - performance.now() >= 1) await sleep(dueMs - performance.now());
      const [key, writes, sentMs] = [Math.floor(Math.random() * keys), Math.random() < 0.5, performance.now()];
      if (!(await (writes ? client.set([key]) : client.get(key)))) run.failed += 1;
      const tookMs = performance.now() - sentMs;
      micros.record(Math.ceil(tookMs * 1000));
      if (writes) run.longestWriteMs = Math.max(run.longestWriteMs, tookMs);
    }
    client.close();
  };
  const ended = isOver.finally(() => {
    run.isOver = true;
  });
  await Promise.all([ended, ...Array.from({ length: CONNECTIONS }, ask)]);
  return {
    requests: micros.count,
    failed: run.failed,
    perSecond: (1000 * micros.count) / (performance.now() - beganMs),
    p50Ms: micros.percentile(50) / 1000,
    p99Ms: micros.percentile(99) / 1000,
    longestWriteMs: run.longestWriteMs,
  };
}
