/** Defines which keys a node may evict and how it deletes them, on a standalone node or as a leader. */
import type { SizesMessage } from '@torc/wire/peer/eviction-messages';

export type SizeReport = Omit<SizesMessage, 'kind' | 'stamp'>;

export interface EvictionScope {
  readonly actor: number;
  /** A token that is replaced whenever the results of `bitsOf`, `partitionAt` or `replicasOf` may have changed. */
  readonly placement: object;
  /** False during the first exchange of settings with a peer. The peer's settings may be newer, so eviction waits. */
  readonly hasSettings: boolean;
  /** The database is divided among 2^bits partitions. */
  bitsOf(db: number): number;
  partitionAt(db: number, position: number): number;
  replicasOf(partition: number): readonly number[];
  /**
   * Returns a token that identifies this node's term as the partition's leader, or `undefined` if it is not leading.
   */
  termOf(partition: number): object | undefined;
  /** Runs `work`, whose writes form one log entry. Returns false without running it if this node may not write. */
  write(partition: number, work: () => void): boolean;
  /** Absent on a standalone node. */
  readonly ring?: EvictionRing;
}

export interface EvictionRing {
  isUp(actor: number): boolean;
  /** Returns the name of a member whose release does not support eviction, if there is one. */
  outdatedMember(): string | undefined;
  /** Starts deleting the replicas that have moved away from this node, if that has been postponed. */
  expediteDrops(): void;
  /** Sends a report to all members. It may be lost. */
  send(report: SizeReport): void;
  /** See `SharedDocumentExchange.readMajority`. */
  readSettings(): Promise<boolean>;
  /** See `SharedDocumentExchange.writeMajority`. */
  writeSettings(): Promise<boolean>;
}

export function standaloneEvictionScope(actor: number): EvictionScope {
  const token = {};
  return {
    actor,
    placement: token,
    hasSettings: true,
    bitsOf: () => 0,
    partitionAt: () => 0,
    replicasOf: () => [actor],
    termOf: () => token,
    write(_partition, work) {
      work();
      return true;
    },
  };
}
