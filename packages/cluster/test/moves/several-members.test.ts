/** Tests requests that remove several members or set several weights, on topologies alone. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { planMemberChange } from '../../src/moves/change-plan.ts';
import { unfinishedMemberChanges } from '../../src/moves/unfinished-member-changes.ts';
import { cancelMemberChange, type MemberChangeRequest, startMemberChange } from '../../src/moves/requests.ts';
import type { Topology } from '../../src/topology/topology.ts';
import { ASKER, ringOf, settled, stocksOf } from './request-runs.ts';

const TWO_LEAVERS = { kind: 'remove', node: 'n5', others: ['n6'] } as const;

test('members that are removed together get one change each, and only their replicas move, once', () => {
  const ring = ringOf(6);
  const request = { ...TWO_LEAVERS, goal: 'few-moves' } as const;
  const started = startMemberChange(ring, request, ASKER);
  assert.equal(started.epoch, ring.epoch + 1);
  assert.deepEqual(
    started.changes?.map(({ id, node, replicas }) => `${id} ${node}: ${replicas}`),
    ['1 n5: 8', '2 n6: 8'],
  );
  const { topology, adds } = settled(started);
  assert.deepEqual([adds, planMemberChange(ring, request, stocksOf(ring)).replicas], [16, 16]);
  assert.deepEqual([topology.members.length, unfinishedMemberChanges(topology)], [4, []]);
});

test('cancelling one of the removals that began together keeps only that member', () => {
  const started = settled(startMemberChange(ringOf(6), TWO_LEAVERS, ASKER), 2).topology;
  const { topology } = settled(cancelMemberChange(started, 1, ASKER) ?? started);
  assert.equal(topology.members.map(({ id }) => id).join(' '), 'n1 n2 n3 n4 n5');
  assert.deepEqual(unfinishedMemberChanges(topology), []);
});

test('a request for several members is refused as a whole', () => {
  const removal = (...others: string[]): MemberChangeRequest => ({ ...TWO_LEAVERS, others });
  const refuses = (ring: Topology, request: MemberChangeRequest, why: RegExp, silent: string[] = []): void =>
    assert.throws(() => startMemberChange(ring, request, { ...ASKER, silent }), why);
  refuses(ringOf(6), removal('n6', 'n5'), /n5 is listed twice/);
  refuses(ringOf(6), removal('n7'), /n7 is not a member/);
  refuses(ringOf(5), removal('n4', 'n3'), /only 2 of its 3 replicas/);
  refuses(ringOf(5), removal('n4', 'n3', 'n2', 'n1'), /no member would be left/);
  refuses(ringOf(5, 2), removal('n4', 'n3'), /n5, n4, n3 are unreachable and have all replicas/, ['n3', 'n4', 'n5']);
  refuses(ringOf(4), { kind: 'weight', node: 'n1', weight: 2, others: [{ node: 'n1', weight: 3 }] }, /listed twice/);
});

test('the plan of a removal names each leaving member that is down', () => {
  const ring = ringOf(6);
  const { isDead, warnings } = planMemberChange(ring, TWO_LEAVERS, new Map([...stocksOf(ring)].toSpliced(4, 1)));
  assert.ok(isDead);
  assert.match(warnings.join('\n'), /^n5 is unreachable: writes stored only as hints/);
});

test('weights that change together move nothing if their ratios stay', () => {
  const others = ['n2', 'n3', 'n4'].map((node) => ({ node, weight: 200 }));
  const { topology, adds } = settled(
    startMemberChange(ringOf(4), { kind: 'weight', node: 'n1', weight: 200, others }, ASKER),
  );
  assert.deepEqual([adds, topology.members.map(({ weight }) => weight)], [0, [200, 200, 200, 200]]);
  assert.deepEqual(unfinishedMemberChanges(topology), []);
});
