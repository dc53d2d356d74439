/**
 * Tests the logging of a node's conditions: one line when a condition begins, and one with its duration when it ends.
 */
import assert from 'node:assert/strict';
import { beforeEach, describe, mock, test } from 'node:test';
import type { ReplicaComparisonStats } from '@torc/ring/anti-entropy/anti-entropy';
import type { RingStats } from '@torc/control/ring-api';
import { SimClock } from '@torc/sim/clock';
import { Scheduler } from '@torc/sim/scheduler';
import { NodeStateLogger, type NodeStatsSource, type RingStateSource } from '../../src/log/node-state-logger.ts';
import { LogLines } from './log-lines.ts';

type EngineFigures = ReturnType<NodeStatsSource['figures']>['engine'];

const WELL = { diskFull: false, damagedRanges: 0, pressure: 0, frozenMemtables: 0, runs: 1 };

describe('logging of node conditions', () => {
  let scheduler: Scheduler;
  let lines: LogLines;
  let engine: Partial<EngineFigures>;
  let clockAheadMs = 0;
  let guards: Omit<ReturnType<NodeStatsSource['figures']>, 'engine'>;
  const node: NodeStatsSource = {
    figures: () => ({ engine: engine as EngineFigures, ...guards }),
    clockAheadMs: () => clockAheadMs,
  };
  beforeEach(() => {
    scheduler = new Scheduler();
    lines = new LogLines();
    engine = WELL;
    guards = { feedCuts: [], cacheDiskLimitBytes: undefined };
  });

  function watch(ring?: RingStateSource): void {
    new NodeStateLogger(new SimClock(scheduler), lines.log, node, ring).begin();
  }

  test('logs when the disk is full, and when it has space again', async () => {
    watch();
    await scheduler.runFor(1000);
    assert.deepEqual(lines.take(), []);
    engine = { ...WELL, diskFull: true };
    await scheduler.runFor(4000);
    assert.deepEqual(lines.take(), [{ event: 'disk-full' }]);
    engine = WELL;
    await scheduler.runFor(2000);
    engine = { ...WELL, diskFull: true };
    await scheduler.runFor(1000);
    engine = WELL;
    await scheduler.runFor(4000);
    assert.deepEqual(lines.take(), [], 'a moment with room is not the end of it');
    await scheduler.runFor(2000);
    assert.deepEqual(lines.take(), [{ event: 'disk-has-room', fullMs: 7000 }]);
  });

  test('logs new corruption, but not corruption that is already known', async () => {
    engine = { ...WELL, damagedRanges: 2 };
    watch();
    await scheduler.runFor(2000);
    engine = { ...WELL, damagedRanges: 1 };
    await scheduler.runFor(1000);
    engine = { ...WELL, damagedRanges: 3 };
    await scheduler.runFor(1000);
    assert.deepEqual(lines.take(), [
      { event: 'damage-found', ranges: 2 },
      { event: 'damage-found', ranges: 3 },
    ]);
  });

  test('intermittent write throttling logs only its beginning and its end', async () => {
    watch();
    for (let i = 0; i < 20; i += 1) {
      engine = { ...WELL, pressure: i % 2 === 0 ? 0.5 : 0, frozenMemtables: 2 };
      await scheduler.runFor(1000);
    }
    engine = WELL;
    await scheduler.runFor(40_000);
    const [slowed, free, ...more] = lines.take();
    assert.deepEqual(slowed, { event: 'writes-slowed', pressure: 0.5, frozenMemtables: 2, runs: 1 });
    assert.equal(free?.['event'], 'writes-free');
    assert.ok(Math.abs(Number(free['slowedMs']) - 18_500) <= 1000, `slowed for ${free['slowedMs']} ms`);
    assert.deepEqual(more, []);
  });

  test('logs missing members, the completed join, and the loss and return of a peer', async () => {
    const ring = new FakeRing();
    watch(ring);
    await scheduler.runFor(20_000);
    assert.deepEqual(lines.take(), [{ event: 'not-joined', missing: 'n2', standing: 'new', waitedMs: 10_000 }]);
    Object.assign(ring, { isUp: true, isOpen: true, isJoined: true, recoveryStatus: 'sound' });
    await scheduler.runFor(1000);
    assert.deepEqual(lines.take(), [
      { event: 'standing-changed', from: 'new', to: 'sound' },
      { event: 'joined', members: 2, tookMs: 20_250 },
    ]);
    Object.assign(ring, { isUp: false, isOpen: false, isJoined: false });
    await scheduler.runFor(3000);
    Object.assign(ring, { isUp: true });
    await scheduler.runFor(1000);
    assert.deepEqual(lines.take(), [
      { event: 'peer-lost', peer: 'n2' },
      { event: 'peer-back', peer: 'n2', downMs: 3000 },
    ]);
  });

  test('node state is polled once a second on an idle ring, and more often on an active one', async () => {
    const ring = Object.assign(new FakeRing(), { isUp: true, isOpen: true, isJoined: true, isIdle: true });
    watch(ring);
    await scheduler.runFor(1000);
    const figures = mock.method(ring, 'figures');
    await scheduler.runFor(10_000);
    assert.equal(figures.mock.callCount(), 10);
    await scheduler.runFor(250);
    lines.take();
    Object.assign(ring, { isUp: false, isIdle: false });
    await scheduler.runFor(250);
    assert.deepEqual(lines.take(), [{ event: 'peer-lost', peer: 'n2' }]);
  });

  test('logs each cut of a feed, and once that the disk limits the caches', async () => {
    watch();
    for (const [totalBytes, cacheDiskLimitBytes] of [
      [10, 7],
      [10, undefined],
      [15, 8],
    ] as const) {
      guards = { feedCuts: [{ db: 2, beforeMs: 1, totalBytes }], cacheDiskLimitBytes };
      await scheduler.runFor(10_000);
    }
    assert.deepEqual(lines.take(), [
      { event: 'feed-shortened', db: 2, bytes: 10, beforeMs: 1 },
      { event: 'cache-limited-by-disk', limitBytes: 7 },
      { event: 'feed-shortened', db: 2, bytes: 5, beforeMs: 1 },
    ]);
  });

  test('logs a clock that was set back, and members whose clocks differ by a second or more', async () => {
    const clocks = new Map([
      ['n2', 999],
      ['n3', -1000],
    ]);
    new NodeStateLogger(new SimClock(scheduler), lines.log, node, undefined, clocks).begin();
    clockAheadMs = 3_600_000;
    await scheduler.runFor(5000);
    clockAheadMs = 0;
    // Simulate a slow reply, from which no clock offset can be determined.
    clocks.set('n3', 0);
    await scheduler.runFor(20_000);
    clocks.set('n3', -1000);
    await scheduler.runFor(20_000);
    assert.deepEqual(lines.take(), [
      { event: 'clock-differs', peer: 'n3', aheadMs: -1000 },
      { event: 'clock-set-back', aheadMs: 3_600_000 },
      { event: 'clock-caught-up', aheadForMs: 5000 },
    ]);
    clocks.set('n3', 0);
    await scheduler.runFor(40_000);
    assert.deepEqual(
      lines.take().map(({ event, peer }) => [event, peer]),
      [['clock-agrees', 'n3']],
    );
  });

  test('rebuilding several replicas logs only its beginning and its end', async () => {
    const ring = Object.assign(new FakeRing(), { isUp: true, isOpen: true, isJoined: true });
    watch(ring);
    for (const fillingSeats of [8, 5, 2, 0, 0]) {
      Object.assign(ring, { fillingSeats });
      await scheduler.runFor(1000);
    }
    assert.deepEqual(lines.take(), [
      { event: 'joined', members: 2, tookMs: 0 },
      { event: 'seats-filling', seats: 8 },
      { event: 'seats-filled', tookMs: 3000 },
    ]);
  });

  test('a replica mismatch is logged once, and not again while the mismatch count stays the same', async () => {
    const ring = Object.assign(new FakeRing(), { isUp: true, isOpen: true, isJoined: true });
    watch(ring);
    ring.comparisons = { equal: 5, differs: 2, unknown: 0, last: { partition: 7, follower: 2, leaves: 3 } };
    await scheduler.runFor(2000);
    assert.deepEqual(lines.take().slice(1), [
      { event: 'replicas-differ', comparisons: 2, peer: 'n2', partition: 7, leaves: 3 },
    ]);
  });

  test('serving without a majority is logged once when it begins, and once when it ends', async () => {
    const ring = Object.assign(new FakeRing(), { isUp: true, isOpen: true, isJoined: true });
    watch(ring);
    for (const count of [0, 3, 3, 9, 9, 9, 9, 9, 9, 9, 9]) {
      ring.leaders.sloppyCommands = count;
      await scheduler.runFor(1000);
    }
    assert.deepEqual(
      lines.take().map(({ event }) => event),
      ['joined', 'sloppy-began', 'sloppy-ended'],
    );
  });

  test('leaderless partitions are logged only if they persist, not at startup or at each failover', async () => {
    const ring = Object.assign(new FakeRing(), { isUp: true, isOpen: true, isJoined: true });
    watch(ring);
    for (const leaderless of [8, 8, 0, 4, 0, 2, 2, 2, 1, 1, 0]) {
      ring.leaders.leaderless = leaderless;
      await scheduler.runFor(1000);
    }
    assert.deepEqual(lines.take(), [
      { event: 'joined', members: 2, tookMs: 0 },
      { event: 'no-leader', partitions: 1 },
      { event: 'leaders-found', tookMs: 2000 },
    ]);
  });
});

/** A fake two-member ring of n1 and n2, as seen from n1. */
class FakeRing implements RingStateSource {
  comparisons: ReplicaComparisonStats = { equal: 0, differs: 0, unknown: 0 };
  readonly actor = 1;
  isUp = false;
  isOpen = false;
  isJoined = false;
  isIdle = false;
  fillingSeats = 0;
  recoveryStatus: RingStateSource['recoveryStatus'] = 'new';
  lostWrites: RingStateSource['lostWrites'] = { saved: undefined, accept: () => {} };
  uncertainWrites: RingStateSource['uncertainWrites'] = { saved: undefined, accept: () => {} };
  leaders = { leaderless: 0, hints: 0, sloppyCommands: 0 };

  figures(): RingStats {
    const member = { host: '', rack: '', dc: '', weight: 1, state: 'active', seats: 8, firstSeats: 4, fillingSeats: 0 };
    const gossip = { health: 'alive', accusers: [], silentMs: 0 };
    return {
      comparisons: this.comparisons,
      members: [
        { ...member, gossip, node: 'n1', actor: 1, isUp: true, fillingSeats: this.fillingSeats },
        { ...member, gossip, node: 'n2', actor: 2, isUp: this.isUp },
      ],
      links: [{ actor: 2, isOpen: this.isOpen, queuedBytes: 0, bulkQueuedBytes: 0, waiting: 0 }],
      gossip: { denials: 0 },
      moves: { displaced: {} },
      changes: [],
      recoveryStatus: this.recoveryStatus,
      leaders: this.leaders,
    } as unknown as RingStats;
  }
}
