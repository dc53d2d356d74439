/**
 * Carries out the layout changes that the topology lists. It supplies the timers and messages for the logic in
 * `@torc/cluster/layout/steps`, and acts on the preferred proposer of topology changes.
 *
 * Giving an attempt up is always safe. A voter therefore does so for every attempt that seems to have lost its driver.
 */
import type { Timer } from '@torc/base/ports/clock';
import {
  type ShardingLayoutChangeStep,
  nextShardingLayoutChangeStep,
  beginShardingLayoutSwitch,
  abortShardingLayoutSwitch,
  withShardingLayoutStagingClass,
  completeShardingLayoutSwitch,
} from '@torc/cluster/layout/steps';
import {
  pendingShardingLayoutSwitchOf,
  hasShardingLayoutStagingClass,
  shardingLayoutChangeRequestsOf,
  type ShardingLayoutSwitch,
  type ShardingLayoutSwitchAttempt,
} from '@torc/cluster/layout/change-state';
import type { Topology } from '@torc/cluster/topology/topology';
import { runInBackground } from '@torc/storage/background-errors';
import type { TopologyChange, TopologyChangeProposer } from '../membership/topology-change-proposer.ts';
import type { PickNodeDependencies } from '../shared-parts.ts';
import type { ShardingLayoutSwitchParticipant } from './switch-participant.ts';

const POLL_MS = 100;
const CHECK_MS = 1000;
const PROPOSE_MS = 2000;

/** The time that the members have for all steps of an attempt. */
const ATTEMPT_MS = 500;

/** The age at which any voter gives an attempt up. */
const ABANDONED_MS = 1000;

/** The delay after a failed attempt. It doubles with each further one, because every attempt pauses clients. */
const BACKOFF_MS = { first: 1000, max: 16_000 };

export interface ShardingLayoutChangeDriverDeps extends PickNodeDependencies<'clock' | 'probe' | 'ring'> {
  readonly changes: TopologyChangeProposer;
  readonly participant: ShardingLayoutSwitchParticipant;
}

export class ShardingLayoutChangeDriver {
  readonly #deps: ShardingLayoutChangeDriverDeps;
  #timer: Timer | undefined;
  #seen: { readonly epoch: number; readonly sinceMs: number } | undefined;
  #failures = 0;
  #nextAttemptMs = 0;
  #isBusy = false;
  #isClosed = false;

  constructor(deps: ShardingLayoutChangeDriverDeps) {
    this.#deps = deps;
    deps.ring.onChange(() => this.begin());
  }

  begin(): void {
    const { clock, ring } = this.#deps;
    if (this.#timer !== undefined || this.#isClosed || !hasWork(ring.topology)) return;
    this.#timer = clock.setTimer(POLL_MS, () => {
      this.#timer = undefined;
      this.begin();
      if (this.#isBusy) return;
      this.#isBusy = true;
      const done = this.#advance().finally(() => (this.#isBusy = false));
      void runInBackground(clock, done);
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  /** Returns the reason why some member cannot take part in a switch at all, if there is one. */
  get unavailableReason(): string | undefined {
    return this.#deps.participant.unavailableReason;
  }

  /** Returns the reason why the next switch cannot be attempted now, if there is one. */
  check({ db, to }: ShardingLayoutSwitch): Promise<string | undefined> {
    const { clock, participant, ring } = this.#deps;
    return participant.runOnAll({ step: 'check', epoch: ring.epoch, db, to }, clock.monotonicMs() + CHECK_MS);
  }

  async #advance(): Promise<void> {
    const { changes, clock, ring } = this.#deps;
    const attempt = pendingShardingLayoutSwitchOf(ring.topology);
    if (attempt !== undefined) return this.#isAbandoned(attempt) ? this.#abort(attempt) : undefined;
    const step = changes.isLeading ? nextShardingLayoutChangeStep(ring.topology) : undefined;
    if (step === undefined) return;
    if (step.kind === 'edit') {
      return this.#propose((now) => {
        const current = nextShardingLayoutChangeStep(now);
        return current?.kind === 'edit' ? current.next : undefined;
      });
    }
    const { epoch } = ring;
    if (clock.monotonicMs() < this.#nextAttemptMs || (await this.check(step)) !== undefined) return;
    if (step.kind === 'switch') return this.#attempt(step);
    await this.#propose((now) => (now.epoch === epoch ? withShardingLayoutStagingClass(now, step.db) : undefined));
  }

  #isAbandoned({ epoch }: ShardingLayoutSwitchAttempt): boolean {
    const { changes, clock, ring } = this.#deps;
    if (this.#seen?.epoch !== epoch) this.#seen = { epoch, sinceMs: clock.monotonicMs() };
    const isOld = clock.monotonicMs() - this.#seen.sinceMs >= ABANDONED_MS;
    return changes.isLeading || (isOld && ring.topology.voters.includes(ring.actor));
  }

  async #attempt(change: ShardingLayoutSwitch): Promise<void> {
    const { clock, probe, ring } = this.#deps;
    await this.#propose((now) =>
      isSwitch(nextShardingLayoutChangeStep(now), change) ? beginShardingLayoutSwitch(now, change) : undefined,
    );
    const attempt = pendingShardingLayoutSwitchOf(ring.topology);
    if (attempt === undefined) return;
    if (await this.#prepare(attempt)) {
      await this.#propose((now) => (now.epoch === attempt.epoch ? completeShardingLayoutSwitch(now) : undefined));
      if (pendingShardingLayoutSwitchOf(ring.topology) === undefined) {
        this.#failures = 0;
        return probe.reached('layout: an attempt passed all steps');
      }
    }
    await this.#abort(attempt);
    this.#nextAttemptMs = clock.monotonicMs() + Math.min(BACKOFF_MS.first * 2 ** this.#failures, BACKOFF_MS.max);
    this.#failures += 1;
  }

  async #prepare(attempt: ShardingLayoutSwitchAttempt): Promise<boolean> {
    const { clock, participant } = this.#deps;
    const deadlineMs = clock.monotonicMs() + ATTEMPT_MS;
    for (const step of ['drain', 'freeze', 'confirm'] as const) {
      if (this.#isClosed || (await participant.runOnAll({ ...attempt, step }, deadlineMs)) !== undefined) return false;
    }
    return true;
  }

  #abort({ epoch }: ShardingLayoutSwitchAttempt): Promise<void> {
    this.#deps.probe.reached('layout: an attempt was given up');
    return this.#propose((now) =>
      pendingShardingLayoutSwitchOf(now)?.epoch === epoch ? abortShardingLayoutSwitch(now) : undefined,
    );
  }

  async #propose(change: TopologyChange): Promise<void> {
    const { changes, clock } = this.#deps;
    if (!this.#isClosed) await changes.propose(change, clock.monotonicMs() + PROPOSE_MS);
  }
}

function hasWork(topology: Topology): boolean {
  return (
    shardingLayoutChangeRequestsOf(topology).length > 0 ||
    pendingShardingLayoutSwitchOf(topology) !== undefined ||
    hasShardingLayoutStagingClass(topology)
  );
}

function isSwitch(step: ShardingLayoutChangeStep | undefined, { db, to }: ShardingLayoutSwitch): boolean {
  return step?.kind === 'switch' && step.db === db && step.to === to;
}
