/** Paged lists, and checks of their replicas on a simulated ring. */
import assert from 'node:assert/strict';
import { checkCollections } from '@torc/node/collector/check-collections';
import { collectionPageBucketOf } from '@torc/storage/key';
import { sendPipeline, generateListElements } from '@torc/sim/workloads/list-client';
import type { ClusterWorld } from '@torc/sim/cluster/cluster-world';
import { convergenceProblems } from '@torc/sim/cluster/convergence';
import type { SimMember } from '@torc/sim/cluster/sim-member';

export const LIST_ELEMENTS: string = generateListElements('e', 150);

export function memberAt({ members }: ClusterWorld, index: number): SimMember {
  return members[index] ?? assert.fail(`there is no member ${index}`);
}

export function pageCount({ running }: SimMember, db = 0): number {
  return running.node.engine.valueCount(collectionPageBucketOf(db));
}

/** Waits until the ring is at rest, and checks that every member has valid trees and no other pages. */
export async function assertCollectionsIntact(world: ClusterWorld): Promise<void> {
  await world.until(() => convergenceProblems(world, []).length === 0, { stepMs: 100 });
  await world.pass(2000);
  await world.until(() => world.members.every(({ running }) => running.node.collector.isIdle));
  await world.pass(200);
  for (const member of world.members) {
    const { broken, unreachable } = checkCollections(member.running.node.engine);
    assert.deepEqual({ broken, unreachable }, { broken: [], unreachable: [] }, member.id);
  }
}

/** Checks that each member answers a read at level `one`, which uses its own copy if it has one. */
export async function assertList(world: ClusterWorld, key: string, wanted: string, db = 0): Promise<void> {
  for (const member of world.members) {
    const replies = await sendPipeline(world, member, `SELECT ${db}`, 'TORC.LEVEL READ one', `LRANGE ${key} 0 -1`);
    assert.equal(replies.at(-1), wanted, `${key} on ${member.id}`);
  }
}
