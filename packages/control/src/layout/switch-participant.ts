/**
 * A member's part in the switch of a database to another placement class (`docs/internals/databases.md`). Each step
 * begins only after all members have completed the previous one:
 *
 * - `check`: the switch is likely to succeed. The database is not paused yet.
 * - `drain`: the member has paused the old partitions' clients, and has no command in progress and no hint there.
 * - `freeze`: the member runs nothing more in the old partitions, even if it restarts or is elected.
 * - `confirm`: every replica has acknowledged an append that its leader sent during this step. No write can follow, so
 *   all replicas have the same records of the database for as long as the attempt lasts.
 *
 * If the old and the new replicas differ, `check` and `confirm` also require that the member has no such record.
 */
import type { PartitionHintStats } from '@torc/cluster/hints/hinted-handoff';
import { ATTEMPT_TIMEOUT_MS, replyMarginMs } from '@torc/cluster/layout/attempt-timing';
import { maySwitch } from '@torc/cluster/layout/steps';
import type { Leadership } from '@torc/cluster/leadership';
import { isUnsharded } from '@torc/cluster/ring/partition-number';
import { placementClassOfDatabase, type ShardingLayoutSwitch } from '@torc/cluster/layout/change-state';
import type { ShardingLayoutSwitchRequest, ShardingLayoutSwitchReply } from '@torc/wire/peer/database-messages';
import type { ReplicationHost } from '@torc/ring/replication/replication-host';
import type { Router } from '@torc/ring/routing/router';
import type { PickNodeDependencies } from '@torc/ring/shared-parts';
import { sleep } from '@torc/node/time/sleep';
import { storesAnyRecordOf } from '../databases/stored-databases.ts';

const POLL_MS = 2;
const ELECTION_POLL_MS = 20;

/** A member's answer if the database is not empty, so that it must move through the staging class. */
export const HAS_RECORDS = 'has records that must be copied';

export interface ShardingLayoutSwitchParticipantDeps
  extends PickNodeDependencies<'clock' | 'engine' | 'peers' | 'probe' | 'ring'> {
  readonly leaders: ReplicationHost;
  readonly router: Pick<Router, 'hasUnresolvedTransactions' | 'isDrained'>;
  /**
   * Returns the reason why an unsharded database cannot be sharded yet, if there is one. It is called on the database's
   * leader, before each attempt and again in the term that confirms it.
   */
  shardingObstacle(db: number): string | undefined;
}

export type ShardingLayoutSwitchStepRequest = Pick<ShardingLayoutSwitchRequest, 'step' | 'epoch' | 'db' | 'to'>;
type Report = Pick<ShardingLayoutSwitchReply, 'kind' | 'obstacle' | 'led'>;

export class ShardingLayoutSwitchParticipant {
  readonly #deps: ShardingLayoutSwitchParticipantDeps;
  readonly #skipsConfirmation: boolean;

  constructor(deps: ShardingLayoutSwitchParticipantDeps) {
    this.#deps = deps;
    this.#skipsConfirmation = deps.probe.planted('switch-trusts-majority');
    deps.peers.handlers.onRequest('prepare-switch', (_from, request, deadlineMs) => this.#serve(request, deadlineMs));
  }

  /** Runs a step on all members. Resolves to the reason why it has failed, or to `undefined`. */
  async runOnAll(request: ShardingLayoutSwitchStepRequest, deadlineMs: number): Promise<string | undefined> {
    const { clock, leaders } = this.#deps;
    for (; ; await sleep(clock, ELECTION_POLL_MS)) {
      const reports = this.unavailableReason ?? (await this.#askAll(request, deadlineMs));
      if (typeof reports === 'string') return reports;
      if (request.step === 'drain' || request.step === 'freeze') return undefined;
      const led = new Set(reports.flatMap((report) => report.led));
      const { length } = leaders.partitions.involvedIn(request).filter((partition) => !led.has(partition));
      if (length === 0) return undefined;
      if (!this.#mayWait(request, deadlineMs)) return `${length} partitions have no leader`;
    }
  }

  /** The reason why some member cannot be asked, if there is one. */
  get unavailableReason(): string | undefined {
    return this.#deps.ring.others.map((actor) => this.#unavailableReasonOf(actor)).find((why) => why !== undefined);
  }

  #unavailableReasonOf(actor: number): string | undefined {
    const { peers, ring } = this.#deps;
    if (peers.isConnected(actor) && !peers.isDown(actor)) return undefined;
    return `${ring.nameOf(actor)} is unreachable, and a layout change needs every member: start it, or remove it from the ring`;
  }

  /** Resolves to the first obstacle as soon as it is known, because waiting for the others would prolong the pause. */
  #askAll(request: ShardingLayoutSwitchStepRequest, deadlineMs: number): Promise<Report[] | string> {
    return new Promise((resolve, reject) => {
      const reports = this.#deps.ring.topology.members.map(async ({ actor, id }) => {
        const report = await this.#ask(actor, request, deadlineMs);
        if (report.obstacle !== '') resolve(`${id} ${report.obstacle}`);
        return report;
      });
      Promise.all(reports).then(resolve, reject);
    });
  }

  async #ask(actor: number, request: ShardingLayoutSwitchStepRequest, deadlineMs: number): Promise<Report> {
    const { peers, ring } = this.#deps;
    if (actor === ring.actor) return this.#serve(request, deadlineMs);
    const answer = await peers.ask(actor, { kind: 'prepare-switch', ...request }, deadlineMs);
    return typeof answer !== 'string' && answer.kind === 'switch-prepared' ? answer : reportOf('did not reply in time');
  }

  async #serve(request: ShardingLayoutSwitchStepRequest, deadlineMs: number): Promise<Report> {
    const { clock, peers, ring } = this.#deps;
    const appends = new Map<string, number>();
    for (; ; await sleep(clock, POLL_MS)) {
      if (peers.isClosed) return reportOf('is stopping');
      const report = this.#tryStep(request, appends);
      const hasDrained = request.step === 'drain' && report.obstacle === '';
      if (hasDrained && !maySwitch(ring.topology, request)) return this.#flushLinks(deadlineMs);
      const isFinal = report.obstacle === '' || report.obstacle === HAS_RECORDS;
      if (isFinal || !this.#mayWait(request, deadlineMs)) return report;
    }
  }

  /**
   * Waits until the copies of this member's hints have arrived, so that the next `drain` of an empty database finds
   * them. A connection keeps the order of its messages, so the reply to any request proves that.
   */
  async #flushLinks(deadlineMs: number): Promise<Report> {
    const { peers, ring } = this.#deps;
    const { others } = ring;
    const answers = await Promise.all(others.map((actor) => peers.ask(actor, { kind: 'ask-databases' }, deadlineMs)));
    const silent = others.find((_, at) => typeof answers[at] === 'string');
    return reportOf(silent === undefined ? '' : `got no reply from ${ring.nameOf(silent)}`);
  }

  /** Whether a step that has met an obstacle may still succeed. A check never waits: it is repeated as a whole. */
  #mayWait({ epoch, step }: ShardingLayoutSwitchStepRequest, deadlineMs: number): boolean {
    const { clock, leaders, ring } = this.#deps;
    const timeoutMs = leaders.partitions.attempt?.timeoutMs ?? ATTEMPT_TIMEOUT_MS.min;
    return step !== 'check' && ring.epoch <= epoch && clock.monotonicMs() < deadlineMs - replyMarginMs(timeoutMs);
  }

  #tryStep(request: ShardingLayoutSwitchStepRequest, appends: Map<string, number>): Report {
    const { leaders, router } = this.#deps;
    const { partitions, trusted } = leaders;
    if (trusted === undefined) return reportOf('is still starting');
    const isCurrent = request.step === 'check' ? partitions.epoch >= request.epoch : partitions.epoch === request.epoch;
    if (!isCurrent || leaders.isPlacing) return reportOf('does not use the newest topology yet');
    const needsQuiet = request.step === 'drain' || request.step === 'confirm';
    if (needsQuiet && router.hasUnresolvedTransactions(request.db)) return reportOf('has unresolved transactions');
    switch (request.step) {
      case 'check':
        // Writers at weak levels create hints all the time. Only a backlog would outlast the pause.
        return this.#hintsOf(trusted, request).some(({ oldestMs }) => oldestMs > ATTEMPT_TIMEOUT_MS.max)
          ? reportOf('holds a backlog of undelivered writes: see torc hints')
          : this.#inspect(trusted, request);
      case 'drain':
        if (!router.isDrained()) return reportOf('has commands in progress');
        return reportOf(this.#hintsOf(trusted, request).length > 0 ? 'holds undelivered writes' : '');
      case 'freeze':
        return reportOf(leaders.freeze() ? '' : 'has a full disk');
      case 'confirm':
        return this.#inspect(trusted, request, appends);
    }
  }

  /** The hints of the database's old partitions. The switch does not affect any others. */
  #hintsOf({ hints }: Leadership, { db }: ShardingLayoutSwitch): PartitionHintStats[] {
    return hints.held.filter(({ partition }) => this.#deps.leaders.partitions.spans(partition, db));
  }

  /**
   * Checks the local replicas, and lists the partitions that this member leads. If `appends` is given, the followers
   * must also acknowledge a new append, whose number it remembers for each partition and term.
   */
  #inspect({ maintenance }: Leadership, change: ShardingLayoutSwitch, appends?: Map<string, number>): Report {
    const { engine, leaders, ring } = this.#deps;
    const { partitions } = leaders;
    const source = partitions.at(change.db, 0);
    const led: number[] = [];
    let isBehind = false;
    for (const partition of partitions.involvedIn(change)) {
      const replicas = partitions.replicasOf(partition);
      // A dropped replica is deleted by key range. After the switch, its ranges would omit this database's records.
      if (leaders.store.isDropping(partition)) {
        leaders.store.expediteDrops();
        return reportOf('is deleting replicas that have moved');
      }
      if (!replicas.includes(ring.actor)) continue;
      if (maintenance.stateOf(partition) !== 'whole' || leaders.recovery.damage.has(partition))
        return reportOf('has a replica that is incomplete');
      const served = maintenance.leaderReportOf(partition);
      if (served === undefined) continue;
      const obstacle = partition === source && isUnsharded(partition) && this.#deps.shardingObstacle(change.db);
      if (typeof obstacle === 'string') return reportOf(obstacle);
      const current = appends === undefined ? served.caughtUp : this.#confirming(partition, appends);
      isBehind ||= current.length < replicas.length && !this.#skipsConfirmation;
      led.push(partition);
    }
    const isDirect =
      change.to !== placementClassOfDatabase(ring.topology, change.db) && !maySwitch(ring.topology, change);
    if (isDirect && storesAnyRecordOf(engine, change.db)) return reportOf(HAS_RECORDS);
    return isBehind ? reportOf('has followers that are behind') : { ...reportOf(''), led };
  }

  /** Returns the replicas that have acknowledged an append which this leader has sent during the current step. */
  #confirming(partition: number, appends: Map<string, number>): readonly number[] {
    const { leaders } = this.#deps;
    const leadership = leaders.trusted as Leadership;
    const subject = JSON.stringify([partition, leadership.termOf(partition)]);
    const number = appends.get(subject);
    if (number !== undefined) return leadership.replicasWith(partition, number);
    appends.set(subject, leadership.maintenance.forceAppend(partition));
    leaders.wake();
    return [];
  }
}

function reportOf(obstacle: string): Report {
  return { kind: 'switch-prepared', obstacle, led: [] };
}
