/**
 * Runs programs that were written for one Redis server on a ring of five with default settings, whose database 0 is
 * sharded. None of them uses hash tags.
 */
import assert from 'node:assert/strict';
import { after, before, beforeEach, describe, test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { fetchTorcProcessStatus, TorcRing } from '@torc/testkit/processes/torc-ring';
import { empty, FRAMEWORKS, outputOf, RAILS } from './frameworks.ts';
import { type JobQueue, QueueRun, runBullMqFeatures, skip } from './job-queues.ts';

export interface ProgramRun {
  readonly name: string;
  readonly missing: string | false;
  /** Whether the program needs commands across slots. Splitting a command by slot does not count. */
  readonly crossesSlots: boolean;
  run(ring: TorcRing): Promise<void>;
}

export function framework(name: keyof typeof FRAMEWORKS | 'Rails', crossesSlots = true): ProgramRun {
  const [language, ...argv] = name === 'Rails' ? RAILS : FRAMEWORKS[name];
  const run = async (ring: TorcRing): Promise<void> => assert.equal(await outputOf(language, ring, ...argv), 'done');
  return { name, missing: language.missing, crossesSlots, run };
}

export function jobQueue(queue: JobQueue, jobs: number): ProgramRun {
  const run = async (ring: TorcRing): Promise<void> => {
    using running = new QueueRun(queue, ring.node(1).port);
    await running.add(jobs);
    assert.deepEqual(await running.finish(), []);
  };
  return { name: `${queue.name}, with ${jobs} jobs,`, missing: skip, crossesSlots: true, run };
}

export const BULLMQ_FEATURES: ProgramRun = {
  name: 'BullMQ, with delays, retries, priorities and flows,',
  missing: skip,
  crossesSlots: true,
  run: (ring) => runBullMqFeatures(`redis://127.0.0.1:${ring.node(1).port}`),
};

async function countCommandsAcrossSlots({ nodes }: TorcRing): Promise<{ committed: number; failed: number }> {
  const sum = { committed: 0, failed: 0 };
  for (const { ring } of await Promise.all(nodes.map(fetchTorcProcessStatus))) {
    sum.committed += ring?.crossSlot?.totals.committed ?? 0;
    sum.failed += ring?.crossSlot?.totals.failed ?? 0;
  }
  return sum;
}

export function testOnShardedRing(programs: readonly ProgramRun[]): void {
  describe('programs on a ring of five with a sharded database 0', { skip: skipUnlessTorc }, () => {
    let ring: TorcRing;
    before(async () => {
      ring = await TorcRing.start({ nodes: 5 });
      await ring.waitUntilBalanced();
    });
    beforeEach(() => empty(ring));
    after(() => ring[Symbol.asyncDispose]());

    for (const program of programs) {
      test(`${program.name} works with only a host and a port configured`, { skip: program.missing }, async (t) => {
        const earlier = await countCommandsAcrossSlots(ring);
        await program.run(ring);
        const { committed, failed } = await countCommandsAcrossSlots(ring);
        t.diagnostic(`${committed - earlier.committed} commands committed across slots`);
        assert.equal(committed > earlier.committed, program.crossesSlots, 'whether commands crossed slots');
        // A worker may log an error and continue.
        assert.equal(failed, earlier.failed, 'commands across slots failed');
        for (const node of ring.nodes) assert.equal((await fetchTorcProcessStatus(node)).crossSlotError, undefined);
      });
    }
  });
}
