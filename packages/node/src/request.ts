/**
 * A client's command on its way to the leader of its keys: the server that was asked gives it, the server of the leader's node carries it out.
 */
import type { Level } from '@torc/base/level';
import type { EngineKey } from '@torc/storage/key';
import type { Keyspace } from './store/keyspace.ts';
import type { Rejected } from './outcome.ts';

export { LEADER_PLACEMENTS, type LeaderPlacement } from '@torc/cluster/balancing/gathering';

/** Whether plain commands at `quorum` are served by copies and hints while no majority can be reached. */
export const WITHOUT_MAJORITY = ['serve', 'refuse'] as const;
export type WithoutMajority = (typeof WITHOUT_MAJORITY)[number];

export interface RoutedRequest {
  /** Where all of its keys are: from `LeaderApi.arcAt`. */
  readonly arc: number;
  /** For the server at the leader, which alone reads it. An empty read only asks whether the leader leads. */
  readonly body: Uint8Array;
  readonly writes: boolean;
  readonly level: Level;
}

/**
 * An empty read with a numeric level asks the leader to wait until so many replicas have the partition's last change.
 * The reply is one byte: the number that have it.
 */
export function isCopyCount({ body, level }: Pick<RoutedRequest, 'body' | 'level'>): boolean {
  return body.length === 0 && typeof level === 'number';
}

/**
 * - `answered`: with its reply. `isWeak`: it was served beside the leader. At least `disks` disks have what it wrote.
 * - `done`: it ran once, and is committed, but the reply was lost with the leader that wrote it.
 * - `unknown`: it may have run, or may not.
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

/** What a command did on the records of this node. */
export interface CommandResult {
  readonly reply: Uint8Array;
  /** The reply rests on what this batch wrote; 0: on nothing that is not committed. */
  readonly pendingBatch: number;
  /** The reply once it is known which nodes hold what it tells of, for commands that say so. */
  readonly heldBy?: ((nodes: readonly number[]) => Uint8Array) | undefined;
  /** The node that was asked knows the reply without being told, if the command changed something: it need not be kept for a failover. */
  readonly isForeseen: boolean;
}

/** Carries commands out on the records of this node: a server does. */
export interface CommandRunner {
  /**
   * Runs a command in this turn, all of it. A promise: something has to be loaded first, and nothing was done; `run` is to be called again when the promise has
   * settled. `keyspace`: in place of the node's own, for a command that runs beside the leader.
   */
  run(body: Uint8Array, keyspace?: Keyspace): CommandResult | Promise<void>;
  /** The keys of a command that may run beside the leader: a read, or a write that depends on nothing. Else undefined. */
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

/** What a server asks of a node whose partitions have leaders. */
export interface LeaderApi {
  /** Undefined: there is no such bucket. */
  partitionAt(db: number, position: number): number | undefined;
  /** As `partitionAt`, of the part of the ring that a command names: keys of one arc stay together when partitions double. */
  arcAt(db: number, position: number): number | undefined;
  /** Brings a command to the leader. `ended` is called once, unless the node is going down. */
  run(command: RoutedRequest, deadlineMs: number, ended: (outcome: RequestOutcome) => void): void;
  /** The node that leads more than its share for now, because nearly all clients ask there. */
  readonly gatheredAt?: number | undefined;
  /** For commands that need not go by way of `run`. */
  readonly local: LocalApi;
  /** The actor of the node that leads a partition, as far as this node knows. */
  leaderOf(partition: number): number | undefined;
}
