/** Tests `torc replicas` on rings of processes with the default partitions and layouts, under a checked load. */
import { test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { TorcRing, waitUntilReplicasCaughtUp } from '@torc/testkit/processes/torc-ring';
import { raiseAndLower, ReplicasScenario } from './replicas-scenario.ts';

const options = { skip: skipUnlessTorc, timeout: 1_800_000 };
const CLIENTS = 8;

test('a default ring goes from 3 replicas to 5 and back, with a kill in each step', options, async () => {
  await using ring = await TorcRing.start({ nodes: 5 });
  await raiseAndLower(ring, CLIENTS);
});

test(
  'three nodes in one data centre gain two more data centres, and survive the loss of the first',
  options,
  async () => {
    await using ring = await TorcRing.start({ attributesOf: () => '/dc=east' });
    await waitUntilReplicasCaughtUp(ring.nodes);
    await using scenario = new ReplicasScenario(ring, CLIENTS);
    await ring.run('torc replicas east=3 --yes');
    for (const name of ['west1', 'west2', 'north1']) await ring.join(name, '--dc', name.slice(0, -1));
    await ring.run('torc replicas east=2,west=2,north=1 --yes');
    await scenario.survivesLossOf('n1', 'n2', 'n3');
    await scenario.assertNothingLost(5);
  },
);
