/** The workloads of `npm run bench -- bulk`. Each checks its result, and throws on an error reply. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { encodeCommandAsResp, RawRespClient } from '@torc/testkit/clients/raw-client';
import { ErrorReply, type Reply } from '@torc/testkit/clients/reply-reader';
import { requirePackage } from '@torc/testkit/npm-packages';
import { connect } from 'torc/client';
import { type BullMq, runJobs } from '../queue/job-load.ts';
import type { BULK_ROWS } from './options.ts';

export interface Round {
  readonly client: RawRespClient;
  readonly port: number;
  readonly scale: number;
  /** The duration of the workloads that have no natural end. */
  readonly seconds: number;
}

export interface Workload {
  /** The set to which the bystander writes. */
  readonly sharedSet?: (round: Round) => string;
  /** Runs before the measurement starts. */
  readonly prepare?: (round: Round) => Promise<void>;
  /** Resolves to the number of keys, jobs or calls. */
  readonly run: (round: Round) => Promise<number>;
}

const INVALIDATE = `local count = 0
for _, key in ipairs(redis.call('SMEMBERS', KEYS[1])) do count = count + redis.call('DEL', key) end
redis.call('DEL', KEYS[1])
return count`;

const MEMBER_BYTES = 96;
const LARGE_SET_MEMBERS = (24 * 1024 * 1024) / MEMBER_BYTES;
const SMALL_SET_MEMBERS = 4096;
const TAGGED_KEYS = 3000;
const WORKERS = 50;
const BATCH = 1000;

const largeSet = ({ scale }: Round): string => `large:${scale}`;

export const WORKLOADS: Readonly<Record<(typeof BULK_ROWS)[number], Workload>> = {
  multi: {
    async run(round) {
      const keys = names('count:', 10_000, round);
      await send(round.client, [['MULTI'], ...keys.map((key) => ['INCR', key]), ['EXEC']]);
      return keys.length;
    },
  },
  tags: {
    sharedSet: () => 'tag',
    async prepare(round) {
      await send(round.client, [['DEL', 'tag']]);
      for (const keys of batchesOf(names('entry:', TAGGED_KEYS, round))) {
        await send(round.client, [...keys.map((key) => ['SET', key, 'value']), ['SADD', 'tag', ...keys]]);
      }
    },
    run: (round) => expectCount(round, ['EVAL', INVALIDATE, '1', 'tag'], TAGGED_KEYS),
  },
  brpop: {
    async run(round) {
      const [queues, calls] = [names('queue:', 30, round), Math.ceil(round.seconds)];
      const work = async (worker: number): Promise<void> => {
        // Stagger the workers. If all timed out in the same turn, they would share messages, unlike real workers.
        await sleep((worker * 1000) / WORKERS);
        using client = await RawRespClient.connect(round.port);
        for (let call = 0; call < calls; call += 1) await send(client, [['BRPOP', ...queues, '1']]);
      };
      return calls * (await countSuccesses(Array.from({ length: WORKERS }, (_, worker) => work(worker))));
    },
  },
  jobs: {
    run: async ({ port, seconds }) => (await runJobs(requirePackage('bullmq') as BullMq, port, seconds)).operations,
  },
  'add-bulk': {
    async run(round) {
      const { Queue } = requirePackage('bullmq') as BullMq;
      const queue = new Queue('bulk', { connection: { host: '127.0.0.1', port: round.port } });
      const jobs = names('job', 1000, round).map((name) => ({ name, data: {} }));
      try {
        return (await queue.addBulk(jobs)).length;
      } finally {
        await queue.close();
      }
    },
  },
  counter: {
    async run(round) {
      const store = await connect({ nodes: [`127.0.0.1:${round.port}`] });
      const order = (key: string): Promise<void> =>
        store.transaction(async (tx) => tx.put(key, String(await tx.increment('orders'))));
      try {
        return await countSuccesses(names('order:', 200, round).map(order));
      } finally {
        await store.close();
      }
    },
  },
  sintercard: {
    sharedSet: largeSet,
    async prepare(round) {
      await fillSet(round, largeSet(round), LARGE_SET_MEMBERS);
      await fillSet(round, `small:${round.scale}`, SMALL_SET_MEMBERS);
    },
    run: (round) => expectCount(round, ['SINTERCARD', '2', `small:${round.scale}`, largeSet(round)], SMALL_SET_MEMBERS),
  },
  rename: {
    sharedSet: largeSet,
    async prepare(round) {
      // This fails unless the previous round has renamed the set.
      await round.client.command('RENAME', `renamed:${round.scale}`, largeSet(round));
      await fillSet(round, largeSet(round), LARGE_SET_MEMBERS);
    },
    run: async (round) => (await send(round.client, [['RENAME', largeSet(round), `renamed:${round.scale}`]])).length,
  },
};

function names(prefix: string, count: number, { scale }: Round): string[] {
  return Array.from({ length: Math.round(count * scale) }, (_, n) => prefix + n);
}

function* batchesOf(items: readonly string[]): Generator<string[]> {
  for (let at = 0; at < items.length; at += BATCH) yield items.slice(at, at + BATCH);
}

async function send(client: RawRespClient, commands: readonly (readonly string[])[]): Promise<Reply[]> {
  const replies = await client.sendMany(Buffer.concat(commands.map(encodeCommandAsResp)), commands.length);
  const error = replies.flat().find((reply) => reply instanceof ErrorReply);
  if (error !== undefined) throw new Error(error.message);
  return replies;
}

async function expectCount({ client, scale }: Round, command: readonly string[], count: number): Promise<number> {
  const [reply] = await send(client, [command]);
  assert.equal(reply, Math.round(count * scale));
  return reply;
}

async function fillSet(round: Round, key: string, count: number): Promise<void> {
  if ((await round.client.command('EXISTS', key)) === 1) return;
  for (const members of batchesOf(names('', count, round))) {
    await send(round.client, [['SADD', key, ...members.map((member) => member.padEnd(MEMBER_BYTES, '.'))]]);
  }
}

/** Waits for all calls, and throws if any has failed. */
async function countSuccesses(calls: readonly Promise<void>[]): Promise<number> {
  const failures = (await Promise.allSettled(calls)).filter((result) => result.status === 'rejected');
  if (failures.length === 0) return calls.length;
  throw new Error(`${failures.length} of ${calls.length} calls failed, the first with ${failures[0]?.reason}`);
}
