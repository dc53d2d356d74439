/**
 * Tests on a real process that an acknowledged write is never lost. The node is killed with `kill -9` at a random
 * moment under pipelined load, twenty times on the same directory. After each restart, every key must hold its last
 * acknowledged state or that of a later attempted write (see support/write-ledger.ts).
 *
 * `kill -9` does not discard the operating system's cache, so power failures are left to tests on the simulated disk.
 * This test covers what the process acknowledges, when it does so, and how it recovers.
 *
 * TORC_SEED=N repeats a run's random choices, though the timing of each kill still depends on the machine. A failure
 * prints the seed.
 */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { SimRandom } from '@torc/sim/random';
import { assertWritesSurvived } from '@torc/testkit/load/assert-writes-survived';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { until } from '@torc/testkit/until';
import { AcknowledgedWriteLedger } from '@torc/testkit/load/write-ledger';
import { WriteLoad } from '@torc/testkit/load/write-load';
import { SEED } from '@torc/testkit/seed';

const rounds = 20;
const maxAcknowledged = 4000;
const longestLoadMs = 500;
const testLimitMs = 600_000;

const random = new SimRandom(SEED);

let torc: TorcProcess;
before(async () => (torc = await TorcProcess.start()));
after(() => torc.remove());

test(`${rounds} rounds of kill -9 under load lose nothing that was acknowledged`, {
  timeout: testLimitMs,
}, async (t) => {
  const ledger = new AcknowledgedWriteLedger();
  let killedAtWork = 0;
  let interrupted = 0;
  for (let round = 0; round < rounds; round++) {
    const draw = random.fork(`round ${round}`);
    const where = `TORC_SEED=${SEED}, round ${round}`;
    const load = await WriteLoad.start(torc.port, ledger, draw, round);
    const pending = await killDuring(load, draw);
    if (pending > 0) killedAtWork += 1;
    assert.deepEqual(load.complaints.slice(0, 5), [], where);
    // Every fourth round also kills the node during recovery. The interrupted recovery must not break the next one.
    if (round % 4 === 3) {
      interrupted += 1;
      await torc.startAndKill(draw.below(400));
    }
    await torc.restart();
    await assertWritesSurvived(ledger, torc.port, where);
  }
  assert.equal(await torc.stop(), 0, torc.output);
  await torc.restart();
  await assertWritesSurvived(ledger, torc.port, `TORC_SEED=${SEED}, after a clean stop`);
  t.diagnostic(`seed ${SEED}: ${ledger.acknowledged} writes acknowledged, ${ledger.keys.length} keys`);
  t.diagnostic(`killed with commands in flight ${killedAtWork} times, and in recovery ${interrupted} times`);
  assert.ok(ledger.acknowledged > rounds * 20, `only ${ledger.acknowledged} writes were acknowledged: no load`);
  assert.ok(killedAtWork > rounds / 2, `only ${killedAtWork} kills met commands in flight`);
});

/**
 * Kills the node after a random number of acknowledgements, and returns the number of commands then in flight.
 *
 * In most rounds the kill immediately follows the last acknowledgement, to catch a node that replies before it writes.
 * In the others it follows a random delay, so that it can hit any point of an event-loop turn.
 */
async function killDuring(load: WriteLoad, draw: SimRandom): Promise<number> {
  const enough = 1 + draw.below(draw.chance(0.3) ? 50 : maxAcknowledged);
  const extraMs = draw.chance(0.6) ? 0 : draw.fraction() * 8;
  const deadline = performance.now() + longestLoadMs;
  let pending: number | undefined;
  const kill = (): void => {
    pending ??= load.pending;
    void torc.kill();
  };
  load.atAcknowledgement(enough, () => (extraMs === 0 ? kill() : void setTimeout(kill, extraMs)));
  await until('the load gets under way', 60_000, () => {
    if (load.acknowledged > 0 && performance.now() > deadline) kill();
    return pending;
  });
  await torc.kill();
  await load.finish();
  return pending ?? 0;
}
