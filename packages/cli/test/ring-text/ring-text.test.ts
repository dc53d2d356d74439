/**
 * Tests the output of `torc ring` and `torc status`: the ring diagram, the replica balance, and the list of problems.
 */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { AskError } from '@torc/server/net/ask-server';
import type { NodeStatus } from '@torc/server/status';
import type { NodeStatusWithClockOffset } from '@torc/server/health/cluster-view';
import { ringProblems } from '@torc/server/health/problems';
import {
  mergePartitionLeaderReports,
  type ClusterView,
  type ReportedRingStatus,
} from '@torc/server/health/cluster-view';
import { replicationBacklogTotal, replicationBacklogOf } from '@torc/server/health/replication-backlog';
import { noSpaceByKind } from '@torc/server/directory/disk-space';
import { drawRing } from '../../src/ring-text/ring-picture.ts';
import { replicaBalanceOf, ringText } from '../../src/ring-text/ring-text.ts';
import { statusText } from '../../src/ring-text/status-text.ts';

const LEADERS: ReportedRingStatus['leaders'] = {
  leads: 32,
  follows: 32,
  leaderless: 0,
  behind: {},
  missed: {},
  differing: {},
  frames: { last: 0, replicated: 0 },
  terms: 1,
  elections: {},
  hints: 0,
  sloppyCommands: 0,
};

/** A ring of three members and 64 partitions. Member 1 leads the first half, and member 2 the second. */
function ringOf(change: Partial<ReportedRingStatus> = {}): ReportedRingStatus {
  const gossip = { health: 'alive', accusers: [], incarnation: 1, heartbeat: 1, silentMs: 0 } as const;
  const leaders = Array.from({ length: 64 }, (_, at) => (at < 32 ? 1 : 2));
  const member = { rack: 'rack1', dc: 'dc1', state: 'active', isUp: true, fillingSeats: 0, gossip } as const;
  return {
    clusterId: 'torc-1',
    epoch: 7,
    node: 'n1',
    actor: 1,
    standing: 'sound',
    partitions: 64,
    members: [
      { ...member, node: 'n1', actor: 1, host: 'n1', weight: 1, seats: 64, firstSeats: 32 },
      { ...member, node: 'n2', actor: 2, host: 'n2', weight: 2, seats: 64, firstSeats: 32 },
      { ...member, node: 'n3', actor: 3, host: 'n3', weight: 1, seats: 64, firstSeats: 0 },
    ],
    classes: [{ name: 'default', copies: 3, seats: leaders.map((leader) => [leader, 3 - leader, 3]), leaders }],
    exchanges: { equal: 3 },
    leaders: LEADERS,
    hints: [],
    horizonMs: 0,
    moves: { underWay: 0, displaced: {}, spares: {}, ledAwayFromHome: 0 },
    failureDomains: {
      factor: '3',
      down: [],
      unavailableReplicas: 0,
      partitionsWithoutMajority: 0,
      survives: { hosts: 1, anyRack: false, dcs: [] },
      domains: [],
    },
    databases: { closed: [], unsharded: [], freeBytes: null, accesses: [] },
    unmetLevels: [],
    pendingSettings: [],
    protocol: 7,
    ...change,
  };
}

function statusOf(ring: ReportedRingStatus, engine: Partial<NodeStatus['engine']> = {}): NodeStatus {
  const figures = { keys: 5, tables: 0, runs: 0, tableBytes: 0, memoryBytes: 1, memtableUsedBytes: 0, syncP99Ms: 0.4 };
  return {
    statusVersion: 1,
    version: '0.1.0',
    processId: 1,
    boot: 1,
    uptimeSeconds: 300,
    connections: 1,
    residentBytes: 1024 * 1024,
    diskBytes: 0,
    space: { bytes: noSpaceByKind(), largest: [], outsideBytes: 0, freeBytes: null, neededBytes: 0 },
    saves: { lastError: null, wasRefused: false, redisFiles: [] },
    maxValueBytes: 1024,
    timeMs: 0,
    waiting: {},
    engine: { ...figures, pendingSyncMs: 0, readP99Ms: 0, damagedRanges: 0, isDiskFull: false, ...engine },
    places: {},
    ring,
  };
}

function viewOf(
  ring: ReportedRingStatus,
  answers: readonly (readonly [string, NodeStatus | AskError])[] = [],
): ClusterView {
  const all = new Map<string, NodeStatus | AskError>(ring.members.map(({ node }) => [node, statusOf(ring)]));
  for (const [node, answer] of answers) all.set(node, answer);
  return { ring, places: {}, answers: all };
}

test('a member without a route to a running leader is a problem', () => {
  const view = viewOf(ringOf(), [['n2', statusOf(ringOf({ node: 'n2', actor: 2, unreachableLeaders: ['n1'] }))]]);
  assert.deepEqual(ringProblems(view), [
    'n2 is not ready, because it cannot reach the leader n1 by any route: ' +
      'check the network and the firewalls between them',
  ]);
});

describe('the drawing of the ring', () => {
  test("shows each partition's leader clockwise from the top, with the caption in the centre", () => {
    const ring = ringOf();
    const lines = drawRing(ring, ring.classes[0]?.leaders ?? [], ['default']);
    assert.equal(lines.length, 19);
    assert.equal(lines[9], `B${' '.repeat(16)}default${' '.repeat(16)}A`);
    const [left, right] = [lines, lines].map((all, half) =>
      all.map((line) => line.padEnd(41).slice(half * 21, half * 21 + 20)).join(''),
    );
    assert.match(left?.replaceAll(/[^AB]/g, '') ?? '', /^B+$/);
    assert.match(right?.replaceAll(/[^AB]/g, '') ?? '', /^A+$/);
  });

  test('uses lower case for nodes that are down, and a dot for an unknown leader', () => {
    const ring = ringOf();
    const members = ring.members.map((member) => ({ ...member, isUp: member.node !== 'n2' }));
    const letters = new Set(
      drawRing({ ...ring, members }, [0, 2, 3, 1], [])
        .join('')
        .replaceAll(' ', ''),
    );
    assert.deepEqual([...letters].sort(), ['.', 'A', 'C', 'b']);
  });
});

test("a member's balance is its replica count divided by its fair share by weight", () => {
  assert.deepEqual(
    [...replicaBalanceOf(ringOf())],
    [
      [1, 64 / 48],
      [2, 64 / 96],
      [3, 64 / 48],
    ],
  );
  assert.match(
    ringText(ringOf()),
    /B {2}n2 {4}active {2}dc1 {2}rack1 {2}n2 {9}2 {8}64 {2}33\.3 % {2}#{8} 67 % +32 {11}0\n/,
  );
});

/**
 * n1 leads the first half of the ring and n2 the rest, except the last partition, which has no leader. Each member
 * reports only the partitions that it leads.
 */
function ledRing(node: string, actor: number, change: Partial<ReportedRingStatus['leaders']> = {}): ReportedRingStatus {
  const ring = ringOf({ node, actor, leaders: { ...LEADERS, ...change } });
  const leaders = Array.from({ length: 64 }, (_, at) => (at === 63 ? 0 : at < 32 ? 1 : 2));
  const known = leaders.map((leader) => (leader === actor ? leader : 0));
  return { ...ring, classes: ring.classes.map((placed) => ({ ...placed, leaders: known })) };
}

describe('a ring with leaders', () => {
  test('torc ring shows the leaders, combined from the reports of all members', () => {
    const ring = mergePartitionLeaderReports(
      viewOf(ledRing('n3', 3), [
        ['n1', statusOf(ledRing('n1', 1))],
        ['n2', statusOf(ledRing('n2', 2))],
      ]),
    );
    const text = ringText(ring);
    assert.match(text, /the leader of each partition/);
    assert.match(text, /B {2}n2 .* % +31 {11}0\n/);
    assert.match(text, /C {2}n3 .* % +0 {11}0\n/);
    assert.match(text, /\. A A A/);
  });

  test('torc status reports partitions without a leader and lagging followers, and a down node only once', () => {
    const ring = ledRing('n1', 1, { leaderless: 5, behind: { n2: 7, n3: 9 } });
    const members = ring.members.map((member) => ({ ...member, isUp: member.node !== 'n3' }));
    const problems = ringProblems(
      viewOf({ ...ring, members }, [
        ['n2', statusOf(ringOf())],
        ['n3', new AskError('gone')],
      ]),
    );
    assert.equal(problems.length, 3);
    assert.match(problems[0] ?? '', /^n1 has no leader for 5 partitions/);
    assert.match(problems[1] ?? '', /^n2 is behind its leader n1 in 7 partitions/);
    assert.match(problems[2] ?? '', /^n3 is not responding/);
  });

  test('torc status blames a full disk for a lagging follower and for partitions without a leader', () => {
    const ring = ledRing('n1', 1, { leaderless: 5, behind: { n3: 9 } });
    const problems = ringProblems(
      viewOf(ring, [
        ['n2', statusOf(ringOf())],
        ['n3', statusOf(ringOf(), { isDiskFull: true })],
      ]),
    );
    assert.equal(problems.length, 2);
    assert.match(problems[0] ?? '', /^n1 has no leader for 5 partitions: .* free some on n3$/);
    assert.match(problems[1] ?? '', /^n3 has a full disk and is missing writes.* catches up by itself/);
  });
});

describe('torc status', () => {
  test('reports no problems for a healthy ring', () => {
    assert.deepEqual(ringProblems(viewOf(ringOf())), []);
    assert.match(statusText(viewOf(ringOf())), /n3 +up .*\n\nall is well\n$/);
  });

  test('warns for a minute after a CROSSSLOT error, which is not a problem of the ring', () => {
    const after = (ageMs: number): ClusterView => {
      const view = viewOf(ringOf());
      const status = { ...statusOf(view.ring), crossSlotError: { command: 'EVALSHA', ageMs } };
      return { ...view, answers: new Map(view.answers).set('n2', status) };
    };
    assert.match(statusText(after(59_000)), /\n\nwarning: clients got CROSSSLOT .* from EVALSHA: .* refuse, .*\n$/);
    assert.deepEqual(ringProblems(after(59_000)), []);
    assert.match(statusText(after(60_000)), /\n\nall is well\n$/);
  });

  test('sums up the commands across slots of the members that report them, and lists keys in doubt', () => {
    const view = viewOf(ringOf());
    const answers = new Map(view.answers);
    for (const [node, committed, ageMs, keysInDoubt] of [
      ['n1', 0.1, 7, 0],
      ['n3', 0.2, 4200, 2],
    ] as const) {
      const counts = { committed, readOnly: 4, conflicts: 1, failed: 0 };
      const held = { running: 1, waiting: 0, locks: 0, intents: 3, commitRecords: 1, partitionsInDoubt: 0 };
      const oldestIntent = { ageMs, primary: { db: 0, slot: 77, leader: null } };
      const crossSlot = { totals: counts, perSecond: counts, ...held, keysInDoubt, oldestIntent };
      answers.set(node, statusOf({ ...view.ring, crossSlot }));
    }
    const lines = statusText({ ...view, answers })
      .split('\n')
      .slice(-5, -1);
    assert.deepEqual(lines.slice(0, 3), [
      'commands across slots, per second: 0.3 committed, 8 read-only, 0 failed, 2 conflicts',
      '  now: 2 running, 0 waiting, no locks, 6 intents, 2 commit records',
      '  the oldest intent, on n3, is 4 s old and depends on slot 77 of database 0, with no known leader',
    ]);
    assert.match(lines[3] ?? '', /^problem: n3 has 2 keys in doubt, /);
  });

  test('lists each problem of a degraded ring, with its remedy', () => {
    const ring = ringOf();
    const members = ring.members.map((member) => {
      if (member.node === 'n1') return { ...member, fillingSeats: 4 };
      return member.node === 'n2' ? { ...member, isUp: false } : member;
    });
    const degraded = { ...ring, members };
    const suspect = { ...degraded, standing: 'suspect', epoch: 6 };
    const problems = ringProblems(
      viewOf(degraded, [
        ['n2', new AskError('refused', 'start it')],
        ['n3', statusOf(suspect, { isDiskFull: true, damagedRanges: 2 })],
      ]),
    );
    assert.match(problems[0] ?? '', /^n1 is rebuilding 4 replicas: wait/);
    assert.match(problems[1] ?? '', /^n2 is not responding \(refused\), and n1 considers it down: .*restart it/);
    assert.match(problems[2] ?? '', /^n3 may be missing acknowledged writes/);
    assert.match(problems[3] ?? '', /^n3 has a full disk/);
    assert.match(problems[4] ?? '', /^n3 has damaged key ranges/);
    assert.match(problems[5] ?? '', /^n3 is at topology epoch 6, but n1 is at 7/);
    assert.equal(problems.length, 6);
  });
});

test("a replica whose records differ from its leader's is reported, with torc repair as the remedy", () => {
  const differs = statusOf(ringOf({ leaders: { ...LEADERS, differing: { n3: 2 } } }));
  const view = viewOf(ringOf(), [['n1', differs]]);
  assert.deepEqual(ringProblems(view), ['n3 has different records than n1 in 2 partitions: run torc repair --wait']);
  assert.equal(replicationBacklogTotal(replicationBacklogOf(view)), 2);
});

test('clock skew of a second or more is reported as a problem, and so is a clock that was set back', () => {
  const ring = ringOf();
  const clockless = statusOf(ring);
  const clocked = (aheadMs: number, clockAheadMs: number = 0): NodeStatusWithClockOffset => ({
    ...clockless,
    clock: { aheadMs, withinMs: 5 },
    clockAheadMs,
  });
  const answers = [
    ['n1', clocked(3)],
    ['n2', clocked(1012)],
    ['n3', clocked(-5000, 999)],
  ] as const;
  assert.deepEqual(ringProblems(viewOf(ring, answers)), [
    'the clock of n3 is 5.0 s behind that of n1, which affects when keys expire: synchronize the clocks (docs/operating/runbook.md, Clocks)',
  ]);
  const [first = '', ...more] = ringProblems(viewOf(ring, [['n2', clocked(0, 3_600_000)]]));
  assert.match(first, /^n2 expires keys 3600\.0 s ahead of its system clock, because that clock was set back/);
  assert.deepEqual(more, []);
});

test("one member's slow syncs are a problem if they are severe, and otherwise a warning", () => {
  const ring = ringOf();
  const viewWith = (isSevere: boolean): ClusterView =>
    viewOf(ring, [['n3', statusOf(ring, { slowSyncs: { count: 4, medianMs: 1000.2, isSevere } })]]);
  assert.match(statusText(viewWith(true)), /\n\nproblem: n3 has a slow disk, whose syncs take 1000 ms: .*\n$/);
  assert.match(statusText(viewWith(false)), /\n\nwarning: n3 recently had 4 slow disk syncs of about 1000 ms: .*\n$/);
  assert.deepEqual(ringProblems(viewWith(false)), []);
});

test('a data centre is reported as down only if none of its members responds', () => {
  const ring = ringOf({
    members: ringOf().members.map((member) => ({ ...member, isUp: member.node === 'n1' })),
    failureDomains: {
      factor: '3',
      down: ['n2', 'n3'],
      unavailableReplicas: 128,
      partitionsWithoutMajority: 64,
      survives: { hosts: 0, anyRack: false, dcs: [] },
      domains: [{ dc: 'east', zone: null, members: ['n2', 'n3'], isDown: true, replicas: 128, partitionsAtRisk: 64 }],
    },
  });
  const problemsWithout = (...nodes: string[]): string =>
    ringProblems(
      viewOf(
        ring,
        nodes.map((node) => [node, new AskError('refused')]),
      ),
    ).join('\n');
  assert.match(problemsWithout('n2', 'n3'), /^data centre east is down .* torc dc fence east, so that .* leaders$/);
  assert.match(problemsWithout('n2'), /^n2 is not responding .*\nn3 responds to clients.*$/);
});
