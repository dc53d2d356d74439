/** What a membership request proposes to the voters, tested without a running ring. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Clock } from '@torc/base/ports/clock';
import { withFormats } from '@torc/cluster/format-upgrades';
import { withUnshardedPlacementClass } from '@torc/cluster/layout/unsharded-class';
import { withReplicationFactor } from '@torc/cluster/moves/replication-change';
import { MemberChangeRefusal } from '@torc/cluster/moves/requests';
import { DEFAULT_REPLICAS } from '@torc/cluster/topology/replication-factor';
import { memberOf, MIN_FORMAT_FOR_REPLICATION_CHANGES, type Topology } from '@torc/cluster/topology/topology';
import { firstTopology } from '@torc/ring/membership/first-topology';
import type { TopologyChange } from '@torc/ring/membership/topology-change-proposer';
import type { RingMember } from '../../src/member.ts';
import { MembershipApi } from '../../src/moves/membership-api.ts';

const PLACE = { rack: 'r', dc: 'd', weight: 100 };
const RING = withFormats(
  withUnshardedPlacementClass(
    firstTopology(
      'ring',
      ['n1', 'n2', 'n3', 'n4'].map((id) => ({ ...PLACE, id, host: id })),
      { partitionBits: 3 },
    ),
  ),
);
const REPLACE = { kind: 'replace', node: 'n4', by: { ...PLACE, id: 'n5', host: 'n5', address: 'n5:6379' } } as const;

/** The API of a member that knows `RING`. Its proposals are applied to `agreed`, recorded, and then rejected. */
function apiOver(agreed: Topology): { api: MembershipApi; proposals: (Topology | undefined)[] } {
  const proposals: (Topology | undefined)[] = [];
  const usages = new Map(RING.members.map(({ actor }) => [actor, { storedBytes: 6e6, freeBytes: 1e12 }]));
  const member = {
    ring: { topology: RING, self: RING.members[0], member: (actor: number) => memberOf(RING, actor) },
    node: { probe: { planted: () => false } },
    mover: { queries: { queryDiskUsage: () => Promise.resolve(usages) } },
    databases: { collect: () => Promise.resolve(new Map()) },
    peers: { stallWarnings: { announce: () => {} } },
    changes: {
      propose: (change: TopologyChange) => {
        proposals.push(change(agreed));
        return Promise.reject(new MemberChangeRefusal('unavailable', 'no voters'));
      },
    },
  };
  const clock = { monotonicMs: () => 0, wallMs: () => 0 };
  return { api: new MembershipApi(member as unknown as RingMember, clock as Clock), proposals };
}

test('a joining node is checked against the topology that its admission would change', async () => {
  const { api, proposals } = apiOver(withReplicationFactor(RING, DEFAULT_REPLICAS));
  const tooOld = { refused: 'invalid', message: 'n5 is too old' } as const;
  const outcome = await api.apply(REPLACE, {
    refusalIn: ({ formatNumber }) => (formatNumber >= MIN_FORMAT_FOR_REPLICATION_CHANGES ? tooOld : undefined),
  });
  assert.deepEqual([outcome, proposals.length], [tooOld, 0]);
});

test('a change records the bytes of its plan', async () => {
  const { api, proposals } = apiOver(RING);
  const request = { kind: 'weight', node: 'n4', weight: 50 } as const;
  const plan = await api.plan(request);
  await api.apply(request);
  assert.ok('bytes' in plan && plan.bytes > 0);
  assert.equal(proposals[0]?.changes?.at(-1)?.bytes, plan.bytes);
});
