/** Readers of a change feed that wait for keys which are never written, and what they cost their servers. */
import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { setTimeout } from 'node:timers/promises';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import type { LoadConnection } from '../load/load-connection.ts';
import { type ServerProcess, totalCpuMs } from '../server-process.ts';
import { percentile } from '../statistics.ts';
import type { Follower } from './delay.ts';

/** How long the library and the HTTP API let a read wait. */
const BLOCK_MS = 15_000;
const PAUSE_MS = 3;

type Page = [cursor: Buffer, isCurrent: unknown, changes: [event: Buffer, key: Buffer][]];

/** Repeats TORC.FEED READ with BLOCK. The first read ends after `firstBlockMs`. */
export function respFollower(port: number, firstBlockMs: number = BLOCK_MS): Follower {
  return async (prefix, onKey) => {
    const client = await RawRespClient.connect(port);
    const first = (await client.command('TORC.FEED', 'CURSOR')) as Buffer;
    const followed = (async (): Promise<never> => {
      for (let [cursor, blockMs] = [first, firstBlockMs]; ; blockMs = BLOCK_MS) {
        const reply = await client.command('TORC.FEED', 'READ', cursor, 'PREFIX', prefix, 'BLOCK', String(blockMs));
        if (!Array.isArray(reply)) throw new Error(`a read of the feed has failed: ${JSON.stringify(reply)}`);
        [cursor] = reply as Page;
        for (const [, key] of (reply as Page)[2]) onKey(key.toString());
      }
    })().catch((error: unknown) => {
      if (!client.socket.destroyed) throw error;
    });
    return () => {
      client.socket.destroy();
      return followed;
    };
  };
}

/** Each has its own prefix, and their timeouts are spread evenly. Resolves to a function that ends them. */
export async function openIdleReaders(port: number, count: number): Promise<() => Promise<unknown>> {
  const stops: Awaited<ReturnType<Follower>>[] = [];
  for (let n = 1; n <= count; n += 1)
    stops.push(await respFollower(port, Math.ceil((n * BLOCK_MS) / count))(`idle:${n}:`, () => {}));
  return () => Promise.all(stops.map(async (stop) => stop()));
}

/** Like `openIdleReaders`, with server-sent events. */
export async function openIdleStreams(port: number, count: number): Promise<() => Promise<unknown>> {
  const streams: IncomingMessage[] = [];
  for (let n = 1; n <= count; n += 1) {
    const request = get(`http://127.0.0.1:${port}/v1/changes?prefix=idle:${n}:`, { agent: false });
    const [stream] = (await once(request, 'response')) as [IncomingMessage];
    if (stream.statusCode !== 200) throw new Error(`GET /v1/changes has status ${stream.statusCode}`);
    streams.push(stream.resume());
  }
  return () => Promise.resolve(streams.map((stream) => stream.destroy()));
}

/** The CPU time of all servers together, in percent of one core. */
export async function measureCpuPercent(servers: readonly ServerProcess[], seconds: number): Promise<number> {
  const [beganMs, beganCpuMs] = [performance.now(), totalCpuMs(servers)];
  await setTimeout(1000 * seconds);
  return (100 * (totalCpuMs(servers) - beganCpuMs)) / (performance.now() - beganMs);
}

export async function timeWrites(
  writer: LoadConnection,
  seconds: number,
): Promise<{ medianMs: number; p99Ms: number }> {
  const timesMs: number[] = [];
  for (const endMs = performance.now() + 1000 * seconds; performance.now() < endMs; await setTimeout(PAUSE_MS)) {
    const beganMs = performance.now();
    await writer.exchange('SET', [timesMs.length]);
    timesMs.push(performance.now() - beganMs);
  }
  return { medianMs: percentile(timesMs, 0.5), p99Ms: percentile(timesMs, 0.99) };
}
