/**
 * Decides where a node may write on its own initiative, and carries those writes out. Expiry, the collector and
 * eviction all write through this class, so a condition that they must all obey belongs here.
 *
 * A standalone node has one partition, which it always leads. A ring member passes three stages in each partition:
 *
 * 1. It *leads* (`termOf`), and is therefore responsible for the partition's background work.
 * 2. It *runs commands* (`runsCommands`). A leader runs no commands during a takeover or handover.
 * 3. It *can write* (`canWrite`), because it also reaches a majority.
 *
 * The answers are valid only in the synchronous step that asked. Work that reads, waits and then writes must compare
 * the terms, because another leader may have written in between.
 */
import type { Engine } from '@torc/storage/engine';
import { collectionPageBucketOf, type EngineKey, type KeyRange, keyRangeOfBucket } from '@torc/storage/key';
import type { Bucket } from '../bucket.ts';
import { persistExpiryClock } from '../time/expiry-clock.ts';
import type { ExpiredValueTombstoneWriter } from './expired-value-tombstone-writer.ts';
import type { RunningCommand } from './running-command.ts';

/** An immutable division of the databases into partitions. See `replication/partitions.ts`. */
export interface PartitionLayout {
  readonly bits: number;
  readonly databases: readonly number[];
  all(): Iterable<{ readonly partition: number }>;
  at(bucket: number, position: number): number | undefined;
  bitsOfDatabase(db: number): number;
  rangesOf(partition: number): readonly KeyRange[];
  replicasOf(partition: number): readonly number[];
}

export interface WriteScope {
  /** Whether the node is a ring member. It can then gain and lose partitions without any local write. */
  readonly isReplicated: boolean;
  /** The object is replaced whenever the layout or the placement changes. */
  readonly partitions: PartitionLayout;
  /** Returns a token that stays the same while this node is the partition's leader, or `undefined` if it is not. */
  termOf(partition: number): object | undefined;
  runsCommands(partition: number): boolean;
  canWrite(partition: number): boolean;
  /** Whether every replica of a partition that this node leads is up, and receives each write as it is made. */
  areAllCaughtUp(partition: number): boolean;
  /**
   * Resolves to a time that has certainly passed, or to 0 if no time can be confirmed. The result is at most `ownMs`,
   * the time on this node's clock.
   */
  confirmTime(ownMs: number): Promise<number>;
}

export interface WritableScope extends WriteScope {
  /** See `LeaderExecutor.writeAside`. */
  write(partition: number, work: () => void): boolean;
}

interface BackgroundWriterDeps {
  readonly actor: number;
  readonly buckets: readonly Bucket[];
  readonly engine: Engine;
  readonly expirer: ExpiredValueTombstoneWriter;
  readonly running: Pick<RunningCommand, 'writeRows'>;
}

export class BackgroundWriter {
  readonly #expirer: ExpiredValueTombstoneWriter;
  #scope: WritableScope;

  constructor(deps: BackgroundWriterDeps) {
    this.#expirer = deps.expirer;
    this.#scope = standaloneScope(deps);
  }

  /** The object is replaced when the node becomes a ring member. */
  get scope(): WriteScope {
    return this.#scope;
  }

  enterRing(scope: WritableScope): void {
    this.#scope = scope;
  }

  /** Runs `work`, whose writes form one log entry. Returns false without running it if this node cannot write. */
  write(partition: number, work: () => void): boolean {
    return this.#scope.write(partition, work);
  }

  /** See `ExpiredValueTombstoneWriter.expire`. This does not wait for the commit. */
  expire(partition: number, key: EngineKey, cutoffMs: number): 'done' | 'cannot-write' | 'refused' {
    let isAccepted = false as boolean;
    if (!this.write(partition, () => (isAccepted = this.#expirer.expire(key, cutoffMs)))) return 'cannot-write';
    return isAccepted ? 'done' : 'refused';
  }
}

function standaloneScope({ actor, buckets, engine, running }: BackgroundWriterDeps): WritableScope {
  const databases = buckets.map(({ db }) => db);
  const term = {};
  return {
    isReplicated: false,
    partitions: {
      bits: 0,
      databases,
      all: () => [{ partition: 0 }],
      at: () => 0,
      bitsOfDatabase: () => 0,
      rangesOf: () => [...databases, ...databases.map(collectionPageBucketOf)].map(keyRangeOfBucket),
      replicasOf: () => [actor],
    },
    termOf: () => term,
    runsCommands: () => true,
    canWrite: () => true,
    areAllCaughtUp: () => true,
    // The time is saved first, so that the expiry clock cannot go back behind it after a restart.
    confirmTime: async (ownMs) => ((await persistExpiryClock(engine, ownMs)) ? ownMs : 0),
    write(_partition, work) {
      work();
      // Eviction must see the whole effect of its deletes before it chooses more.
      running.writeRows?.();
      return true;
    },
  };
}
