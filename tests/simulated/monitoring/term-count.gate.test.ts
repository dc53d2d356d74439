/** A status request may be answered in the middle of a turn, and its figures must agree even then. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ringStatus } from '@torc/control/status/ring-status';
import { SimRing } from '@torc/testkit/sim-ring';

test('a status counts a term as soon as it counts the partition as led', async () => {
  const ring = await SimRing.start({ partitionBits: 4, partitionsPerMember: 1 });
  await ring.stopNode('n1');
  await ring.startNode('n1');
  const member = ring.node('n1');
  const { handlers } = member.peers;
  const deliver = handlers.deliver.bind(handlers);
  const uncountedTerms = new Set<number>();
  handlers.deliver = (from, message) => {
    const isDelivered = deliver(from, message);
    const { leads, terms } = ringStatus(member).leaders;
    if (leads > 0) uncountedTerms.add(leads - terms);
    return isDelivered;
  };
  await ring.world.pass(12_000);
  assert.deepEqual([...uncountedTerms], [0]);
});
