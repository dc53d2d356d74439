/**
 * Carries out the layout changes that the topology lists. It supplies the timers and messages for the logic in
 * `@torc/cluster/layout/steps`, and acts on the preferred proposer of topology changes.
 *
 * Giving an attempt up is always safe. A voter therefore does so for every attempt that seems to have lost its driver.
 */
import type { Timer } from '@torc/base/ports/clock';
import { abandonedAfterMs, attemptBackoffMs } from '@torc/cluster/layout/attempt-timing';
import {
  maySwitch,
  switchOfEmptyDatabase,
  nextShardingLayoutChangeStep,
  beginShardingLayoutSwitch,
  abortShardingLayoutSwitch,
  withShardingLayoutStagingClass,
  completeShardingLayoutSwitch,
} from '@torc/cluster/layout/steps';
import {
  pendingShardingLayoutSwitchOf,
  hasShardingLayoutStagingClass,
  lastShardingLayoutSwitchOf,
  shardingLayoutChangeRequestsOf,
  type ShardingLayoutSwitch,
  type ShardingLayoutSwitchAttempt,
  shardingLayoutSwitchFailureOf,
} from '@torc/cluster/layout/change-state';
import type { Topology } from '@torc/cluster/topology/topology';
import { runInBackground } from '@torc/storage/background-errors';
import type { TopologyChange, TopologyChangeProposer } from '@torc/ring/membership/topology-change-proposer';
import type { PickNodeDependencies } from '@torc/ring/shared-parts';
import type { DatabaseSurvey } from '../databases/database-survey.ts';
import { HAS_RECORDS, type ShardingLayoutSwitchParticipant } from './switch-participant.ts';

const POLL_MS = 100;
const PROPOSE_MS = 5000;

/** The timeout of a check. An operator gets an answer soon, but the driver must also hear from overloaded members. */
const CHECK_MS = { status: 1000, driver: 4000 };

const STEPS = ['drain', 'freeze', 'confirm'] as const;

/**
 * A member may receive the copy of a hint after it has drained, so the members drain again. The tombstone that makes
 * such a copy harmless would prevent this switch, but not on a member of release 0.6.
 */
const STEPS_IF_EMPTY = ['drain', ...STEPS] as const;

const INTERRUPTED = 'the topology changed meanwhile: see torc topology';
const ABANDONED = 'its coordinator did not finish it in time';

export interface ShardingLayoutChangeDriverDeps extends PickNodeDependencies<'clock' | 'peers' | 'probe' | 'ring'> {
  readonly changes: TopologyChangeProposer;
  readonly databases: Pick<DatabaseSurvey, 'collect'>;
  readonly participant: ShardingLayoutSwitchParticipant;
}

export class ShardingLayoutChangeDriver {
  readonly #deps: ShardingLayoutChangeDriverDeps;
  #timer: Timer | undefined;
  #seen: { readonly epoch: number; readonly sinceMs: number } | undefined;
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
  check({ db, to }: ShardingLayoutSwitch, timeoutMs: number = CHECK_MS.status): Promise<string | undefined> {
    const { clock, participant, ring } = this.#deps;
    return participant.runOnAll({ step: 'check', epoch: ring.epoch, db, to }, clock.monotonicMs() + timeoutMs);
  }

  async #advance(): Promise<void> {
    const { changes, clock, ring } = this.#deps;
    const attempt = pendingShardingLayoutSwitchOf(ring.topology);
    if (attempt !== undefined) return this.#abortIfAbandoned(attempt);
    const step = changes.isLeading ? nextShardingLayoutChangeStep(ring.topology) : undefined;
    if (step === undefined) return;
    if (step.kind === 'edit') {
      return this.#propose((now) => {
        const current = nextShardingLayoutChangeStep(now);
        return current?.kind === 'edit' ? current.next : undefined;
      });
    }
    if (clock.monotonicMs() < this.#nextAttemptMs) return;
    const { epoch, topology } = ring;
    const direct = switchOfEmptyDatabase(topology);
    if (direct !== undefined && (await this.#contentsOf(step.db)) === undefined) {
      const obstacle = await this.#attemptIfReady(direct);
      if (obstacle?.endsWith(HAS_RECORDS) !== true) return;
    }
    if (step.kind === 'switch') await this.#attemptIfReady(step);
    else if ((await this.check(step, CHECK_MS.driver)) === undefined)
      await this.#propose((now) => (now.epoch === epoch ? withShardingLayoutStagingClass(now, step.db) : undefined));
  }

  async #abortIfAbandoned(attempt: ShardingLayoutSwitchAttempt): Promise<void> {
    const { epoch, timeoutMs } = attempt;
    const { changes, clock, ring } = this.#deps;
    if (this.#seen?.epoch !== epoch) this.#seen = { epoch, sinceMs: clock.monotonicMs() };
    const ageMs = clock.monotonicMs() - this.#seen.sinceMs;
    const isOld = ageMs >= abandonedAfterMs(timeoutMs);
    if (changes.isLeading || (isOld && ring.topology.voters.includes(ring.actor)))
      await this.#abort(attempt, ABANDONED, ageMs);
  }

  /** Resolves to the obstacle if the check fails, and otherwise to `undefined` once the attempt has ended. */
  async #attemptIfReady(change: ShardingLayoutSwitch): Promise<string | undefined> {
    const { clock } = this.#deps;
    const askedMs = clock.monotonicMs();
    const obstacle = await this.check(change, CHECK_MS.driver);
    if (obstacle === undefined) await this.#attempt(change, clock.monotonicMs() - askedMs);
    return obstacle;
  }

  async #attempt(change: ShardingLayoutSwitch, roundTripMs: number): Promise<void> {
    const { clock, probe, ring } = this.#deps;
    await this.#propose((now) =>
      isDue(now, change) ? beginShardingLayoutSwitch(now, change, roundTripMs) : undefined,
    );
    const attempt = pendingShardingLayoutSwitchOf(ring.topology);
    if (attempt === undefined) return;
    const beganMs = clock.monotonicMs();
    const reason = await this.#complete(attempt);
    if (reason === undefined) return probe.reached('layout: an attempt passed all steps');
    const elapsedMs = clock.monotonicMs() - beganMs;
    await this.#abort(attempt, ring.epoch === attempt.epoch ? reason : INTERRUPTED, elapsedMs);
    const failureCount = shardingLayoutSwitchFailureOf(ring.topology, attempt.db)?.count ?? 1;
    this.#nextAttemptMs = clock.monotonicMs() + attemptBackoffMs(failureCount, attempt.timeoutMs, elapsedMs);
  }

  /** Runs the steps and the switch. Resolves to the reason why that has failed, or to `undefined`. */
  async #complete({ db, epoch, timeoutMs, to }: ShardingLayoutSwitchAttempt): Promise<string | undefined> {
    const { clock, participant, ring } = this.#deps;
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    const mustBeEmpty = !maySwitch(ring.topology, { db, to });
    for (const step of mustBeEmpty ? STEPS_IF_EMPTY : STEPS) {
      const obstacle = this.#isClosed ? ABANDONED : await participant.runOnAll({ step, epoch, db, to }, deadlineMs);
      if (obstacle !== undefined) return obstacle;
    }
    const contents = mustBeEmpty ? await this.#contentsOf(db) : undefined;
    if (contents !== undefined) return contents;
    const conditions = { isEmpty: mustBeEmpty };
    await this.#propose((now) => (now.epoch === epoch ? completeShardingLayoutSwitch(now, conditions) : undefined));
    return lastShardingLayoutSwitchOf(ring.topology)?.epoch === epoch ? undefined : 'the voters did not agree in time';
  }

  /** Resolves to the reason why the database does not count as empty, or to `undefined`. */
  async #contentsOf(db: number): Promise<string | undefined> {
    const { databases, ring } = this.#deps;
    for (const [actor, report] of await databases.collect()) {
      if (typeof report === 'string') return `${ring.nameOf(actor)} did not report its keys`;
      if (report.stored.some((one) => one.db === db && one.keys + one.pages > 0))
        return `${ring.nameOf(actor)} has keys that must be copied`;
    }
    return undefined;
  }

  #abort(attempt: ShardingLayoutSwitchAttempt, reason: string, elapsedMs: number): Promise<void> {
    this.#deps.probe.reached('layout: an attempt was given up');
    return this.#propose((now) => abortShardingLayoutSwitch(now, attempt, reason, elapsedMs));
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

function isDue(topology: Topology, { db, to }: ShardingLayoutSwitch): boolean {
  const step = nextShardingLayoutChangeStep(topology);
  if (step?.kind === 'edit') return false;
  const due = step?.kind === 'switch' ? step : switchOfEmptyDatabase(topology);
  return due?.db === db && due.to === to;
}
