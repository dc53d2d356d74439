/**
 * Changes the layout of empty databases while a member runs release 0.2, which cannot take part in a switch
 * (`docs/internals/databases.md`). No data moves, so a key that was written under the old layout would be lost. The
 * steps prevent that:
 *
 * 1. Close the databases in the topology. A member that has this topology runs no command on their keys.
 * 2. Wait until every member has it, and holds no hint. Then check that no member has a key of these databases,
 *    nor a page of a deleted collection. The new leaders could not free pages that only the old replicas have.
 * 3. Change the layout in the topology.
 * 4. Wait until every member has the new layout, and has applied the copies of partitions that it was receiving. Such a
 *    copy may still cover these databases, and would erase their new keys. Then reopen the databases.
 *
 * Invariant: a database is open only while all members agree on its layout. If a change is interrupted, the databases
 * therefore stay closed until a later change takes them over and completes step 4.
 */
import type { Clock } from '@torc/base/ports/clock';
import { MemberChangeRefusal } from '@torc/cluster/moves/requests';
import { withUnshardedPlacementClass } from '@torc/cluster/layout/unsharded-class';
import {
  databasesClosedForShardingChange,
  type ShardingLayout,
  shardingLayoutOf,
  unshardedDatabases,
  withDatabasesClosedForShardingChange,
  withShardingLayout,
} from '@torc/cluster/topology/database-layout';
import type { Topology } from '@torc/cluster/topology/topology';
import type { MemberDatabaseStatsReport, MissingMemberReportReason } from '../databases/database-survey.ts';
import type { RingMember } from '../member.ts';
import type { TopologyChange } from '../membership/topology-change-proposer.ts';
import { sleep } from '../time/sleep.ts';
import type { TopologyEditApi } from '../membership/change-results.ts';

/** How long one step waits for all members, and the pause between its attempts. */
const STEP_MS = 5000;
const RETRY_MS = 50;

/** Maximum number of attempts to switch the layout. An attempt fails if the topology changes while keys are counted. */
const SWITCH_ATTEMPTS = 3;

const NO_REPORT: Readonly<Record<MissingMemberReportReason, string>> = {
  unreachable: 'is unreachable, and a layout change needs every member: start it, or remove it from the ring',
  'not-ready': 'is still starting: try again',
  'too-old': 'runs a release without unsharded databases: upgrade every member first',
};

/** Returns the reason why a member's report does not allow the next step, or `undefined` if it does. */
type Check = (report: MemberDatabaseStatsReport) => string | undefined;

const NO_HINTS: Check = ({ hints }) =>
  hints > 0 ? 'holds undelivered writes: run torc converge, and try again' : undefined;
const NO_STAGED_COPY: Check = ({ hasStagedCopy }) =>
  hasStagedCopy ? 'is receiving a copy of a partition: run torc converge, and try again' : undefined;

/** Thrown if a database has keys. Nothing was changed. */
export class DatabaseNotEmpty extends MemberChangeRefusal {}

export class EmptyDatabaseShardingLayoutChange {
  readonly #member: RingMember;
  readonly #edits: TopologyEditApi;
  readonly #clock: Clock;
  readonly #layout: ShardingLayout;
  /** The requested databases that do not have the layout yet. */
  readonly #databases: readonly number[];
  /** Identifies this change in the topology, so that it notices when another change takes the databases over. */
  readonly #owner: string;
  /** Whether members may have different layouts: this change has proposed one, or it took over from another change. */
  #mayDisagree = false;

  constructor(
    member: RingMember,
    edits: TopologyEditApi,
    clock: Clock,
    databases: readonly number[],
    layout: ShardingLayout,
  ) {
    this.#member = member;
    this.#edits = edits;
    this.#clock = clock;
    this.#layout = layout;
    this.#databases = databases.filter((db) => shardingLayoutOf(member.ring.topology, db) !== layout);
    this.#owner = `${member.ring.actor}.${member.node.identity.boot}.${clock.monotonicMs()}`;
  }

  /** Throws a `MemberChangeRefusal` if the layout was not changed, or if the databases could not be reopened. */
  async run(): Promise<void> {
    const { ring } = this.#member;
    if (this.#databases.length === 0 && databasesClosedForShardingChange(ring.topology) === undefined) return;
    // Check before closing anything, so that a request that cannot succeed does not interrupt clients.
    this.#requireEmpty(await this.#survey((report) => NO_STAGED_COPY(report) ?? this.#checkPagesFreed(report)));
    await this.#edit((now) => this.#close(now));
    try {
      await this.#switch();
    } catch (error) {
      if (!(error instanceof MemberChangeRefusal)) throw error;
      await this.#reopen();
      throw error;
    }
    await this.#reopen();
  }

  #changing(topology: Topology): number[] {
    return this.#databases.filter((db) => shardingLayoutOf(topology, db) !== this.#layout);
  }

  #close(now: Topology): Topology | undefined {
    const earlier = databasesClosedForShardingChange(now);
    if (earlier?.owner === this.#owner) return undefined;
    if (earlier === undefined && this.#databases.length === 0) return undefined;
    this.#mayDisagree ||= earlier !== undefined;
    const databases = [...new Set([...(earlier?.databases ?? []), ...this.#databases])].sort((a, b) => a - b);
    return withDatabasesClosedForShardingChange(this.#layout === 'unsharded' ? withUnshardedPlacementClass(now) : now, {
      databases,
      owner: this.#owner,
    });
  }

  async #switch(): Promise<void> {
    const deadlineMs = this.#clock.monotonicMs() + STEP_MS;
    for (let attempt = 0; attempt < SWITCH_ATTEMPTS && this.#clock.monotonicMs() < deadlineMs; attempt += 1) {
      if (await this.#trySwitch()) return;
    }
    throw new MemberChangeRefusal('unavailable', 'the topology changed meanwhile: wait until no replicas are moving');
  }

  /** Returns false, and keeps the layout, if the topology changed during the survey. */
  async #trySwitch(): Promise<boolean> {
    if (this.#changing(this.#member.ring.topology).length === 0) return true;
    // A hint may be delivered between two members' reports, and so appear in neither. Count the keys only in a second
    // survey, which starts after every member was seen without hints.
    await this.#survey(NO_HINTS);
    const reports = await this.#survey((report) => NO_HINTS(report) ?? this.#checkPagesFreed(report));
    const { epoch } = this.#member.ring;
    if (!this.#member.node.probe.planted('layout-change-trusts-first-check')) this.#requireEmpty(reports);
    this.#mayDisagree = true;
    let isOutdated = false;
    await this.#edit((now) => {
      this.#requireOwn(now);
      const isNeeded = this.#changing(now).length > 0;
      // If replicas have moved since the first report, the survey may have missed their keys.
      isOutdated = isNeeded && (now.epoch !== epoch || reports.some((report) => report.epoch !== epoch));
      return isNeeded && !isOutdated ? withShardingLayout(now, this.#databases, this.#layout) : undefined;
    });
    return !isOutdated;
  }

  async #reopen(): Promise<void> {
    const { ring } = this.#member;
    const surveyed = unshardedDatabases(ring.topology).join();
    try {
      if (this.#mayDisagree) {
        // Look for copies in a second survey, because a leader with the old layout may start one during the first.
        await this.#survey();
        await this.#survey(NO_STAGED_COPY);
      }
      await this.#edit((now) => {
        if (databasesClosedForShardingChange(now) === undefined) return undefined;
        this.#requireOwn(now);
        // A proposal of the new layout that had timed out may have been committed after the survey.
        if (unshardedDatabases(now).join() === surveyed) return withDatabasesClosedForShardingChange(now, undefined);
        throw new MemberChangeRefusal('unavailable', 'not every member is known to have the new layout');
      });
    } catch (error) {
      if (
        !(error instanceof MemberChangeRefusal) ||
        databasesClosedForShardingChange(ring.topology)?.owner !== this.#owner
      )
        throw error;
      throw new MemberChangeRefusal(
        error.code,
        `${error.message}. The databases stay closed until you repeat this command`,
      );
    }
  }

  #requireOwn(now: Topology): void {
    if (databasesClosedForShardingChange(now)?.owner === this.#owner) return;
    throw new MemberChangeRefusal('unavailable', 'another layout change has taken over: check the result with torc db');
  }

  /** Checks that a member has freed the pages of the emptied databases. */
  #checkPagesFreed({ stored }: MemberDatabaseStatsReport): string | undefined {
    const { topology } = this.#member.ring;
    if (topology.members.length === 1) return undefined;
    const changing = this.#changing(topology);
    const left = stored.find(({ db, keys, pages }) => changing.includes(db) && keys === 0 && pages > 0);
    return left && `is still freeing the deleted collections of database ${left.db}: try again`;
  }

  #requireEmpty(reports: readonly MemberDatabaseStatsReport[]): void {
    const { topology } = this.#member.ring;
    const stored = reports.flatMap((report) => report.stored);
    const used = this.#changing(topology).find((db) => stored.some((one) => one.db === db && one.keys > 0));
    if (used !== undefined) throw new DatabaseNotEmpty('invalid', `database ${used} has keys`);
  }

  /** Waits until every member reports that it uses this node's current topology, or a newer one, and passes `check`. */
  async #survey(check?: Check): Promise<MemberDatabaseStatsReport[]> {
    const { databases, peers, ring } = this.#member;
    const { epoch } = ring;
    const deadlineMs = this.#clock.monotonicMs() + STEP_MS;
    const problemOf = (report: MemberDatabaseStatsReport | MissingMemberReportReason): string | undefined => {
      if (typeof report === 'string') return NO_REPORT[report];
      if (report.epoch < epoch) return 'has not received the newest topology yet: try again';
      return check?.(report);
    };
    for (; ; await sleep(this.#clock, RETRY_MS)) {
      const answers = [...(await databases.collect())];
      const [actor, report] = answers.find(([, one]) => problemOf(one) !== undefined) ?? [];
      if (actor === undefined || report === undefined)
        return answers.map(([, one]) => one as MemberDatabaseStatsReport);
      if (report === 'too-old' || peers.isClosed || this.#clock.monotonicMs() >= deadlineMs)
        throw new MemberChangeRefusal('unavailable', `${ring.nameOf(actor)} ${problemOf(report)}`);
    }
  }

  async #edit(change: TopologyChange): Promise<void> {
    const refusal = await this.#edits.edit(change);
    if (refusal !== undefined) throw new MemberChangeRefusal(refusal.refused, refusal.message);
  }
}
