/** A short fault injection in the sharded layout, and a test of the monitor that reports unprovoked elections. */
import { test } from 'node:test';
import { SimRandom } from '@torc/sim/random';
import { NemesisClient } from '@torc/testkit/nemesis/client';
import { ElectionMonitor } from '@torc/testkit/nemesis/faults/election-monitor';
import { NemesisRing } from '@torc/testkit/nemesis/faults/ring';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { SEED } from '@torc/testkit/seed';
import { until } from '@torc/testkit/until';
import { testShortNemesis } from './short-nemesis.ts';

testShortNemesis({ layout: 'sharded', nodes: 5, seconds: 20 });

test('the election monitor reports an election that happens while no fault is scheduled', {
  skip: skipUnlessTorc,
  timeout: 600_000,
}, async (t) => {
  const ring = new NemesisRing();
  t.after(() => ring.remove(false));
  await ring.start({ layout: 'sharded' });
  const elections = new ElectionMonitor(ring.machines);
  const over = new AbortController();
  t.after(() => over.abort());
  const watching = elections.watch(Number.POSITIVE_INFINITY, over.signal);
  await until('the calm period begins', 120_000, () => elections.calmMs > 0);

  const [stalled] = ring.machines;
  using client = new NemesisClient(ring.ports.slice(1), new SimRandom(SEED), true);
  stalled?.signal('SIGSTOP');
  // Some of these keys are led by the stalled node, so their writes need an election.
  for (let key = 0; key < 30; key += 1) {
    await until('a write succeeds', 120_000, async () => (await client.ask(['INCR', `k${key}`])).kind === 'answered');
  }
  stalled?.signal('SIGCONT');
  await until('the election is reported', 120_000, () =>
    elections.unprovoked.find((line) => /n[23] became leader .*(silent|no)-leader/.test(line)),
  );
  await until('the pause is recorded', 120_000, () => stalled?.pauses().at(-1));
  over.abort();
  await watching;
});
