/** The clients of `bench recovery`. Each call opens its own connections, because nodes are killed between calls. */
import { randomBytes, randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { partitionOf, ringPositionOf } from '@torc/base/position';
import { Redis } from 'ioredis';
import { keyNameOf } from '../load/load-connection.ts';

const PIPELINE = 100;
const TRIES = 10;
const RETRY_MS = 10;
/** Base-2 logarithm of the default number of partitions in a ring. */
const PARTITION_BITS = 8;

export interface KeySetOptions {
  readonly count: number;
  readonly valueBytes: number;
}

function connect(port: number): Redis {
  const client = new Redis({ host: '127.0.0.1', port, retryStrategy: () => null, enableReadyCheck: false });
  // Pending commands fail with the same error, so it can be ignored here.
  return client.on('error', () => {});
}

/** Writes random values to the keys, and returns whether all writes succeeded. */
async function set(client: Redis, keys: readonly number[], valueBytes: number): Promise<boolean> {
  const pipeline = client.pipeline();
  for (const key of keys) pipeline.set(keyNameOf(key), randomBytes(valueBytes));
  return (await pipeline.exec())?.every(([error]) => error === null) ?? false;
}

/** Writes random keys through every node, until that node is killed. */
export async function writeUntilKilled(ports: readonly number[], { count, valueBytes }: KeySetOptions): Promise<void> {
  const write = async (client: Redis): Promise<void> => {
    const draw = (): number[] => Array.from({ length: PIPELINE }, () => randomInt(count));
    while (client.status !== 'end') await set(client, draw(), valueBytes);
  };
  await Promise.all(ports.map(connect).map(write));
}

/** Writes every `step`-th key once. The writes are spread over the nodes at `ports`. */
export async function writeKeys(
  ports: readonly number[],
  { count, valueBytes }: KeySetOptions,
  step: number,
): Promise<void> {
  const left = Array.from({ length: Math.ceil(count / step) }, (_, n) => step * n);
  const write = async (client: Redis): Promise<void> => {
    while (left.length > 0) {
      const keys = left.splice(-PIPELINE);
      for (let tries = 1; !(await set(client, keys, valueBytes)); tries += 1) {
        if (tries === TRIES) throw new Error(`a node refused the same SETs ${tries} times`);
      }
    }
    client.disconnect();
  };
  await Promise.all(ports.map(connect).map(write));
}

/**
 * Reads one key of every partition at consistency level `strict`. Resolves when all those reads have returned a value.
 */
export async function readEveryPartition(port: number, { count }: KeySetOptions): Promise<void> {
  const byPartition = new Map<number, string>();
  for (let key = 0; key < count && byPartition.size < 2 ** PARTITION_BITS; key += 1) {
    const name = keyNameOf(key);
    byPartition.set(partitionOf(ringPositionOf(Buffer.from(name), 0, name.length), PARTITION_BITS), name);
  }
  const client = connect(port);
  await client.call('TORC.LEVEL', 'READ', 'strict', 'WRITE', 'strict');
  for (let left = [...byPartition.values()]; left.length > 0;) {
    const replies = await client.pipeline(left.map((name) => ['get', name])).exec();
    if (client.status === 'end') throw new Error('a node closed the connection');
    if (replies?.some(([error, value]) => error === null && value === null)) throw new Error('a key was lost');
    left = left.filter((_, at) => replies?.[at]?.[0] !== null);
    if (left.length > 0) await sleep(RETRY_MS);
  }
  client.disconnect();
}
