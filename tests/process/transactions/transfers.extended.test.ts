/**
 * Runs transfers across slots and backups while processes are killed and suspended. `npm run nemesis -- --workload
 * transfers` runs longer and with all faults. TORC_SEED=N repeats the random choices.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runTransfers, transferReportLines } from '@torc/testkit/nemesis/transfers/run';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { SEED } from '@torc/testkit/seed';

test('transfers across slots keep their total, also in backups, when nodes are killed and suspended', {
  skip: skipUnlessTorc,
  timeout: 900_000,
}, async (t) => {
  const report = await runTransfers({
    seed: String(SEED),
    seconds: 20,
    nodes: 5,
    layout: 'default',
    clients: 8,
    thinkMs: 100,
    backupPauseMs: 3000,
    faults: ['kill', 'stop', 'stall', 'stall-in-write'],
    longestMs: 4000,
    // On a busy machine, a node that waits for a core causes elections.
    calmMs: 0,
    least: { faults: 4, transfers: 150 },
  });
  const lines = `TORC_SEED=${SEED}\n${transferReportLines(report).join('\n')}`;
  t.diagnostic(lines);
  assert.ok(report.isSound, lines);
  assert.ok(Object.values(report.faults).reduce((sum, { struck }) => sum + struck, 0) >= 4, lines);
  for (const kind of ['watch', 'script', 'multi', 'two databases', 'rename']) {
    assert.ok(
      (report.calls[kind]?.acknowledged ?? 0) >= 3,
      `hardly any call of the kind "${kind}" succeeded\n${lines}`,
    );
  }
});
