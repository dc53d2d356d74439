/** Tests membership changes from request to completion, on topologies alone. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { writeU32 } from '@torc/base/bytes';
import { crc32c } from '@torc/base/crc32c';
import { CodecError } from '@torc/base/errors';
import { SimRandom } from '@torc/sim/random';
import { nextMemberChangeCompletionStep } from '../../src/moves/change-completion.ts';
import { planMemberChange, planWithinFreeSpace } from '../../src/moves/change-plan.ts';
import { planDcEvacuationFenceOrFailback, startDcEvacuationFenceOrFailback } from '../../src/moves/dc-requests.ts';
import { countedRows } from '../../src/placement/fault-tolerance.ts';
import { unfinishedMemberChanges } from '../../src/moves/unfinished-member-changes.ts';
import {
  additionOf,
  cancelMemberChange,
  MemberChangeRefusal,
  type MemberChangeRequest,
  setMemberChangePaused,
  startMemberChange,
} from '../../src/moves/requests.ts';
import { chooseVoters } from '../../src/moves/voters.ts';
import { decodeTopology, encodeTopology } from '../../src/topology/codec.ts';
import { withTargetPlacement } from '../../src/placement/target-placement.ts';
import { doublePartitions } from '../../src/topology/edits.ts';
import { labelOf, withLabel } from '../../src/topology/labels.ts';
import { changeReplicas } from '../../src/topology/replica-edits.ts';
import {
  formatReplicationFactor,
  parseReplicationFactor,
  replicationFactorOf,
} from '../../src/topology/replication-factor.ts';
import { placementClassNamed, type Topology } from '../../src/topology/topology.ts';
import { added, ASKER, GIB, ringOf, settled, stepped, stocksOf } from './request-runs.ts';

function replicasOf(factor: string): MemberChangeRequest {
  return { kind: 'replicas', factor: parseReplicationFactor(factor) };
}

function drawRequest(random: SimRandom, topology: Topology): MemberChangeRequest {
  const { id: node, dc, rack, host } = random.pick(topology.members);
  const id = `j${topology.nextActor}`;
  const add = added(
    id,
    random.pick([`${dc}/${rack}/${host}`, `${dc}/${rack}/${id}`, `${dc}/${id}/${id}`, `e/r/${id}`]),
  );
  return random.pick<MemberChangeRequest>([
    add,
    add,
    { kind: 'remove', node, allowsFewerCopies: random.chance(0.5) },
    { kind: 'replace', node, by: add.node },
    { kind: 'weight', node, weight: random.pick([0, 50, 300]) },
    { kind: 'rebalance' },
  ]);
}

function unlessRefused(topology: Topology, edit: () => Topology | undefined): Topology {
  try {
    return edit() ?? topology;
  } catch (error) {
    if (!(error instanceof MemberChangeRefusal)) throw error;
    return topology;
  }
}

test('a single membership change copies exactly as many replicas as its plan predicts', () => {
  for (let seed = 0; seed < 40; seed += 1) {
    const random = new SimRandom(seed);
    let topology = ringOf(1 + random.below(5), 1 + random.below(4));
    for (let count = 0; count < 5; count += 1) {
      const [last, request] = [topology, drawRequest(random, topology)];
      const started = unlessRefused(last, () => startMemberChange(last, request, ASKER));
      if (started === last) continue;
      const end = settled(started);
      assert.equal(end.adds, planMemberChange(last, request, stocksOf(last)).replicas, `seed ${seed}`);
      assert.equal(end.adds, started.changes?.at(-1)?.replicas, `seed ${seed}`);
      topology = end.topology;
    }
  }
});

test('overlapping, paused and cancelled membership changes all end with replicas at the target placement', () => {
  for (let seed = 0; seed < 60; seed += 1) {
    const random = new SimRandom(seed);
    let topology = startMemberChange(ringOf(1 + random.below(5), 1 + random.below(4)), { kind: 'rebalance' }, ASKER);
    for (let count = 0; count < 10; count += 1) {
      const [last, id] = [topology, 1 + random.below(topology.changes?.length ?? 1)];
      const start = (): Topology => startMemberChange(last, drawRequest(random, last), ASKER);
      const edits = [
        start,
        start,
        () => startMemberChange(last, replicasOf(random.pick(['1', '2', '3', '5', 'd=2', 'd=2,e=1', 'e=1'])), ASKER),
        () => cancelMemberChange(last, id, ASKER),
        () => setMemberChangePaused(last, id, true, ASKER),
      ];
      topology = settled(unlessRefused(last, random.pick(edits)), random.below(5)).topology;
      if (count === 5 && seed % 4 === 0) topology = doublePartitions(topology);
    }
    for (const { id, state } of unfinishedMemberChanges(topology)) {
      if (state === 'paused') topology = setMemberChangePaused(topology, id, false, ASKER) as Topology;
    }
    topology = settled(topology).topology;
    const { homes, placements } = placementClassNamed(topology, 'main');
    assert.deepEqual(unfinishedMemberChanges(topology), [], `seed ${seed}`);
    assert.deepEqual(
      placements.map(({ replicas }) => replicas.map(({ actor }) => actor)),
      homes,
      `seed ${seed}`,
    );
    assert.ok(
      topology.members.every(({ state }) => state === 'active'),
      `seed ${seed}`,
    );
    assert.deepEqual(decodeTopology(encodeTopology(topology)), topology);
  }
});

test('a rejected membership request has an error code, and a message that suggests a remedy', () => {
  const refuses = (
    ring: Topology,
    request: MemberChangeRequest,
    code: string,
    message: RegExp,
    stocks = stocksOf(ring),
  ): void => assert.throws(() => planMemberChange(ring, request, stocks), { code, message });
  const remove = { kind: 'remove', node: 'n1' } as const;
  refuses(ringOf(3), remove, 'copies', /2 of its 3 replicas: add a node on another host first, or/);
  refuses(ringOf(3), { kind: 'weight', node: 'n1', weight: 0 }, 'copies', /2 of its 3 replicas/);
  refuses(ringOf(1), { ...remove, allowsFewerCopies: true }, 'copies', /no member would be left/);
  const byDc = [
    { dc: 'a', replicaCount: 2 },
    { dc: 'b', replicaCount: 1 },
  ];
  refuses(ringOf(['a/r/1', 'a/r/2', 'b/r/3', 'b/r/4'], 3, byDc), remove, 'copies', /on another host in a first/);
  refuses(ringOf(3), { kind: 'remove', node: 'x' }, 'unknown', /the members are n1, n2, n3/);
  refuses(ringOf(3), added('n2'), 'invalid', /n2 is already a member/);
  const tight = stocksOf(ringOf(4), { storedBytes: 3 * GIB, freeBytes: GIB });
  refuses(
    ringOf(4),
    remove,
    'room',
    /n2 would receive 1024 MiB and needs 2048 MiB free for that: free 1024 MiB/,
    tight,
  );
  refuses(ringOf(2, 1), remove, 'copies', /n1 is unreachable and has the only replica of 8 partitions/, new Map());
});

test('a change plan shows the bytes to copy, the balance and the constraints that cannot be met', () => {
  const ring = ringOf(['d/r1/1', 'd/r1/2', 'd/r2/3']);
  const plan = planMemberChange(ring, added('n4', 'd/r2/4'), stocksOf(ring));
  assert.deepEqual([plan.replicas, plan.bytes, plan.imbalanceAfter], [12, 0.75 * GIB, 0]);
  assert.deepEqual(plan.violations, ['class main: 3 replicas of a partition are in only 2 racks']);
  assert.deepEqual(
    plan.members.map(({ replicasBefore, replicasAfter }) => [replicasBefore, replicasAfter]),
    [
      [16, 12],
      [16, 12],
      [16, 12],
      [0, 12],
    ],
  );
});

test('a leaving member is removed only once it reports its hints delivered, and an outdated report is ignored', () => {
  const first = startMemberChange(ringOf(4), { kind: 'weight', node: 'n4', weight: 0 }, ASKER);
  const leaving = startMemberChange(settled(first).topology, { kind: 'remove', node: 'n4' }, ASKER);
  const facts = { down: new Set<number>(), timedOut: new Set<number>(), up: new Set([1, 2, 3, 4]), wallMs: 0 };
  assert.equal(nextMemberChangeCompletionStep(leaving, { ...facts, drained: new Map([[4, 1]]) }), undefined);
  assert.equal(nextMemberChangeCompletionStep(leaving, { ...facts, drained: new Map([[4, 2]]) })?.members.length, 3);
});

test('voters are spread over data centres, and a member that is down gets no vote', () => {
  const ring = ringOf(['a/r/1', 'a/r/2', 'a/r/3', 'a/r/4', 'b/r/5', 'b/r/6', 'c/r/7']);
  assert.deepEqual(chooseVoters(ring, new Set([1, 2, 3, 4, 5, 6, 7])), [1, 2, 5, 6, 7]);
  assert.deepEqual(chooseVoters(ring, new Set([1, 2, 3, 4, 5])), [1, 2, 3, 4, 5]);
  assert.deepEqual(chooseVoters({ ...ring, voters: [1] }, new Set([1, 2])), [1]);
});

test('no host gets two voters, even while another host is down', () => {
  const ring = ringOf(['a', 'a', 'a', 'b', 'c', 'c'].map((host) => `d/r/${host}`));
  assert.deepEqual(settled(startMemberChange(ring, { kind: 'rebalance' }, ASKER)).topology.voters, [1, 4, 5]);
  assert.deepEqual(chooseVoters(ring, new Set([2, 3, 5, 6])), [2, 4, 5]);
});

const THREE_JOINERS = [0, 1, 2].map((n) => added(`j${n}`, `d/r/h${n}`).node);

test('nodes that are added together join in one epoch, and copy only the replicas that they keep', () => {
  const ring = ringOf(3);
  for (const nodes of [THREE_JOINERS, ['j0', 'j1', 'j2'].map((id) => added(id).node)]) {
    const joiners = new Map([['j1', { notes: ['only for j1'] }]]);
    const started = startMemberChange(ring, additionOf(nodes), { ...ASKER, joiners });
    assert.equal(started.epoch, ring.epoch + 1);
    assert.deepEqual(
      started.changes?.map(({ id, node, replicas, log }) => `${id} ${node}: ${replicas} replicas, ${log.length} lines`),
      ['1 j0: 8 replicas, 1 lines', '2 j1: 8 replicas, 2 lines', '3 j2: 8 replicas, 1 lines'],
    );
    const { topology, adds } = settled(started);
    assert.deepEqual([adds, unfinishedMemberChanges(topology)], [24, []]);
  }
});

test('cancelling one of the nodes that were added together keeps the others', () => {
  const started = settled(startMemberChange(ringOf(3), additionOf(THREE_JOINERS), ASKER), 2).topology;
  const { topology } = settled(cancelMemberChange(started, 2, ASKER) ?? started);
  assert.equal(topology.members.map(({ id }) => id).join(' '), 'n1 n2 n3 j0 j2');
  assert.deepEqual(unfinishedMemberChanges(topology), []);
});

function grown(): Topology {
  return withLabel(startMemberChange(ringOf(2), added('n3'), ASKER, 1000), 'autoscaler', 'n2');
}

test('a version 3 topology is decoded from and encoded to the bytes of its fixture', () => {
  const bytes = new Uint8Array(readFileSync(new URL('../fixtures/topology-3', import.meta.url)));
  const read = decodeTopology(bytes);
  assert.deepEqual(
    [read.members[2]?.address, labelOf(read, 'autoscaler'), read.changes?.[0]?.bytes],
    ['n3:6379', 'n2', 16_000],
  );
  const { allowsCollections: _, ...older } = grown();
  assert.deepEqual(encodeTopology({ ...older, formatNumber: 4 }), bytes);
});

test('mutated version 3 bytes with a valid checksum are rejected, or re-encode identically', () => {
  const random = new SimRandom('version 3');
  const bytes = encodeTopology(grown());
  for (let count = 0; count < 3000; count += 1) {
    const changed = bytes.with(random.below(bytes.length), random.below(random.pick([4, 256])));
    writeU32(changed, changed.length - 4, crc32c(changed, 0, changed.length - 4));
    try {
      assert.deepEqual(encodeTopology(decodeTopology(changed)), changed);
    } catch (error) {
      assert.ok(error instanceof CodecError, String(error));
    }
  }
});

test('rebalancing a large ring regroups its replicas, and copies only the planned replicas', () => {
  const places = Array.from({ length: 16 }, (_, n) => `d/r${n % 4}/h${n % 12}`);
  const topology = ringOf(places, 3, [], 7);
  const plan = planMemberChange(topology, { kind: 'rebalance' }, stocksOf(topology));
  assert.match(
    plan.warnings.join(),
    /^class main: replicas will be regrouped: .* to 2\.\d members on average instead of [6-9]\.\d$/,
  );
  const end = settled(startMemberChange(topology, { kind: 'rebalance' }, ASKER));
  assert.deepEqual(unfinishedMemberChanges(end.topology), []);
  assert.equal(end.adds, plan.replicas);
  const again = planMemberChange(end.topology, { kind: 'rebalance' }, stocksOf(topology));
  assert.deepEqual([again.replicas, again.warnings], [0, []]);
});

test('in a scattered ring, removing a node or data centre moves only its replicas, and suggests a rebalance', () => {
  const places = Array.from({ length: 16 }, (_, n) => `d${n < 15 ? n % 3 : 3}/r/h${n}`);
  const topology = ringOf(places, 3, [], 8);
  const share = (3 * 256) / 16;
  const removal = planMemberChange(topology, { kind: 'remove', node: 'n16' }, stocksOf(topology));
  assert.equal(removal.replicas, share);
  assert.match(
    removal.warnings.join(),
    /members on average: after your last membership change, torc rebalance reduces that to 2\.\d,/,
  );
  const request = { action: 'evacuate', dc: 'd3' } as const;
  const change = planDcEvacuationFenceOrFailback(
    topology,
    request,
    new Set(topology.members.map(({ actor }) => actor)),
  );
  assert.equal(startDcEvacuationFenceOrFailback(change, request, ASKER, 0).changes?.at(-1)?.replicas, share);
});

test('a pause also stops the moves between other members, and the change waits for them', () => {
  const scattered = ringOf(hostsIn('aaaaaaaa'), 3, [], 6);
  const grouped = settled(startMemberChange(scattered, { kind: 'rebalance' }, ASKER)).topology;
  const begun = startMemberChange(grouped, { kind: 'remove', node: 'n8' }, ASKER);
  const { id, replicas } = begun.changes?.at(-1) ?? assert.fail();
  assert.ok(replicas > (3 * 64) / 8, 'not only the replicas of n8 move');
  const paused = setMemberChangePaused(begun, id, true, ASKER) ?? assert.fail();
  assert.equal(settled(paused).adds, 0);
  const end = settled(begun);
  assert.deepEqual([end.adds, unfinishedMemberChanges(end.topology)], [replicas, []]);
});

test('a ring with full disks grows by copying replicas only to the new node', () => {
  const grouped = settled(
    startMemberChange(ringOf(hostsIn('aaaaaa'), 3, [], 6), { kind: 'rebalance' }, ASKER),
  ).topology;
  const receiversWith = (freeBytes: number) => {
    const usages = stocksOf(grouped, { storedBytes: 85 * GIB, freeBytes });
    const { plan } = planWithinFreeSpace(added('new', 'a/r/new'), (one) => planMemberChange(grouped, one, usages));
    return [...new Set(plan.transfers.map(({ to }) => to))];
  };
  assert.ok(receiversWith(100 * GIB).length > 1);
  assert.deepEqual(receiversWith(15 * GIB), ['new']);
});

test('an evacuation waits for a dead receiver while the data centre has replicas', () => {
  const topology = ringOf(hostsIn('aaab'));
  const request = { action: 'evacuate', dc: 'b' } as const;
  const plan = planDcEvacuationFenceOrFailback(topology, request, new Set([1, 2, 3, 4]));
  const stalled = settled(startDcEvacuationFenceOrFailback(plan, request, ASKER, 0), 500, [3], [3]).topology;
  assert.equal(outcomeOf(stalled), '3: aab: running');
  assert.equal(outcomeOf(settled(stalled).topology), '3: aaa: done');
});

test('a cancelled evacuation ends without a dead receiver, even if its partitions keep their new target', () => {
  const request = { action: 'evacuate', dc: 'b' } as const;
  const topology = ringOf(hostsIn('aaabb'), 4, [], 0);
  const dead = [1, 2, 3].filter((actor) => !countedRows(topology).flat().includes(actor));
  const plan = planDcEvacuationFenceOrFailback(topology, request, new Set([1, 2, 3, 4, 5]));
  const cancelled = cancelMemberChange(startDcEvacuationFenceOrFailback(plan, request, ASKER, 0), 1, ASKER) as Topology;
  assert.equal(outcomeOf(settled(cancelled, 500, dead, dead).topology), '4: aab: cancelled');
});

test('a rebalance ends without a receiver only if it has timed out and does not reply', () => {
  const all = new Set([1, 2, 3, 4]);
  const begin = (topology: Topology, action: 'evacuate' | 'failback'): Topology => {
    const request = { action, dc: 'b' };
    return startDcEvacuationFenceOrFailback(planDcEvacuationFenceOrFailback(topology, request, all), request, ASKER, 0);
  };
  const failback = begin(settled(begin(ringOf(hostsIn('aaab')), 'evacuate')).topology, 'failback');
  const facts = { down: new Set([4]), timedOut: new Set([4]), up: new Set([1, 2, 3]), drained: new Map(), wallMs: 0 };
  assert.equal(nextMemberChangeCompletionStep(failback, { ...facts, timedOut: new Set() }), undefined);
  assert.equal(nextMemberChangeCompletionStep(failback, { ...facts, up: all }), undefined);
  const ended = nextMemberChangeCompletionStep(failback, facts)?.changes?.at(-1);
  assert.equal(ended?.state, 'done');
  assert.match(ended.log.at(-1)?.text ?? '', /^done, but unreachable members .*: n4$/);
});

/** Members on hosts of their own, in one data centre for each letter. */
function hostsIn(dcs: string): string[] {
  return dcs.split('').map((dc, n) => `${dc}/r/h${n}`);
}

/** The factor, the data centres of the partitions' replicas, and the states of the changes. */
function outcomeOf(topology: Topology): string {
  const dcsOf = (row: readonly number[]): string =>
    row
      .map((actor) => topology.members[actor - 1]?.dc ?? '')
      .sort()
      .join('');
  const rows = [...new Set(countedRows(topology).map(dcsOf))].sort();
  return `${formatReplicationFactor(replicationFactorOf(topology))}: ${rows.join()}: ${topology.changes?.map(({ state }) => state).join()}`;
}

test('any replication factor leads to any other, with the copies and drops of its plan', () => {
  const factors = ['1', '2', '5', '7', 'a=3', 'c=1', 'a=3,b=2', 'a=1,b=2,c=2'];
  for (const from of factors.map(parseReplicationFactor)) {
    const ring = ringOf(hostsIn('aaabbcc'), from.replicaCount, from.replicaCountByDc, 3);
    for (const to of factors) {
      const plan = planMemberChange(ring, replicasOf(to), stocksOf(ring));
      const { topology, adds } = settled(startMemberChange(ring, replicasOf(to), ASKER));
      const { replicaCount, replicaCountByDc } = parseReplicationFactor(to);
      const row = replicaCountByDc.map((one) => one.dc.repeat(one.replicaCount)).join('') || `[abc]{${to}}`;
      assert.match(outcomeOf(topology), new RegExp(`^${to}: ${row}(,${row})*: done$`));
      const drops = 8 * Math.max(from.replicaCount - replicaCount, 0);
      assert.deepEqual(
        [plan.replicas, plan.replication?.drops, topology.changes?.[0]?.replicas],
        [adds, drops, adds + drops],
      );
    }
  }
});

test('the plan of a replication factor names the failures that it survives, and its weaknesses', () => {
  const ring = ringOf(hostsIn('aaabbcc'));
  const cases = [
    ['a=2,b=2,c=1', 2, 'abc', /^$/],
    ['a=3,b=2', 2, 'bc', /^a holds a majority.*c lacks replicas/],
    ['a=2,b=2', 1, 'c', /^4 replicas .* than 3.*a holds half.*b holds half/],
    ['a=1', 0, 'bc', /^with 1 replica.*a holds all.*levels above 1 will be rejected/],
    ['a=2', 0, 'bc', /^2 replicas survive a lost disk/],
    ['7', 3, 'abc', /^the voters can lose their majority with 3 of their hosts/],
  ] as const;
  for (const [factor, hosts, dcs, warning] of cases) {
    const { replication, warnings } = planMemberChange(ring, replicasOf(factor), stocksOf(ring));
    assert.deepEqual(replication?.after.survives, { hosts, anyRack: dcs === 'abc', dcs: dcs.split('') }, factor);
    assert.match(warnings.join(), warning);
  }
  assert.throws(() => startMemberChange(ring, replicasOf('8'), ASKER), /the ring has only 7 of 8/);
  assert.throws(() => startMemberChange(ring, replicasOf('a=3,b=3'), ASKER), /b has only 2 of 3/);
  assert.throws(() => startMemberChange(ring, replicasOf('a=3,x=1'), ASKER), /data centre x.*choose from a, b, c/);
});

test('a falling replication factor drops a few replicas at a time, and can be paused and cancelled', () => {
  const begun = settled(startMemberChange(ringOf(5, 5, [], 6), replicasOf('1'), ASKER), 1).topology;
  assert.equal(countedRows(begun).flat().length, 5 * 64 - 16);
  const paused = setMemberChangePaused(begun, 1, true, ASKER) as Topology;
  assert.equal(stepped(paused).next, undefined);
  const superseded = startMemberChange(paused, replicasOf('3'), ASKER);
  const cancelled = cancelMemberChange(superseded, 2, ASKER) as Topology;
  assert.equal(outcomeOf(settled(cancelled).topology), '5: ddddd: cancelled,cancelled');
});

test('a falling replication factor drops dead replicas first, and never leaves a dead majority', () => {
  const begun = startMemberChange(ringOf(hostsIn('aaabb'), 5), replicasOf('a=3'), ASKER);
  assert.equal(outcomeOf(settled(begun, 500, [5]).topology), 'a=3: aaa: done');
  assert.equal(outcomeOf(settled(begun, 500, [1]).topology), 'a=3: aaabb: running');
  assert.equal(outcomeOf(settled(begun, 500, [1, 2, 5]).topology), 'a=3: aaabb: running');
});

test('a change of the replication factor waits for its replicas and its voters', () => {
  const rising = startMemberChange(ringOf(5), replicasOf('5'), ASKER);
  assert.equal(outcomeOf(settled(rising, 500, [5]).topology), '5: dddd,ddddd: running');
  const begun = startMemberChange(ringOf(hostsIn('aaabbb')), replicasOf('a=2,b=3'), ASKER);
  const done = settled(begun).topology;
  assert.deepEqual(done.voters, [1, 2, 4, 5, 6]);
  assert.equal(outcomeOf(settled({ ...begun, classes: done.classes }, 500, [6]).topology), 'a=2,b=3: aabbb: running');
});

test('neither a rebalance nor its cancellation ends a change of the replication factor', () => {
  const begun = startMemberChange(ringOf(hostsIn('aaabbb')), replicasOf('b=3'), ASKER);
  const cancelled = cancelMemberChange(startMemberChange(begun, { kind: 'rebalance' }, ASKER), 2, ASKER) as Topology;
  assert.equal(outcomeOf(settled(cancelled).topology), 'b=3: bbb: done,cancelled');
});

for (const action of ['fence', 'evacuate'] as const) {
  test(`${action} reverses a change of the replication factor only if that saves replicas`, () => {
    const request = { action, dc: 'b' };
    const begin = (from: string, to: string): Topology => {
      const { replicaCount, replicaCountByDc } = parseReplicationFactor(from);
      return startMemberChange(ringOf(hostsIn('aaabb'), replicaCount, replicaCountByDc), replicasOf(to), ASKER);
    };
    const spreading = begin('a=3', 'a=1,b=2');
    const cancelling = cancelMemberChange(settled(begin('a=1,b=2', 'a=3'), 3).topology, 1, ASKER);
    for (const [topology, outcome, warning] of [
      [spreading, 'a=3: aaa: cancelled,done', /^change 1 will be cancelled.*a=1,b=2 .* only 1 of its 3 replicas/],
      [setMemberChangePaused(spreading, 1, true, ASKER), 'a=3: aaa: cancelled,done', /will be cancelled/],
      [cancelling, 'a=3: aaa: done,done', /^change 1 will be resumed/],
      [begin('a=3', 'a=2'), 'a=2: aa: done,done', /^$/],
      [begin('a=3', 'a=3,b=2'), 'a=3,b=2: aaa: done,done', /^$/],
    ] as const) {
      const plan = planDcEvacuationFenceOrFailback(topology as Topology, request, new Set([1, 2, 3]));
      const next = startDcEvacuationFenceOrFailback(plan, request, ASKER, 0);
      assert.equal(next.epoch - 1, topology?.epoch);
      assert.equal(outcomeOf(settled(next, 500, action === 'fence' ? [4, 5] : []).topology), outcome);
      assert.match(plan.reversal?.warning ?? '', warning);
    }
  });
}

for (const [name, from, request, size] of [
  ['rebalance', 3, { kind: 'rebalance' }, 3],
  ['rise from 3 to 5 replicas', 3, replicasOf('5'), 5],
  ['fall from 5 to 3 replicas', 5, replicasOf('3'), 5],
  ['fall from 3 replicas to 1', 3, replicasOf('1'), 3],
] as const) {
  test(`during a paused ${name}, spares replace dead replicas and other partitions stay in place`, () => {
    const paused = setMemberChangePaused(
      startMemberChange(ringOf(7, from), request, ASKER),
      1,
      true,
      ASKER,
    ) as Topology;
    const dead = from === 5 ? [1, 2] : [1];
    const isDead = (actor: number): boolean => dead.includes(actor);
    const after = countedRows(settled(paused, 500, dead, dead).topology);
    for (const [at, row] of countedRows(paused).entries()) {
      if (row.some(isDead)) assert.deepEqual([after[at]?.length, after[at]?.some(isDead)], [size, false]);
      else assert.deepEqual(new Set(after[at]), new Set(row));
    }
  });
}

test('while the replication factor rises, spares stand in for dead receivers of their own data centre', () => {
  const ring = ringOf(hostsIn('aaaabbb'), 3, [{ dc: 'a', replicaCount: 3 }]);
  const rising = startMemberChange(ring, replicasOf('a=3,b=2'), ASKER);
  const spared = settled(rising, 500, [1, 5], [1, 5]).topology;
  assert.match(outcomeOf(spared), /: aaabb:/);
  assert.deepEqual(new Set(countedRows(spared).flat()), new Set([2, 3, 4, 6, 7]));
  assert.deepEqual(countedRows(settled(spared).topology), rising.classes[0]?.homes);
  assert.match(outcomeOf(settled(rising, 500, [5, 6], [5, 6]).topology), /: aaab: running/);
});

test('the limit on drops does not hold back those of dead replicas', () => {
  const falling = startMemberChange(ringOf(5, 5, [], 6), replicasOf('3'), ASKER);
  assert.deepEqual(new Set(countedRows(settled(falling, 1, [5], [5]).topology).flat()), new Set([1, 2, 3, 4]));
});

test('the limit on drops does not keep rebuilt replicas from counting', () => {
  const rising = startMemberChange(ringOf(2, 1, [], 6), replicasOf('2'), ASKER);
  const adds = countedRows(rising).map(
    ([holder], partition) => ({ kind: 'add', placementClass: 'main', partition, to: holder === 1 ? 2 : 1 }) as const,
  );
  assert.equal(outcomeOf(settled(changeReplicas(rising, adds), 1).topology), '2: dd: running');
});

test('a version 7 topology is decoded from and encoded to the bytes of its fixture', () => {
  const topology = { ...startMemberChange(ringOf(hostsIn('aaabb')), replicasOf('a=3,b=2'), ASKER), formatNumber: 7 };
  const bytes = new Uint8Array(readFileSync(new URL('../fixtures/topology-7', import.meta.url)));
  assert.equal(bytes[8], 7);
  assert.deepEqual(decodeTopology(bytes), topology);
  assert.deepEqual(encodeTopology(topology), bytes);
});

test('a topology of format number 8 is decoded from and encoded to the bytes of its fixture', () => {
  const topology = {
    ...withTargetPlacement(ringOf(hostsIn('aaabb'))),
    formatNumber: 8,
    allowsCollections: true as const,
  };
  const bytes = new Uint8Array(readFileSync(new URL('../fixtures/topology-8', import.meta.url)));
  assert.deepEqual([bytes[8], bytes[10]], [7, 8]);
  assert.deepEqual(decodeTopology(bytes), topology);
  assert.deepEqual(encodeTopology(topology), bytes);
});
