/**
 * Generates load with redis-benchmark, so that the results do not depend on our own load generator. The keys are
 * written beforehand, so that every GET finds a value.
 */
import { once } from 'node:events';
import { connect } from 'node:net';
import { type BenchmarkLoad, type BenchmarkResult, runRedisBenchmark } from '../redis-benchmark.ts';
import type { ServerProcess } from '../server-process.ts';

export interface Measurement extends BenchmarkResult {
  /**
   * The server's CPU time per operation, summed over all threads. On a busy machine, this is a more reliable metric
   * than throughput.
   */
  readonly cpuUsPerOp: number;
}

const runLimitMs = 120_000;
const fillBatch = 500;

export async function runLoad(program: string, server: ServerProcess, load: BenchmarkLoad): Promise<Measurement> {
  const { tls } = server;
  const flags = tls === undefined ? [] : ['--tls', '--cacert', tls.caFile];
  const beforeMs = server.cpuMs();
  const result = await runRedisBenchmark(program, tls?.port ?? server.port, load, flags);
  return { ...result, cpuUsPerOp: ((server.cpuMs() - beforeMs) * 1000) / load.requests };
}

/** Sets every key that redis-benchmark may request, and checks the result by reading the first and the last key. */
export async function preloadKeys(port: number, keys: number, valueBytes: number): Promise<void> {
  const value = 'x'.repeat(valueBytes);
  for (let first = 0; first < keys; first += fillBatch) {
    const names = Array.from({ length: Math.min(fillBatch, keys - first) }, (_, index) => keyName(first + index));
    const sent = names.map((name) => `*3\r\n$3\r\nSET\r\n$${name.length}\r\n${name}\r\n$${valueBytes}\r\n${value}\r\n`);
    await exchange(port, sent.join(''), '+OK\r\n'.repeat(names.length));
  }
  for (const name of [keyName(0), keyName(keys - 1)]) {
    await exchange(port, `*2\r\n$3\r\nGET\r\n$${name.length}\r\n${name}\r\n`, `$${valueBytes}\r\n${value}\r\n`);
  }
}

/** Returns a key name in redis-benchmark's format: `key:` followed by twelve digits. */
function keyName(index: number): string {
  return `key:${String(index).padStart(12, '0')}`;
}

async function exchange(port: number, send: string, want: string): Promise<void> {
  const socket = connect({ host: '127.0.0.1', port });
  socket.setTimeout(runLimitMs, () => socket.destroy(new Error(`no answer within ${runLimitMs} ms`)));
  await once(socket, 'connect');
  socket.write(send, 'latin1');
  let got = '';
  for await (const chunk of socket) {
    got += (chunk as Buffer).toString('latin1');
    if (got.length >= want.length) break;
  }
  socket.destroy();
  if (got !== want) throw new Error(`filling: the server answered ${JSON.stringify(got.slice(0, 200))}`);
}
