/** The interface between a server and routing: requests for the leader of some keys, and their outcomes. */
import type { Level } from '@torc/base/level';
import type { EngineKey } from '@torc/storage/key';
import type { Keyspace } from './store/keyspace.ts';
import type { Rejected } from './outcome.ts';

export { LEADER_PLACEMENTS, type LeaderPlacement } from '@torc/cluster/balancing/gathering';

/** Whether reads and blind writes at `quorum` are served from copies and hints while no majority is reachable. */
export const WITHOUT_MAJORITY = ['serve', 'refuse'] as const;
export type WithoutMajority = (typeof WITHOUT_MAJORITY)[number];

export interface RoutedRequest {
  /** The arc that holds all of the command's keys, from `LeaderApi.arcAt`. */
  readonly arc: number;
  /** Opaque to routing: only the leader's server decodes it. An empty read just confirms the leader. */
  readonly body: Uint8Array;
  readonly writes: boolean;
  readonly level: Level;
}

/**
 * An empty read with a numeric level makes the leader wait until that many replicas have the partition's last change.
 * The reply is one byte: the number of replicas that have it.
 */
export function isCopyCount({ body, level }: Pick<RoutedRequest, 'body' | 'level'>): boolean {
  return body.length === 0 && typeof level === 'number';
}

/**
 * - `answered`: it ran. `isWeak` if without the leader. At least `disks` disks have its writes.
 * - `done`: it ran once and is committed, but its reply was lost in a failover.
 * - `unknown`: it may or may not have run.
 * - `rejected`: it did not run.
 */
export type RequestOutcome =
  | { readonly outcome: 'answered'; readonly reply: Uint8Array; readonly isWeak: boolean; readonly disks: number }
  | { readonly outcome: 'done'; readonly disks: number }
  | { readonly outcome: 'unknown'; readonly text: string }
  | Rejected;

export function unknownOutcome(why: string): RequestOutcome {
  return { outcome: 'unknown', text: `${why}; the write may have been carried out, or may be yet` };
}

export interface CommandResult {
  readonly reply: Uint8Array;
  /** The batch that the reply depends on, or 0 if it depends only on committed data. */
  readonly pendingBatch: number;
  /** Builds the final reply of a command that reports which nodes hold its data. */
  readonly heldBy?: ((nodes: readonly number[]) => Uint8Array) | undefined;
  /** Whether the forwarding node can reconstruct the reply of a write, so that it need not be kept for a failover. */
  readonly isForeseen: boolean;
}

/** Executes commands on this node's records. The server implements it. */
export interface CommandRunner {
  /**
   * Runs a whole command synchronously. If it returns a promise, nothing was done: call it again once the promise has
   * settled and the keys are loaded. `keyspace` replaces the node's own for a command that runs without the leader.
   */
  run(body: Uint8Array, keyspace?: Keyspace): CommandResult | Promise<void>;
  /** The keys of a read or a blind write, which may run without the leader. `undefined` for any other command. */
  hintableKeys(body: Uint8Array): readonly EngineKey[] | undefined;
}

/** The fast path: a command that runs at once on its client's connection. */
export interface LocalApi {
  /** Whether the command that began last reads this node's copy. Its reply then waits for no commit. */
  readonly readsCopy: boolean;
  /** Whether a command on the key at this position may run here now. If so, `end` or `cancel` follows in this turn. */
  begin(db: number, position: number, writes: boolean, level: Level): boolean;
  /**
   * The command has run, and its reply may be sent when its batch is committed. Returns false if it changed nothing and
   * must be confirmed by a majority after all. `askedMs` is the monotonic clock at any time since the command arrived.
   */
  end(askedMs: number): boolean;
  /** The command did nothing, because a key has to be loaded first. */
  cancel(): void;
}

/** The router, as a server sees it. */
export interface LeaderApi {
  /** Undefined: there is no such bucket. */
  partitionAt(db: number, position: number): number | undefined;
  /** The arc of a key. Keys of one arc stay in one partition when partitions split. */
  arcAt(db: number, position: number): number | undefined;
  /** Sends a command to its leader. `ended` is called once, unless the node is shutting down. */
  run(command: RoutedRequest, deadlineMs: number, ended: (outcome: RequestOutcome) => void): void;
  /** The node that leads more than its share for now, because nearly all clients ask there. */
  readonly gatheredAt?: number | undefined;
  readonly local: LocalApi;
  /** The actor of the node that leads a partition, as far as this node knows. */
  leaderOf(partition: number): number | undefined;
}
