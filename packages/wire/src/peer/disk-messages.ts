/** The messages that detect an outdated disk, and the writes that it has lost. They need protocol 6. */
import type { MessageHeader, Reply, Request } from './envelope.ts';

/** How much of its commit log a process has made durable. */
export interface LogProgress {
  readonly bootId: number;
  /** Counts the connections that the process has made to the receiver: u53. */
  readonly connection: number;
  /** The number of a durable log frame: u53. */
  readonly frame: number;
}

/** Precedes a replication message. The receiver remembers the newest one until it restarts. */
export interface LogProgressMessage extends MessageHeader, LogProgress {
  readonly kind: 'progress';
}

export interface ListedBoot {
  readonly boot: number;
  readonly bootId: number;
}

/** Precedes `greet` on each connection, and asks what the receiver remembers of the sender. */
export interface DiskHistoryRequest extends Request {
  readonly kind: 'ask-history';
  /** The newest boots on the sender's disk. The receiver stores them when it accepts the greeting. */
  readonly boots: readonly ListedBoot[];
}

export interface DiskHistoryReply extends Reply {
  readonly kind: 'history';
  /** The stored boots of the asking member. The last one is the latest that was accepted. */
  readonly boots: readonly ListedBoot[];
  /** The highest tombstone horizon of the sender's replicas: u53. */
  readonly horizon: number;
  readonly wallMs: number;
  /** The sender's topology. Its checksum reveals two topologies of one epoch. */
  readonly epoch: number;
  readonly topologyCrc: number;
  readonly progress?: LogProgress;
}

/** The newest version of a key on a replica. */
export interface CheckedWrite {
  /** An engine key, with its prefix. */
  readonly key: Uint8Array;
  readonly actor: number;
  readonly dotStamp: number;
  /** False for a tombstone or a flush mark, which the receiver may have purged below its horizon. */
  readonly isValue: boolean;
}

/** Asks a leader which of these writes its history lacks. A node that does not lead all their keys refuses. */
export interface CheckWritesRequest extends Request {
  readonly kind: 'check-writes';
  readonly writes: readonly CheckedWrite[];
  /** Whether the receiver may also answer with a complete replica that does not lead. */
  readonly mayBeFollower: boolean;
}

export interface MemberBoot {
  readonly actor: number;
  readonly bootId: number;
}

export interface CheckWritesReply extends Reply {
  readonly kind: 'writes-checked';
  /** The indexes of the missing writes in the request. */
  readonly missing: readonly number[];
  /** The latest boots that the sender knows of the partition's replicas. Empty if no write is missing. */
  readonly boots: readonly MemberBoot[];
}

export type DiskMessage =
  LogProgressMessage | DiskHistoryRequest | DiskHistoryReply | CheckWritesRequest | CheckWritesReply;
