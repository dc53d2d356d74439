/**
 * Writes ten times a cache's budget into a ring of three on small file systems, at full speed and without TTLs, beside
 * a list in another database. Halfway, the member that has evicted most is killed. It returns after the last write.
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { statfsSync } from 'node:fs';
import type { TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { fetchInfoFields, infoNumber } from '@torc/testkit/clients/info';
import { encodeCommandAsResp, RawRespClient } from '@torc/testkit/clients/raw-client';
import { ErrorReply, replyToText } from '@torc/testkit/clients/reply-reader';
import type { FaultInjectableMachine } from '@torc/testkit/nemesis/faults/fault-injectable-machine';
import { NemesisRing } from '@torc/testkit/nemesis/faults/ring';
import { until } from '@torc/testkit/until';

export interface OverfillOptions {
  readonly budgetBytes: number;
  /** The share of the budget by which the live data may deviate from it. */
  readonly tolerance: number;
  /** Below the manual's sizing formula, so a node that needed more space than that would reject writes. */
  readonly diskBytes: number;
  readonly layout: 'sharded' | 'unsharded';
  readonly flags: readonly string[];
}

const MIB = 1024 * 1024;
const [CACHE_DB, QUEUE_DB] = ['1', '2'];
const CLIENTS = 12;
const PIPELINE = 16;
/** Sizes from 100 bytes to 30 KB, with a mean of 2 KB. */
const VALUE_BYTES = [
  100, 100, 100, 100, 100, 300, 300, 300, 300, 300, 1000, 1000, 1000, 1000, 1000, 1000, 1000, 1000, 1000, 30_000,
];
const JOBS = Array.from({ length: 2000 }, (_, n) => `job ${n}`);

export async function overfillRing(t: TestContext, options: OverfillOptions): Promise<void> {
  const { budgetBytes, diskBytes, layout, flags } = options;
  const ring = new NemesisRing();
  t.after(() => ring.remove(false));
  const unsharded = ['--unsharded', layout === 'unsharded' ? '1-15' : '2-15'];
  await ring.start({ hasSmallDisks: true, flags: [...flags, ...unsharded] });
  const { machines } = ring;
  for (const { disk } of machines) disk?.resize(diskBytes);
  await ring.settle();
  {
    using client = await connect(machines[0] as FaultInjectableMachine, QUEUE_DB);
    await client.command('RPUSH', 'queue', ...JOBS);
    assert.match(
      replyToText(await client.command('TORC.DB', 'CACHE', CACHE_DB, `${budgetBytes}`, 'allkeys-lru')),
      /cache/,
    );
  }

  const load = new Load(budgetBytes);
  await load.run(machines, 5 * budgetBytes);
  const evicted = await Promise.all(machines.map((machine) => statOf(machine, 'evicted_keys')));
  const killed = machines[evicted.indexOf(Math.max(...evicted))] as FaultInjectableMachine;
  const others = machines.filter((machine) => machine !== killed);
  await Promise.all([load.run(others, 10 * budgetBytes), sleep(100).then(() => killed.end('SIGKILL'))]);
  const [lowest, highest] = [Math.min(...load.shares), Math.max(...load.shares)];
  t.diagnostic(
    `${load.keys} keys in ${(load.tookMs / 1000).toFixed(1)} s; live data from ${lowest.toFixed(3)} to ` +
      `${highest.toFixed(3)} of the budget; at most ${(load.peakDiskBytes / MIB).toFixed(0)} MiB on a disk`,
  );
  assert.deepEqual(load.errors.slice(0, 3), []);
  const deviation = Math.max(1 - lowest, highest - 1);
  assert.ok(deviation <= options.tolerance, `the live data were from ${lowest} to ${highest} of the budget`);

  await killed.start();
  await ring.settle();
  for (const machine of machines) {
    using client = await connect(machine, QUEUE_DB);
    await client.command('TORC.LEVEL', 'READ', 'one');
    assert.deepEqual(((await client.command('LRANGE', 'queue', '0', '-1')) as Buffer[]).map(String), JOBS);
    const isNearBudget = async (): Promise<boolean> => Math.abs((await usedBytesOf(client)) / budgetBytes - 1) < 0.1;
    await until(`${machine.name} knows the size of the cache`, 30_000, isNearBudget);
    assert.deepEqual(machine.crashes, []);
  }
}

class Load {
  readonly errors: string[] = [];
  /** The live data as a share of the budget, since the cache has been full. */
  readonly shares: number[] = [];
  keys = 0;
  peakDiskBytes = 0;
  tookMs = 0;
  readonly #budgetBytes: number;
  /** Random, so that the tables cannot be compressed. */
  readonly #noise = randomBytes(16 * MIB);
  #writtenBytes = 0;

  constructor(budgetBytes: number) {
    this.#budgetBytes = budgetBytes;
  }

  async run(machines: readonly FaultInjectableMachine[], untilBytes: number): Promise<void> {
    const isRunning = (): boolean => this.#writtenBytes < untilBytes && this.errors.length === 0;
    const beganMs = performance.now();
    const writers = Array.from({ length: CLIENTS }, (_, n) => machines[n % machines.length] as FaultInjectableMachine);
    await Promise.all([
      ...writers.map((machine) => this.#write(machine, isRunning)),
      ...machines.map((machine) => this.#watch(machine, isRunning)),
    ]);
    this.tookMs += performance.now() - beganMs;
  }

  async #write(machine: FaultInjectableMachine, isRunning: () => boolean): Promise<void> {
    using client = await connect(machine, CACHE_DB);
    while (isRunning()) {
      const commands = Array.from({ length: PIPELINE }, () => Buffer.from(this.#nextCommand()));
      for (const reply of await client.sendMany(Buffer.concat(commands), PIPELINE)) {
        if (reply instanceof ErrorReply) this.errors.push(`after ${this.#writtenBytes} bytes: ${reply.message}`);
      }
    }
  }

  #nextCommand(): ReturnType<typeof encodeCommandAsResp> {
    const length = VALUE_BYTES[this.keys % VALUE_BYTES.length] as number;
    const at = this.#writtenBytes % (this.#noise.length - length);
    this.#writtenBytes += length;
    return encodeCommandAsResp(['SET', `page:${(this.keys += 1)}`, this.#noise.subarray(at, at + length)]);
  }

  async #watch(machine: FaultInjectableMachine, isRunning: () => boolean): Promise<void> {
    using client = await connect(machine, CACHE_DB);
    while (isRunning()) {
      const isFull = this.#writtenBytes > 1.5 * this.#budgetBytes;
      const usedBytes = await usedBytesOf(client);
      if (isFull) this.shares.push(usedBytes / this.#budgetBytes);
      const { blocks, bfree, bsize } = statfsSync(machine.data);
      this.peakDiskBytes = Math.max(this.peakDiskBytes, (blocks - bfree) * bsize);
      await sleep(50);
    }
  }
}

async function connect({ port }: FaultInjectableMachine, db: string): Promise<RawRespClient> {
  const client = await RawRespClient.connect(port);
  await client.command('SELECT', db);
  return client;
}

async function statOf(machine: FaultInjectableMachine, field: string): Promise<number> {
  using client = await connect(machine, CACHE_DB);
  return await infoNumber(client, field);
}

async function usedBytesOf(client: RawRespClient): Promise<number> {
  return Number(
    /used=(\d+)/.exec((await fetchInfoFields(client, 'memory')).get(`torc_cache_db${CACHE_DB}`) ?? '')?.[1],
  );
}
