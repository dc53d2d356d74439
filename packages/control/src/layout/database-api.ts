/** Implements `torc db`: lists the databases, and changes their layout. The field names are public. */
import type { Clock } from '@torc/base/ports/clock';
import { canChangeShardingLayoutWithoutCopying, withShardingLayoutChangeRequests } from '@torc/cluster/layout/steps';
import { MemberChangeRefusal } from '@torc/cluster/moves/requests';
import {
  databasesClosedForShardingChange,
  hasUnshardedPlacementClass,
  type ShardingLayout,
  shardingLayoutOf,
  withDatabasesReopened,
} from '@torc/cluster/topology/database-layout';
import { shardingLayoutChangeRequestsOf } from '@torc/cluster/layout/change-state';
import { hasGrowthLabel } from '@torc/cluster/layout/growth-label';
import type { TopologyChange } from '@torc/ring/membership/topology-change-proposer';
import { sleep } from '@torc/node/time/sleep';
import {
  type RefusedTopologyChange,
  type TopologyEditApi,
  catchTopologyError,
} from '@torc/ring/membership/change-results';
import type { MemberDatabaseStatsReport } from '../databases/database-survey.ts';
import type { RingMember } from '../member.ts';
import { type DatabaseStatus, databaseStatus } from '../status/database-status.ts';
import { unfinishedShardingLayoutChanges, type MemberDiskSpace, requireDiskSpace } from './requests.ts';

/** How long `setLayout` waits for a change that copies nothing. */
const IN_PLACE_MS = 3000;
/** How long it waits for empty databases, which change one after the other. The command line waits for 30 s. */
const EMPTY_MS = 20_000;
/** How long it waits for members to start. */
const READY_MS = 5000;
const SURVEY_INTERVAL_MS = 50;
const POLL_MS = 20;

const BUSY: RefusedTopologyChange = { refused: 'unavailable', message: 'another layout change is running: try again' };

export class DatabaseApi {
  readonly #member: RingMember;
  readonly #edits: TopologyEditApi;
  readonly #clock: Clock;
  #isChanging = false;

  constructor(member: RingMember, edits: TopologyEditApi, clock: Clock) {
    this.#member = member;
    this.#edits = edits;
    this.#clock = clock;
  }

  /** Whether no database of this ring is, or ever was, unsharded. */
  get isAlwaysSharded(): boolean {
    return !hasUnshardedPlacementClass(this.#member.ring.topology);
  }

  async list(): Promise<DatabaseStatus[]> {
    const [reports, changes] = await Promise.all([this.#reports(), unfinishedShardingLayoutChanges(this.#member)]);
    const { topology } = this.#member.ring;
    return topology.buckets.map((bucket) => {
      const change = this.#isPending([bucket.db]) ? changes.get(bucket.db) : undefined;
      return { ...databaseStatus(this.#member, bucket, reports), ...(change && { change }) };
    });
  }

  /** Like `list`, but without the unfinished changes, whose obstacles can take seconds to find. */
  async listWithoutChanges(): Promise<DatabaseStatus[]> {
    const reports = await this.#reports();
    return this.#member.ring.topology.buckets.map((bucket) => databaseStatus(this.#member, bucket, reports));
  }

  /**
   * Changes the layout, and resolves to the new list. It waits briefly for a change that copies nothing. The list
   * may show changes that go on in the background.
   */
  setLayout(databases: readonly number[], layout: ShardingLayout): Promise<DatabaseStatus[] | RefusedTopologyChange> {
    if (this.#isChanging) return Promise.resolve(BUSY);
    this.#isChanging = true;
    return catchTopologyError(async () => {
      const changing = this.#withOtherLayout(databases, layout);
      const empty = (await this.#areEmpty(changing)) ? changing : [];
      await this.#reopen();
      await this.#request(databases, layout);
      const { topology } = this.#member.ring;
      const copying = shardingLayoutChangeRequestsOf(topology).filter(
        (one) => !canChangeShardingLayoutWithoutCopying(topology, one),
      );
      if (copying.every(({ db }) => empty.includes(db)))
        await this.#waitForChanges(databases, empty.length > 0 ? EMPTY_MS : IN_PLACE_MS);
      return this.list();
    }).finally(() => {
      this.#isChanging = false;
    });
  }

  /**
   * Changes the layout while the databases serve, whether or not they are empty. Resolves to `pending` if that has not
   * finished after `timeoutMs`. The ring then continues it, even without this node.
   */
  changeLayout(
    databases: readonly number[],
    layout: ShardingLayout,
    timeoutMs: number,
  ): Promise<'done' | 'pending' | RefusedTopologyChange> {
    return catchTopologyError(async () => {
      await this.#request(databases, layout);
      if (!(await this.#waitForChanges(databases, timeoutMs))) return 'pending';
      if (databases.every((db) => shardingLayoutOf(this.#member.ring.topology, db) === layout)) return 'done';
      throw new MemberChangeRefusal('unavailable', 'the layout change was cancelled by another request');
    });
  }

  /** Cancels the changes of databases that still have their old layout, and resolves to the new list. */
  cancel(databases: readonly number[]): Promise<DatabaseStatus[] | RefusedTopologyChange> {
    return catchTopologyError(async () => {
      const requests = shardingLayoutChangeRequestsOf(this.#member.ring.topology).filter(({ db }) =>
        databases.includes(db),
      );
      if (requests.length === 0)
        throw new MemberChangeRefusal('unknown', 'none of these databases is changing its layout');
      const former = requests.map(({ db }) => ({ db, layout: shardingLayoutOf(this.#member.ring.topology, db) }));
      await this.#edit((now) => {
        const switched = requests.find(({ db, layout }) => shardingLayoutOf(now, db) === layout);
        if (switched === undefined) return withShardingLayoutChangeRequests(now, former);
        const undo = `torc db ${switched.layout === 'sharded' ? 'unshard' : 'shard'} ${switched.db}`;
        throw new MemberChangeRefusal(
          'invalid',
          `database ${switched.db} is ${switched.layout} already: undo that with ${undo}`,
        );
      });
      return this.list();
    });
  }

  /** Resolves to false once a member reports a key. Waits up to `READY_MS` for members that have not answered. */
  async #areEmpty(databases: readonly number[]): Promise<boolean> {
    const { peers, ring } = this.#member;
    const deadlineMs = this.#clock.monotonicMs() + READY_MS;
    for (; ; await sleep(this.#clock, SURVEY_INTERVAL_MS)) {
      const reports = [...(await this.#reports()).values()];
      const stored = reports.flatMap((report) => report.stored).filter(({ db }) => databases.includes(db));
      if (stored.some(({ keys }) => keys > 0)) return false;
      if (reports.length === ring.topology.members.length || databases.length === 0) return true;
      if (peers.isClosed || this.#clock.monotonicMs() >= deadlineMs) return true;
    }
  }

  /**
   * Reopens the databases that an interrupted layout change of release 0.2 has left closed. Every member must have the
   * current layouts, and no staged copy of a partition, which could still cover those databases and erase new keys.
   */
  async #reopen(): Promise<void> {
    const { topology } = this.#member.ring;
    if (databasesClosedForShardingChange(topology) === undefined) return;
    // A leader with the old layout may start a copy during the first survey.
    const reports = [...(await this.#reports()).values(), ...(await this.#reports()).values()];
    const ready = reports.filter(({ epoch, hasStagedCopy }) => epoch >= topology.epoch && !hasStagedCopy);
    await this.#edit((now) => {
      if (databasesClosedForShardingChange(now) === undefined) return undefined;
      if (now.epoch === topology.epoch && ready.length === 2 * now.members.length) return withDatabasesReopened(now);
      throw new MemberChangeRefusal(
        'unavailable',
        'the closed databases can reopen only when every member is up and in sync: run torc converge, and try again',
      );
    });
  }

  async #request(databases: readonly number[], layout: ShardingLayout): Promise<void> {
    const { layouts, ring } = this.#member;
    const changing = this.#withOtherLayout(databases, layout);
    const isLabelled = databases.some((db) => hasGrowthLabel(ring.topology, db));
    if (changing.length === 0 && !this.#isPending(databases) && !isLabelled) return;
    if (changing.length > 0 && layouts.unavailableReason !== undefined)
      throw new MemberChangeRefusal('unavailable', layouts.unavailableReason);
    if (layout === 'unsharded') requireDiskSpace(ring.topology, changing, await this.#spaces());
    const requests = databases.map((db) => ({ db, layout }));
    await this.#edit((now) => withShardingLayoutChangeRequests(now, requests));
  }

  /** Resolves to whether the changes of these databases have ended in time. */
  async #waitForChanges(databases: readonly number[], timeoutMs: number): Promise<boolean> {
    const deadlineMs = this.#clock.monotonicMs() + timeoutMs;
    while (this.#isPending(databases)) {
      if (this.#member.peers.isClosed || this.#clock.monotonicMs() >= deadlineMs) return false;
      await sleep(this.#clock, POLL_MS);
    }
    return true;
  }

  #withOtherLayout(databases: readonly number[], layout: ShardingLayout): number[] {
    return databases.filter((db) => shardingLayoutOf(this.#member.ring.topology, db) !== layout);
  }

  #isPending(databases: readonly number[]): boolean {
    return shardingLayoutChangeRequestsOf(this.#member.ring.topology).some(({ db }) => databases.includes(db));
  }

  async #edit(change: TopologyChange): Promise<void> {
    const refusal = await this.#edits.edit(change);
    if (refusal !== undefined) throw new MemberChangeRefusal(refusal.refused, refusal.message);
  }

  async #reports(): Promise<Map<number, MemberDatabaseStatsReport>> {
    const answers = [...(await this.#member.databases.collect())];
    return new Map(answers.flatMap(([actor, one]) => (typeof one === 'string' ? [] : [[actor, one] as const])));
  }

  async #spaces(): Promise<Map<number, MemberDiskSpace>> {
    const [diskUsages, reports] = await Promise.all([this.#member.mover.queries.queryDiskUsage([]), this.#reports()]);
    return new Map(
      [...diskUsages].map(([actor, usage]) => [actor, { ...usage, databases: reports.get(actor)?.stored ?? [] }]),
    );
  }
}
