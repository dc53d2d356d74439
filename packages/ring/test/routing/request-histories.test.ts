/** Tests that no order of results, failures and departures causes an illegal transition, or leaves a request open. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ByteRange } from '@torc/base/byte-range';
import { NO_OP_PROBE } from '@torc/base/ports/probe';
import { StallWarningTracker } from '@torc/cluster/failure/stall-warning-tracker';
import { quorumRequirementsOf } from '@torc/cluster/quorum/requirements';
import type { ClientPatience } from '@torc/node/scheduling/client-patience';
import { Deadlines } from '@torc/node/time/deadlines';
import { SimClock } from '@torc/sim/clock';
import { Scheduler } from '@torc/sim/scheduler';
import type { LeaderlessCommand } from '../../src/hints/leaderless-command.ts';
import { type RequestCaller, type RoutedRequest, RoutedRequestWithCallback } from '../../src/request.ts';
import { CommandCoordinator, type CommandCoordinatorDeps } from '../../src/routing/command-coordinator.ts';
import { RequestCounts } from '../../src/routing/request-counts.ts';

const REPLICAS = [1, 2, 3].map((node) => ({ node, dc: 'a' }));
const REPLY = ByteRange.of(Uint8Array.of(1));
const FINAL_KINDS = ['answered', 'answered', 'answered', 'done', 'unknown'] as const;
const RETURN_KINDS = ['left', 'elsewhere', 'cross-slot', 'behind', 'in-doubt', 'short', 'withdrawn'] as const;
const KINDS = [...FINAL_KINDS, ...RETURN_KINDS, 'running'] as const;

type Attempt = Pick<RoutedRequest, 'count' | 'attempt'> & { readonly to: number };

/** The coordinator of node 1, whose surroundings answer at random. */
class History {
  readonly requests: RoutedRequest[] = [];
  readonly states = new Set<string>();
  endCount = 0;
  readonly #scheduler = new Scheduler();
  readonly #clock = new SimClock(this.#scheduler);
  readonly #attempts: Attempt[] = [];
  readonly #coordinator = new CommandCoordinator(this.#makeDeps());
  #caller: RequestCaller = { departure: undefined };
  #leader: number | undefined = 2;
  #seed: number;

  constructor(seed: number) {
    this.#seed = seed;
  }

  step(): void {
    const coordinator = this.#coordinator;
    const nowMs = this.#clock.monotonicMs();
    const event = this.#below(40);
    if (event < 10) this.#ask(this.requests.findLast((one) => !one.isFinished && one.next === undefined));
    else if (event < 24) this.#report(this.#attempts.at(-1 - this.#below(6)));
    else if (event < 28) coordinator.endTurn(nowMs);
    else if (event < 32) coordinator.tick(nowMs);
    else if (event < 34) this.#leader = this.#pick([undefined, 1, 2, 3]);
    else if (event < 35) coordinator.lost(this.#pick([2, 3]));
    else if (event < 36) coordinator.unsent(2, [this.#attempts.at(-1)?.count ?? 0]);
    else if (event < 38) coordinator.retryHeld(this.#below(2));
    else if (event < 39) coordinator.onSplit((rangeId) => (this.#below(8) === 0 ? undefined : rangeId));
    else {
      this.#caller.departure = this.#pick(['left', 'closed', 'reset'] as const);
      this.#caller = { departure: undefined };
      coordinator.onClientLeft();
    }
    for (const { state } of this.requests) this.states.add(state);
  }

  async wait(ms: number): Promise<void> {
    await this.#scheduler.settle(new Promise<void>((resolve) => void this.#clock.setTimer(ms, resolve)));
  }

  #below(limit: number): number {
    this.#seed = (Math.imul(this.#seed, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((this.#seed / 2 ** 32) * limit);
  }

  #pick<T>(values: readonly T[]): T {
    return values[this.#below(values.length)] as T;
  }

  #ask(previous: RoutedRequest | undefined): void {
    const follows = previous !== undefined && (previous.isFinished || this.#below(3) > 0);
    const head = {
      rangeId: follows ? previous.rangeId : this.#below(2),
      body: Uint8Array.of(1),
      writes: this.#below(2) === 0,
      level: this.#pick(['sloppy', 'quorum', 'sloppy', 'all', 'one'] as const),
      caller: this.#caller,
    };
    const request: RoutedRequest = new RoutedRequestWithCallback(head, this.#clock.monotonicMs() + 3000, () => {
      this.endCount += 1;
      // A second request takes the place of the first, as for a script whose source the leader lacks.
      if (request.next !== undefined && this.#below(6) === 0) this.#ask(request);
    });
    request.keys = this.#below(3);
    if (follows) Object.assign(request, { previous, timeoutMs: 3000 });
    this.requests.push(request);
    this.#coordinator.run(request, head.rangeId);
  }

  /** Attempts are never removed, so results are also late and repeated. */
  #report(sent: Attempt | undefined): void {
    if (sent === undefined) return;
    this.#coordinator.onResult(sent.to, { ...sent, kind: this.#pick(KINDS), reply: REPLY, leader: this.#below(4) });
  }

  #send(to: number, { count, attempt }: RoutedRequest): void {
    this.#attempts.push({ to, count, attempt });
    if (to === 1 && this.#below(3) === 0) this.#report({ to, count, attempt });
  }

  #makeDeps(): CommandCoordinatorDeps {
    const clock = this.#clock;
    const rarely = (): boolean => this.#below(5) === 0;
    const nothing = (): void => {};
    const patience = { isRunningOut: rarely, endsDeferral: rarely, onDeferred: nothing };
    return {
      clock,
      deadlines: new Deadlines(clock),
      counts: new RequestCounts(),
      busy: new StallWarningTracker(),
      node: 1,
      bootId: 1,
      stamps: { advance: () => 100 },
      routes: {
        to: () => this.#leader,
        leaderOf: () => this.#leader,
        heard: nothing,
        hasLostLeader: rarely,
        isReachable: () => !rarely(),
        hasMajority: () => !rarely(),
        replicasOf: () => [1, 2, 3],
        demandOf: (_, level) => quorumRequirementsOf(level, REPLICAS, 'a'),
      },
      hints: {
        serial: 1,
        deliveryMs: 0,
        tick: nothing,
        isStuck: rarely,
        hasAdvancedFor: rarely,
        isDeliveringFor: rarely,
        blocks: () => rarely() && rarely(),
        mayUseOtherKeys: rarely,
        blockedSlots: () => (rarely() ? [] : [[0, 1]]),
      },
      memory: { isLarge: () => false, waiterCount: 0 },
      peerWork: {
        attempt: (_, work) => {
          work();
          return true;
        },
      },
      probe: NO_OP_PROBE,
      runner: () => assert.fail('no command is decoded'),
      transactions: () => ({ finish: (request, outcome, onEnd) => onEnd(request, outcome) }),
      runTo: (to) => ({ sentMs: clock.monotonicMs(), nextPlace: 0, add: (request) => this.#send(to, request) }),
      withdraw: (to, { count, attempt }) => {
        if (!rarely()) this.#coordinator.onResult(to, { count, attempt, kind: 'withdrawn', reply: REPLY, leader: 0 });
      },
      patience: patience as unknown as ClientPatience,
      gapAfter: () => (rarely() ? 0 : 1),
      wake: nothing,
      prepareLeaderless: (_, onEnd) => {
        const advance = (): void => (rarely() ? onEnd({ outcome: 'done', disks: 1 }) : undefined);
        const command = { hasWritten: rarely(), begin: advance, advance, lost: nothing, close: nothing };
        return rarely() ? this.#pick(['never', 'later'] as const) : (command as unknown as LeaderlessCommand);
      },
      suspect: nothing,
    };
  }
}

test('every request of a random history makes only legal transitions, and ends once', async () => {
  const states = new Set<string>();
  for (let seed = 1; seed <= 300; seed += 1) {
    const history = new History(seed);
    for (let round = 0; round < 10; round += 1) {
      for (let step = 0; step < 20; step += 1) history.step();
      await history.wait(400);
    }
    // The requests of a chain time out one after another.
    for (let i = 0; i < 20; i += 1) await history.wait(50_000);
    assert.equal(history.endCount, history.requests.length, `seed ${seed}`);
    for (const state of history.states) states.add(state);
  }
  assert.equal(states.size, 9, 'the histories reach every state');
});
