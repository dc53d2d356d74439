/**
 * A short fault injection: processes under load are killed and suspended at random. The checks look for lost writes,
 * stale reads, deleted values that return, values never written, and increments applied twice. `npm run nemesis` runs
 * longer and with all faults. TORC_SEED=N repeats the random choices.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { reportLines } from '@torc/testkit/nemesis/report';
import { type NemesisOptions, runNemesis } from '@torc/testkit/nemesis/run';
import { SEED } from '@torc/testkit/seed';

export function testShortNemesis(ring: Pick<NemesisOptions, 'layout' | 'nodes' | 'seconds'>): void {
  test(`${ring.nodes} nodes in the ${ring.layout} layout lose no acknowledged write when killed and suspended`, {
    skip: skipUnlessTorc,
    timeout: 900_000,
  }, async (t) => {
    const report = await runNemesis({
      seed: String(SEED),
      ...ring,
      clients: 16,
      thinkMs: 15,
      faults: ['kill', 'stop', 'stall', 'stall-in-write'],
      longestMs: 6000,
      large: { clients: 1, size: 4000 },
      // On a busy machine, a node that waits for a core causes elections.
      calmMs: 0,
      least: { troubles: 6, writes: 200 },
    });
    const lines = reportLines(report).join('\n');
    t.diagnostic(`TORC_SEED=${SEED}\n${lines}`);
    assert.ok(report.isSound, `TORC_SEED=${SEED}\n${lines}\n${report.evidence.join('\n')}`);
    const struck = Object.values(report.faults).reduce((sum, count) => sum + count.struck, 0);
    assert.ok(struck >= 4, `only ${struck} times was a node in trouble`);
    const { strict, sloppy } = report.acknowledged;
    assert.ok(strict > 40 && sloppy > 40, `no load: ${strict} and ${sloppy} writes were acknowledged`);
    for (const name of ['INCR', 'SET NX', 'APPEND', 'GETDEL', 'MULTI']) {
      assert.ok((report.ordered.answered[name] ?? 0) >= 10, `hardly any ${name} was answered\n${lines}`);
    }
    const large = Object.values(report.large.calls).reduce((sum, { answered }) => sum + answered, 0);
    assert.ok(large > 0, `no large call was answered\n${lines}`);
    assert.ok(report.jobs.taken >= 20, `only ${report.jobs.taken} jobs were taken`);
    assert.ok(report.expiry.written >= 20, `only ${report.expiry.written} values with an expiry were written`);
    assert.ok(report.versions >= 3, `only ${report.versions} versions under contexts were judged`);
  });
}
