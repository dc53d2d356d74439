/** Tests that commands reach the leader in order, are retried after a failover, and complete exactly once. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ByteRange } from '@torc/base/byte-range';
import { NO_OP_PROBE } from '@torc/base/ports/probe';
import { REPLICATION_LIMITS } from '@torc/cluster/replication/codec/limits';
import { StallWarningTracker, MAX_STALL_WARNING_DURATION_MS } from '@torc/cluster/failure/stall-warning-tracker';
import { quorumRequirementsOf } from '@torc/cluster/quorum/requirements';
import { ClientPatience } from '@torc/node/scheduling/client-patience';
import { Deadlines } from '@torc/node/time/deadlines';
import { SimClock } from '@torc/sim/clock';
import { Scheduler } from '@torc/sim/scheduler';
import { CommandCoordinator, type CommandCoordinatorDeps } from '../../src/routing/command-coordinator.ts';
import { RoutedRequestWithCallback, type RequestOutcome, type RoutedRequest } from '../../src/request.ts';
import { RequestCounts } from '../../src/routing/request-counts.ts';

const REPLICAS = [1, 2, 3].map((node) => ({ node, dc: 'a' }));
const REPLY = ByteRange.of(Uint8Array.of(1));
const NO_HINTS = {
  serial: 0,
  tick() {},
  isStuck: () => false,
  hasAdvancedFor: () => false,
  isDeliveringFor: () => false,
  blocks: () => false,
  mayUseOtherKeys: () => false,
  blockedSlots: () => [],
  deliveryMs: 0,
};

type SentCommand = Pick<RoutedRequest, 'body' | 'count' | 'isRetry' | 'withinMs'>;

/** The router of node 1 in a simulated ring. `leader` determines where commands are sent. */
interface World {
  readonly scheduler: Scheduler;
  readonly clock: SimClock;
  readonly commands: CommandCoordinator;
  readonly here: SentCommand[];
  readonly sent: SentCommand[];
  readonly ends: string[];
  readonly counts: RequestCounts;
  readonly busy: StallWarningTracker;
  leader: number | undefined;
  ask(text: string, writes?: boolean, withinMs?: number): void;
}

function world(hints: CommandCoordinatorDeps['hints'] = NO_HINTS): World {
  const scheduler = new Scheduler();
  const clock = new SimClock(scheduler);
  const here: SentCommand[] = [];
  const sent: SentCommand[] = [];
  const ends: string[] = [];
  const counts = new RequestCounts();
  const busy = new StallWarningTracker();
  const self: World = {
    scheduler,
    busy,
    counts,
    clock,
    here,
    sent,
    ends,
    leader: undefined,
    commands: new CommandCoordinator({
      clock,
      deadlines: new Deadlines(clock),
      counts,
      busy,
      node: 1,
      bootId: 1,
      stamps: { advance: () => 100 },
      routes: {
        to: () => self.leader,
        leaderOf: () => self.leader,
        heard: (_, leader) => {
          if (leader !== 0) self.leader = leader;
        },
        hasLostLeader: () => false,
        isReachable: () => true,
        hasMajority: () => true,
        replicasOf: () => [1, 2, 3],
        demandOf: (_, level) => quorumRequirementsOf(level, REPLICAS, 'a'),
      },
      hints,
      memory: { isLarge: () => false, waiterCount: 0 },
      peerWork: { attempt: () => assert.fail('no command runs without a leader') },
      probe: NO_OP_PROBE,
      runner: () => assert.fail('no command is decoded'),
      transactions: () => assert.fail('no command crosses slots'),
      runTo: (to) => ({
        sentMs: clock.monotonicMs(),
        nextPlace: 0,
        add: ({ body, count, isRetry, withinMs }) =>
          void (to === 1 ? here : sent).push({ body, count, isRetry, withinMs }),
      }),
      withdraw: () => assert.fail('no client leaves'),
      patience: new ClientPatience(),
      gapAfter: () => 0,
      wake: () => {},
      prepareLeaderless: () => 'never',
      suspect: () => {},
    }),
    ask: (text: string, writes = true, withinMs = 1000): void => {
      const command = { rangeId: 7, body: new TextEncoder().encode(text), writes, level: 'sloppy' } as const;
      const onEnd = ({ outcome, ...rest }: RequestOutcome): void =>
        void ends.push(`${text} ${'code' in rest ? rest.code : outcome}`);
      self.commands.run(new RoutedRequestWithCallback(command, clock.monotonicMs() + withinMs, onEnd), 7);
    },
  };
  return self;
}

const bodies = (commands: readonly { body: Uint8Array }[]): string[] =>
  commands.map(({ body }) => new TextDecoder().decode(body));

test('commands wait until a leader is known, and are then sent in arrival order', () => {
  const ring = world();
  ring.ask('a');
  ring.ask('b');
  assert.deepEqual(ring.here, []);
  assert.deepEqual(ring.commands.countWaiting(), { leader: 2, hints: 0, predecessor: 0, reply: 0 });
  ring.leader = 1;
  ring.ask('c');
  assert.deepEqual(bodies(ring.here), [], 'none overtakes those that wait');
  ring.commands.tick(ring.clock.monotonicMs());
  assert.deepEqual(bodies(ring.here), ['a', 'b', 'c']);
  assert.deepEqual(ring.commands.countWaiting(), { leader: 0, hints: 0, predecessor: 0, reply: 3 });
});

test('a command left unanswered by a failed leader is retried on the new leader with the same request id', () => {
  const ring = world();
  ring.leader = 2;
  ring.ask('a');
  ring.ask('b');
  assert.deepEqual(bodies(ring.sent.splice(0)), ['a', 'b']);
  ring.commands.onResult(2, { count: 2, attempt: 1, kind: 'answered', reply: REPLY, leader: 0 });
  assert.deepEqual(ring.ends, ['b answered']);
  ring.leader = undefined;
  ring.commands.lost(2);
  ring.ask('c');
  ring.leader = 3;
  ring.commands.retryHeld(7);
  const again = ring.sent;
  assert.deepEqual(bodies(again), ['a', 'c'], 'the older one first');
  assert.deepEqual(
    again.map(({ count, isRetry }) => [count, isRetry]),
    [
      [1, true],
      [3, false],
    ],
  );
  // The old leader's reply arrives late, over a closed connection, and is ignored.
  ring.commands.onResult(2, { count: 1, attempt: 1, kind: 'answered', reply: REPLY, leader: 0 });
  assert.deepEqual(ring.ends, ['b answered']);
  ring.commands.onResult(3, { count: 1, attempt: 2, kind: 'done', reply: REPLY, leader: 0 });
  assert.deepEqual(ring.ends, ['b answered', 'a done']);
});

test('a command above the size limit is rejected without being sent', () => {
  const ring = world();
  ring.leader = 2;
  const body = new Uint8Array(REPLICATION_LIMITS.changesBytes + 1);
  const command = { rangeId: 7, body, writes: true, level: 'quorum' } as const;
  const request = new RoutedRequestWithCallback(command, 1000, (end) =>
    ring.ends.push('code' in end ? end.code : end.outcome),
  );
  ring.commands.run(request, 7);
  assert.deepEqual([ring.ends, ring.sent, ring.commands.open.size], [['batch-too-large'], [], 0]);
});

test('a command is redirected to the new leader that the former leader names', () => {
  const ring = world();
  ring.leader = 2;
  ring.ask('a');
  ring.commands.onResult(2, { count: 1, attempt: 1, kind: 'elsewhere', reply: REPLY, leader: 1 });
  assert.deepEqual(bodies(ring.here), ['a']);
  ring.commands.onResult(1, { count: 1, attempt: 2, kind: 'answered', reply: REPLY, leader: 0 });
  assert.deepEqual(ring.ends, ['a answered']);
  assert.equal(ring.commands.open.size, 0);
});

test('a forwarded write times out as "unknown outcome", and a read or unsent write as "unavailable"', async () => {
  const ring = world();
  ring.ask('held');
  await ring.scheduler.settle(new Promise<void>((resolve) => void ring.clock.setTimer(1100, resolve)));
  assert.deepEqual(ring.ends.splice(0), ['held unavailable']);
  ring.commands.tick(ring.clock.monotonicMs());
  ring.leader = 2;
  ring.ask('write');
  ring.ask('read', false);
  await ring.scheduler.settle(new Promise<void>((resolve) => void ring.clock.setTimer(1100, resolve)));
  assert.deepEqual(ring.ends.sort(), ['read unavailable', 'write unknown']);
  assert.deepEqual(
    [...ring.counts.ends.write],
    [
      ['unavailable', 1],
      ['unknown', 1],
    ],
  );
  assert.deepEqual([...ring.counts.ends.read], [['unavailable', 1]]);
  assert.deepEqual(ring.counts.routes.write, { here: 0, forwarded: 1, 'for-peer': 0 });
});

test('each request times out at its own deadline, whatever the order in which the deadlines were set', async () => {
  const ring = world();
  const pass = (ms: number): Promise<void> =>
    ring.scheduler.settle(new Promise<void>((resolve) => void ring.clock.setTimer(ms, resolve)));
  ring.leader = 2;
  for (const withinMs of [900, 100, 500, 300]) ring.ask(String(withinMs), true, withinMs);
  ring.commands.onResult(2, { count: 2, attempt: 1, kind: 'answered', reply: REPLY, leader: 0 });
  await pass(290);
  assert.deepEqual(ring.ends.splice(0), ['100 answered']);
  await pass(50);
  assert.deepEqual(ring.ends.splice(0), ['300 unknown']);
  await pass(200);
  assert.deepEqual(ring.ends.splice(0), ['500 unknown']);
  await pass(400);
  assert.deepEqual([ring.ends, ring.commands.open.size], [['900 unknown'], 0]);
});

test('the result of an earlier attempt is ignored once a command has been retried', () => {
  const ring = world();
  ring.leader = 2;
  ring.ask('a');
  ring.commands.lost(2);
  ring.commands.retryHeld(7);
  ring.commands.onResult(2, { count: 1, attempt: 1, kind: 'answered', reply: REPLY, leader: 0 });
  assert.deepEqual(ring.ends, []);
  ring.commands.onResult(2, { count: 1, attempt: 2, kind: 'answered', reply: REPLY, leader: 0 });
  assert.deepEqual(ring.ends, ['a answered']);
});

test('a command sent to an unresponsive leader is retried as soon as a new leader is known', () => {
  const ring = world();
  ring.leader = 2;
  ring.ask('a');
  for (let nowMs = 0; nowMs <= 300; nowMs += 10) ring.commands.tick(nowMs);
  assert.equal(ring.sent.length, 1);
  ring.leader = 1;
  ring.commands.tick(310);
  assert.deepEqual(
    ring.here.map(({ isRetry }) => isRetry),
    [true],
  );
});

test("a replica that keeps sending stall warnings extends a command's deadline only once", async () => {
  const ring = world();
  ring.leader = 2;
  ring.ask('a', true, 1000);
  let warnings = 0;
  const renew = (): void => {
    ring.busy.note(3, (warnings += 1), MAX_STALL_WARNING_DURATION_MS, ring.clock.monotonicMs());
    ring.clock.setTimer(500, renew);
  };
  renew();
  await ring.scheduler.runUntil(() => ring.ends.length > 0, 60_000);
  assert.deepEqual(ring.ends, ['a unknown']);
  assert.equal(Math.floor(ring.clock.monotonicMs() / 100) * 100, 1000 + MAX_STALL_WARNING_DURATION_MS);
});

async function tickFor({ clock, commands, scheduler }: World, durationMs: number): Promise<void> {
  for (let passedMs = 0; passedMs < durationMs; passedMs += 10) {
    await scheduler.runFor(10);
    commands.tick(clock.monotonicMs());
  }
}

test('replies to older commands renew a deadline, and replies to newer ones do not', async () => {
  const ring = world();
  ring.leader = 2;
  for (const name of ['stuck', 'a', 'b', 'c']) ring.ask(name);
  for (const count of [2, 3, 4]) {
    await tickFor(ring, 700);
    ring.commands.onResult(2, { count, attempt: 1, kind: 'answered', reply: REPLY, leader: 0 });
  }
  assert.deepEqual(ring.ends, ['a answered', 'stuck unknown', 'b answered', 'c answered']);
});

test('a write that was late at its leader is sent again, with twice the time to start', async () => {
  const ring = world();
  ring.leader = 2;
  ring.ask('a', true, 3000);
  await tickFor(ring, 2500);
  ring.commands.onResult(2, { count: 1, attempt: 1, kind: 'elsewhere', reply: REPLY, leader: 2 });
  await tickFor(ring, 1500);
  assert.deepEqual([ring.ends, ring.sent.map(({ withinMs }) => Math.round(withinMs / 1000))], [[], [1, 2]]);
});

test('a returned request is not sent again in every turn while another waits for hints', () => {
  const ring = world({ ...NO_HINTS, serial: 1, isStuck: () => true, blocks: ({ count }) => count === 1 });
  ring.leader = 1;
  ring.ask('behind a hint');
  ring.ask('returned');
  for (let turn = 0; turn < 100; turn += 1) {
    ring.commands.endTurn(0);
    ring.commands.onResult(1, { count: 2, attempt: ring.here.length, kind: 'short', reply: REPLY, leader: 0 });
  }
  assert.equal(ring.here.length, 4);
  ring.commands.tick(0);
  assert.equal(ring.here.length, 5);
});

for (const [title, kind, leader, expected] of [
  ['times out if its leaders keep stepping down', 'elsewhere', 0, ['a unknown']],
  ['times out if its leaders keep failing to commit it', 'left', 0, ['a unknown']],
  ['keeps waiting if its leader only asks for retries', 'elsewhere', 2, []],
] as const) {
  test(`a long run ${title}`, async () => {
    const ring = world();
    ring.leader = 2;
    ring.ask('a');
    for (let attempt = 1; attempt <= 10; attempt += 1) {
      for (let report = 0; report < 5; report += 1) {
        ring.commands.onResult(2, { count: 1, attempt, kind: 'running', reply: REPLY, leader: 0 });
        await ring.scheduler.runFor(900);
      }
      assert.deepEqual(ring.ends, attempt <= 3 ? [] : expected);
      ring.commands.onResult(2, { count: 1, attempt, kind, reply: REPLY, leader });
      ring.commands.retryHeld(7);
    }
  });
}
