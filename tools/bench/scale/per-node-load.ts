/**
 * Load from one redis-benchmark for each node, at the priority of the nodes. That is how a ring is usually tried out on
 * one machine. With cluster clients each of these processes starts a thread for every node of its ring, so a ring of
 * twelve competes with four times as many threads as four rings of three do.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { installCommand } from '../contenders/redis-programs.ts';
import { VALUE_BYTES } from '../load/closed-loop.ts';
import { versionOf } from '../machine.ts';
import type { ScaleOptions, ScaleRow } from './options.ts';
import { NICENESS, type RingNode } from './slowed-ring.ts';

/** With cluster clients, each slot has this many keys, so nearly every SET is an insert and every GET a miss. */
const KEYS = 100_000;

/** In cluster mode, earlier versions use one slot of each node. */
export function requireRedisBenchmark8(program: string): void {
  if (Number.parseInt(versionOf(program) ?? '0', 10) < 8)
    throw new Error(`redis-benchmark 8 is not installed. Run: ${installCommand('redis')}`);
}

/** Runs `measure` under the load, and passes it the process ids of the generators. */
export async function underPerNodeLoad<T>(
  nodes: readonly RingNode[],
  row: ScaleRow,
  { benchmarkProgram, connectionsPerNode, pipeline }: ScaleOptions,
  measure: (pids: readonly number[]) => Promise<T>,
): Promise<T> {
  const isCluster = row.startsWith('cluster');
  // The benchmark's own generator checks the values of its keys, so these have other names.
  const key = isCluster ? 'k:{tag}:__rand_int__' : 'k:__rand_int__';
  const command = row.endsWith('set') ? ['SET', key, 'x'.repeat(VALUE_BYTES)] : ['GET', key];
  const flags = [
    '-c',
    connectionsPerNode,
    '-P',
    pipeline,
    '-r',
    KEYS,
    '-n',
    1e8,
    '-q',
    ...(isCluster ? ['--cluster'] : []),
  ];
  const generators = nodes.map(({ port }) => {
    const args = ['-n', NICENESS, benchmarkProgram, '-h', '127.0.0.1', '-p', port, ...flags, ...command];
    return spawn('nice', args.map(String), { stdio: 'ignore' });
  });
  const exits = generators.map((generator) => once(generator, 'exit'));
  const killAll = (): void => {
    for (const generator of generators) generator.kill('SIGKILL');
  };
  process.once('exit', killAll);
  try {
    const failure = Promise.race(exits).then(() => {
      throw new Error(`redis-benchmark stopped during ${row}: it exits at the first error reply`);
    });
    return await Promise.race([measure(generators.map(({ pid }) => pid ?? 0)), failure]);
  } finally {
    process.off('exit', killAll);
    killAll();
    await Promise.all(exits);
  }
}
