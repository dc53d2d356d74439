/** The steps by which a database with data changes its layout. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { buildInitialTopology } from '@torc/sim/cluster/cluster-world';
import {
  nextShardingLayoutChangeStep,
  abortShardingLayoutSwitch,
  beginShardingLayoutSwitch,
  withShardingLayoutChangeRequests,
  withShardingLayoutStagingClass,
  completeShardingLayoutSwitch,
} from '../../src/layout/steps.ts';
import type { ShardingLayout } from '../../src/topology/database-layout.ts';
import { withNextEpoch } from '../../src/topology/edits.ts';
import {
  hasShardingLayoutStagingClass,
  isShardingRequested,
  pendingShardingLayoutSwitchOf,
  shardingLayoutSwitchFailureOf,
  shardingLayoutChangeRequestsOf,
  SHARDING_LAYOUT_STAGING_CLASS,
} from '../../src/layout/change-state.ts';
import { withLabel } from '../../src/topology/labels.ts';
import { changeReplicas } from '../../src/topology/replica-edits.ts';
import { type Topology, UNSHARDED_PLACEMENT_CLASS } from '../../src/topology/topology.ts';

const TO_UNSHARDED = { db: 0, to: UNSHARDED_PLACEMENT_CLASS };
const WITH_KEYS = { isEmpty: false };

function ringOf(members: number): Topology {
  return buildInitialTopology({
    members: Array.from({ length: members }, (_, n) => ({ id: `n${n}`, host: `h${n}`, rack: 'r', dc: 'd', weight: 1 })),
    partitionBits: 3,
    classes: [{ name: 'default', replicaCount: 3, replicaCountByDc: [] }],
    buckets: [{ name: 'default', db: 0, conflict: 'latest', placementClass: 'default' }],
  });
}

function requested(topology: Topology, layout: ShardingLayout): Topology {
  return withShardingLayoutChangeRequests(topology, [{ db: 0, layout }]) ?? assert.fail('the request changed nothing');
}

function numbersOf({ classes }: Topology): number[] {
  return classes.flatMap(({ placements }) => placements.map(({ number }) => number));
}

test('unsharding a database takes one step if no data must move', () => {
  const before = requested(ringOf(3), 'unsharded');
  assert.deepEqual(nextShardingLayoutChangeStep(before), { kind: 'switch', ...TO_UNSHARDED });
  const after = completeShardingLayoutSwitch(beginShardingLayoutSwitch(before, TO_UNSHARDED, 0), WITH_KEYS);
  assert.deepEqual([shardingLayoutChangeRequestsOf(after), nextShardingLayoutChangeStep(after)], [[], undefined]);
  assert.deepEqual([isShardingRequested(after, 0), isShardingRequested(requested(after, 'sharded'), 0)], [false, true]);
});

test("switching a database's sharding layout fails if the topology was edited after the switch began", () => {
  const attempt = beginShardingLayoutSwitch(requested(ringOf(3), 'unsharded'), TO_UNSHARDED, 0);
  assert.throws(() => completeShardingLayoutSwitch(withNextEpoch(attempt, {}), WITH_KEYS), /directly follows/);
});

test('unsharding a database does not proceed while a replica is being rebuilt', () => {
  const loss = { kind: 'rebuilding', placementClass: 'default', partition: 5, actor: 2 } as const;
  assert.equal(nextShardingLayoutChangeStep(changeReplicas(requested(ringOf(3), 'unsharded'), [loss])), undefined);
});

test('unsharding a database onto other nodes creates a temporary replica placement, removed on cancellation', () => {
  const before = requested(ringOf(5), 'unsharded');
  assert.equal(nextShardingLayoutChangeStep(before)?.kind, 'stage');
  const staging = withShardingLayoutStagingClass(before, 0);
  assert.deepEqual(nextShardingLayoutChangeStep(staging), { kind: 'switch', db: 0, to: SHARDING_LAYOUT_STAGING_CLASS });
  const step = nextShardingLayoutChangeStep(requested(staging, 'sharded'));
  assert.ok(step?.kind === 'edit' && !hasShardingLayoutStagingClass(step.next));
  assert.ok(Math.min(...numbersOf(step.next)) > Math.max(...numbersOf(staging)));
});

test("an attempt's timeout follows the round trip, and doubles up to a limit after attempts that used it up", () => {
  let topology = requested(ringOf(3), 'unsharded');
  const timeoutsMs = [10, 2400, 4800, 8000, 8000].map((elapsedMs) => {
    const begun = beginShardingLayoutSwitch(topology, TO_UNSHARDED, 200);
    const attempt = pendingShardingLayoutSwitchOf(begun) ?? assert.fail('no attempt has begun');
    topology = abortShardingLayoutSwitch(begun, attempt, 'slow', elapsedMs) ?? assert.fail('the attempt goes on');
    return attempt.timeoutMs;
  });
  assert.deepEqual(timeoutsMs, [2400, 2400, 4800, 8000, 8000]);
  assert.equal(shardingLayoutSwitchFailureOf(requested(topology, 'sharded'), 0), undefined);
});

test('the failure of an attempt whose label has no timeout is recorded once, with a printable reason', () => {
  const before = requested(ringOf(3), 'unsharded');
  const begun = withLabel(before, 'layout-attempt', `${before.epoch + 1} 0 unsharded`);
  const attempt = pendingShardingLayoutSwitchOf(begun) ?? assert.fail('no attempt has begun');
  const recorded = abortShardingLayoutSwitch(begun, attempt, 'n1 is\nslow', 0) ?? assert.fail('nothing was recorded');
  const expected = { db: 0, count: 1, epoch: attempt.epoch, neededMs: 500, reason: 'n1 is?slow' };
  assert.deepEqual(shardingLayoutSwitchFailureOf(recorded, 0), expected);
  assert.equal(abortShardingLayoutSwitch(recorded, attempt, 'again', 0), undefined);
});
