/**
 * What doors ask of a node in a ring: reads and writes with a level and a deadline, and where keys live.
 */
import type { Clock } from '@torc/base/ports/clock';
import type { Clock as RecordClock } from '@torc/base/record/clock';
import { liveSiblings } from '@torc/base/record/fate';
import type { Sibling, TorcRecord } from '@torc/base/record/record';
import { levelText, LevelError, parseLevel, type Level } from '@torc/cluster/quorum/levels';
import type { Member as TopologyMember } from '@torc/cluster/topology/topology';
import type { Member } from '../ring/member.ts';
import { rejected, type ReadOutcome, type Rejected, type WriteOutcome } from '../ring/outcome.ts';
import type { LinkFigures } from '../ring/peer-link.ts';
import type { RequestCounts } from '../ring/request-counts.ts';
import type { RemoveOutcome } from '../ring/ring-coordinator.ts';
import type { Resolved } from '../ring/resolver.ts';
import { firstCursor } from '../ring/scan/cursor.ts';
import type { ScannedKeys } from '../ring/scan/ring-scan.ts';
import type { StandingState } from '../ring/standing/standing.ts';
import { explainOnRing } from './explain-on-ring.ts';
import {
  leaderStatus,
  memberStatuses,
  ringStatus,
  type LeaderStatus,
  type MemberStatus,
  type RingStatus,
} from './ring-status.ts';
import { slotRanges, type SlotRange } from './slot-ranges.ts';

export { firstCursor, levelText, LevelError, parseLevel };
export type { Level, ReadOutcome, Rejected, SlotRange, WriteOutcome };

/** Of keys that are too long: they cannot be there. */
const NOT_REMOVED: Removal = { outcome: 'applied', removed: false, homes: [], met: 0 };
const NOTHING: ReadOutcome = { outcome: 'answered', record: undefined, homes: [], met: 0 };

export interface RingDoorOptions {
  /** For what a client gives no level. */
  readonly readLevel: Level;
  readonly writeLevel: Level;
  /** How long a request may take. */
  readonly deadlineMs: number;
}

export const DEFAULT_RING_DOOR: RingDoorOptions = { readLevel: 'quorum', writeLevel: 'quorum', deadlineMs: 3000 };

/** What a door writes. */
export interface DoorWrite {
  readonly value: Uint8Array;
  /** ms since 1970; 0 means never. */
  readonly expiresAtMs: number;
  readonly context?: RecordClock;
  readonly id?: Uint8Array;
}

export type Removal = RemoveOutcome;

export interface RingFigures {
  readonly members: readonly MemberStatus[];
  /** What this member thinks of itself. */
  readonly standing: StandingState;
  readonly epoch: number;
  /** Exchanges since the start, by how they ended. */
  readonly exchanges: ReadonlyMap<string, number>;
  readonly requests: RequestCounts;
  readonly links: readonly LinkFigures[];
  /** Where partitions have leaders. */
  readonly leaders: LeaderStatus | undefined;
}

export class RingDoor {
  readonly options: RingDoorOptions;
  readonly #member: Member;
  readonly #clock: Clock;

  constructor(member: Member, clock: Clock, options: RingDoorOptions = DEFAULT_RING_DOOR) {
    this.#member = member;
    this.#clock = clock;
    this.options = options;
  }

  /** A key that is too long finds nothing, as on a node that is alone: it never got in. */
  read(bucket: number, key: Uint8Array, level: Level): Promise<ReadOutcome> {
    if (this.#isTooLong(key)) return Promise.resolve(NOTHING);
    return this.#member.coordinator.read({ bucket, key, level, deadlineMs: this.#deadlineMs() });
  }

  write(bucket: number, key: Uint8Array, level: Level, write: DoorWrite): Promise<WriteOutcome> {
    if (this.#isTooLong(key)) return Promise.resolve(this.#tooLong());
    return this.#member.coordinator.write({ bucket, key, level, deadlineMs: this.#deadlineMs(), ...write });
  }

  /** Deletes what a read at `readLevel` sees. */
  async remove(bucket: number, key: Uint8Array, level: Level, readLevel: Level): Promise<Removal> {
    if (this.#isTooLong(key)) return NOT_REMOVED;
    return this.#member.coordinator.remove({ bucket, key, level, readLevel, deadlineMs: this.#deadlineMs() });
  }

  /** As `read`, of many keys: one outcome each, in their order. Each is read by itself, and not all at one moment. */
  readMany(bucket: number, keys: readonly Uint8Array[], level: Level): Promise<readonly ReadOutcome[]> {
    const deadlineMs = this.#deadlineMs();
    return this.#fitting<ReadOutcome>(keys, NOTHING, (fitting) =>
      this.#member.batches.read(fitting.map((at) => ({ bucket, key: keys[at] as Uint8Array, level, deadlineMs }))),
    );
  }

  /** As `write`, of many keys: one outcome each. Of a key named twice the later value stays. */
  writeMany(
    bucket: number,
    keys: readonly Uint8Array[],
    values: readonly Uint8Array[],
    level: Level,
  ): Promise<readonly WriteOutcome[]> {
    const deadlineMs = this.#deadlineMs();
    return this.#fitting(keys, this.#tooLong(), (fitting) =>
      this.#member.batches.write(
        fitting.map((at) => {
          const [key, value] = [keys[at] as Uint8Array, values[at] as Uint8Array];
          return { bucket, key, value, expiresAtMs: 0, level, deadlineMs };
        }),
      ),
    );
  }

  /** As `remove`, of many keys: one outcome each. */
  removeMany(bucket: number, keys: readonly Uint8Array[], level: Level, readLevel: Level): Promise<readonly Removal[]> {
    const deadlineMs = this.#deadlineMs();
    return this.#fitting<Removal>(keys, NOT_REMOVED, (fitting) =>
      this.#member.batches.remove(
        fitting.map((at) => ({ bucket, key: keys[at] as Uint8Array, level, readLevel, deadlineMs })),
      ),
    );
  }

  /** A page of the bucket's keys, from a cursor on: `docs/concepts/scan.md`. `isWanted`: only keys at such positions. */
  scan(
    bucket: number,
    cursor: number,
    count: number,
    level: Level,
    isWanted?: (position: number) => boolean,
  ): Promise<ScannedKeys | Rejected> {
    return this.#member.scans.page({ bucket, cursor, count, level, isWanted, deadlineMs: this.#deadlineMs() });
  }

  /** What became of a write whose outcome was unknown. */
  async resolve(bucket: number, key: Uint8Array, id: Uint8Array, level: Level): Promise<Resolved | Rejected> {
    if (this.#isTooLong(key)) return { outcome: 'not-seen', homes: [], met: 0 };
    return this.#member.resolver.resolve({ bucket, key, id, level, deadlineMs: this.#deadlineMs() });
  }

  /** Where a key lives, what each of its homes holds, and what a read at this level meets: lines for a person. */
  explain(bucket: number, key: Uint8Array, level: Level): Promise<string[]> {
    return explainOnRing(this.#member, bucket, key, level, this.#deadlineMs());
  }

  /** Database numbers. */
  get buckets(): readonly number[] {
    return this.#member.ring.topology.buckets.map(({ db }) => db);
  }

  /** Those of the keys that are not too long, as places in their list, are worked on together; the others have `tooLong`. */
  async #fitting<O>(
    keys: readonly Uint8Array[],
    tooLong: O,
    work: (fitting: readonly number[]) => Promise<readonly O[]>,
  ): Promise<readonly O[]> {
    const fitting = [...keys.keys()].filter((at) => !this.#isTooLong(keys[at] as Uint8Array));
    const outcomes = keys.map(() => tooLong);
    for (const [i, outcome] of (await work(fitting)).entries()) outcomes[fitting[i] as number] = outcome;
    return outcomes;
  }

  /** What the bucket answers of a record now, winner first; empty: absent. */
  live(bucket: number, record: TorcRecord | undefined): readonly Sibling[] {
    const rule = this.#member.ring.topology.buckets.find(({ db }) => db === bucket)?.conflict ?? 'latest';
    return record === undefined ? [] : liveSiblings(record, rule, this.wallMs());
  }

  monotonicMs(): number {
    return this.#clock.monotonicMs();
  }

  wallMs(): number {
    return this.#member.node.wallMs();
  }

  get clusterId(): string {
    return this.#member.ring.topology.clusterId;
  }

  get epoch(): number {
    return this.#member.ring.epoch;
  }

  get members(): readonly TopologyMember[] {
    return this.#member.ring.topology.members;
  }

  get actor(): number {
    return this.#member.ring.actor;
  }

  nameOf(actor: number): string {
    return this.#member.ring.member(actor)?.id ?? '';
  }

  isDown(actor: number): boolean {
    return actor !== this.actor && this.#member.peers.isDown(actor);
  }

  /** What this member thinks of itself. */
  get standing(): StandingState {
    return this.#member.standing.state;
  }

  /** Whether there is a connection to every other member, and nobody has anything against this start. */
  get isJoined(): boolean {
    if (this.#member.standing.state !== 'sound') return false;
    return this.members.every(({ actor }) => actor === this.actor || this.#member.peers.isConnected(actor));
  }

  /** Everything that people may want to see of the ring. */
  status(): RingStatus {
    return ringStatus(this.#member);
  }

  /** What is counted and measured of the ring here: for metrics and logs, which ask often. */
  figures(): RingFigures {
    const { coordinator, leaders, peers, ring, standing } = this.#member;
    return {
      members: memberStatuses(this.#member),
      standing: standing.state,
      epoch: ring.epoch,
      exchanges: leaders?.joins ?? new Map(),
      requests: leaders?.counts ?? coordinator.counts,
      links: peers.links(),
      leaders: leaders === undefined ? undefined : leaderStatus(this.#member, leaders),
    };
  }

  /** Who holds which Redis Cluster slots of a bucket: homes that are not held down first. */
  slots(bucket: number): readonly SlotRange[] {
    return slotRanges(this.#member.ring.topology, bucket, (actor) => this.isDown(actor));
  }

  /** It could not even be sent to another node. */
  #isTooLong(key: Uint8Array): boolean {
    return key.length > this.#member.node.limits.keyBytes;
  }

  #tooLong(): Rejected {
    const { keyBytes } = this.#member.node.limits;
    return rejected('key-too-long', `a key has at most ${keyBytes} bytes; nothing was written`);
  }

  #deadlineMs(): number {
    return this.#clock.monotonicMs() + this.options.deadlineMs;
  }
}
