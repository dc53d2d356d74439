/**
 * Tests that no acknowledged write is lost to `kill -9` during flushes and compactions. It works like
 * `kill.crash.gate.test.ts`, but with a data set much larger than the memtable and the whole memory budget.
 *
 * TORC_SEED=N repeats a run's random choices. The timing of each kill still depends on the machine.
 */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { SimRandom } from '@torc/sim/random';
import { infoNumber } from '@torc/testkit/clients/info';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { encodeCommandAsResp, RawRespClient } from '@torc/testkit/clients/raw-client';
import { ErrorReply } from '@torc/testkit/clients/reply-reader';
import { assertWritesSurvived } from '@torc/testkit/load/assert-writes-survived';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { AcknowledgedWriteLedger } from '@torc/testkit/load/write-ledger';
import { SEED } from '@torc/testkit/seed';

const rounds = 5;
const keyCount = 1500;
const depth = 64;
const leastWrites = 800;
const maxWrites = 2400;
/** The delay before a client writes again after an OOM error. */
const PAUSE_MS = 20;

const flags = [
  '--memory',
  '2mb',
  '--memtable',
  '64kb',
  '--table-bytes',
  '64kb',
  '--tier-runs',
  '2',
  '--compaction-threads',
  '2',
  '--log-bytes',
  '1mb',
];
const random = new SimRandom(SEED);

let torc: TorcProcess;
before(async () => {
  if (skipUnlessTorc === false) torc = await TorcProcess.start(...flags);
});
after(() => torc?.remove());

test(`${rounds} rounds of kill -9 during flushes and compactions lose nothing that was acknowledged`, {
  skip: skipUnlessTorc,
  timeout: 300_000,
}, async (t) => {
  const ledger = new AcknowledgedWriteLedger();
  let tables = 0;
  let steps = 0;
  for (let round = 0; round < rounds; round += 1) {
    const draw = random.fork(`round ${round}`);
    const where = `TORC_SEED=${SEED}, round ${round}`;
    const seen = await writeAndKill(ledger, draw, round);
    tables = Math.max(tables, seen.tables);
    steps += seen.steps;
    if (round % 2 === 1) await torc.startAndKill(draw.below(600));
    await torc.restart();
    await assertWritesSurvived(ledger, torc.port, where);
  }
  t.diagnostic(
    `seed ${SEED}: ${ledger.acknowledged} writes acknowledged, up to ${tables} tables, ${steps} compactions seen`,
  );
  // The number of compactions depends on the machine, so it is not asserted. `npm run crash` covers each kind of job.
  assert.ok(tables > 2, `${tables} tables: the kills met no flush`);
});

/**
 * Writes until a random number of writes is acknowledged, then kills the node at once. Returns the table and compaction
 * counts that INFO reported halfway through.
 */
async function writeAndKill(
  ledger: AcknowledgedWriteLedger,
  draw: SimRandom,
  round: number,
): Promise<{ tables: number; steps: number }> {
  using watcher = await RawRespClient.connect(torc.port);
  using client = await RawRespClient.connect(torc.port);
  const enough = leastWrites + draw.below(maxWrites - leastWrites);
  let sent = 0;
  let acknowledged = 0;
  let info: Promise<readonly [number, number]> | undefined;
  const send = (): void => {
    const key = `k${draw.below(keyCount)}`;
    const value = draw.chance(0.15) ? null : `${key}=${round}.${sent}${'.'.repeat(draw.below(1500))}`;
    sent += 1;
    const attempt = ledger.attempt(key, value);
    client.request(encodeCommandAsResp(value === null ? ['DEL', key] : ['SET', key, value]), (reply) => {
      if (reply instanceof Error) return;
      // On a busy machine the memtables, which are small on purpose, fill faster than they are flushed.
      if (reply instanceof ErrorReply && reply.message.startsWith('OOM ')) {
        ledger.refuse(key, attempt);
        return void setTimeout(send, PAUSE_MS);
      }
      const expected = value !== null ? 'OK' : ledger.before(key, attempt) === null ? 0 : 1;
      assert.equal(reply, expected, `TORC_SEED=${SEED}, round ${round}, ${key}`);
      ledger.acknowledge(key, attempt);
      acknowledged += 1;
      if (acknowledged === enough >>> 1) info = figures(watcher);
      if (acknowledged >= enough) void torc.kill();
      else send();
    });
  };
  for (let n = 0; n < depth; n += 1) send();
  await client.closed;
  await torc.kill();
  assert.ok(acknowledged >= enough, `TORC_SEED=${SEED}, round ${round}: ${acknowledged} of ${enough}; ${torc.output}`);
  const [tables, steps] = (await info) ?? [0, 0];
  return { tables, steps };
}

async function figures(client: RawRespClient): Promise<readonly [number, number]> {
  return [await infoNumber(client, 'torc_tables'), await infoNumber(client, 'torc_compaction_steps')];
}
