/** The messages about default consistency levels. */
import type { Reply, Request } from './envelope.ts';

/** Sends the default levels of the databases for the receiver to merge. */
export interface MergeLevelsRequest extends Request {
  readonly kind: 'merge-levels';
  readonly document: Uint8Array;
}

/** Confirms that the levels were merged and are durable. */
export interface MergeLevelsReply extends Reply {
  readonly kind: 'levels-merged';
  /** The levels after the merge. Present only if they differ from those in the request. */
  readonly document?: Uint8Array;
}

export interface MinReplicasRequest extends Request {
  readonly kind: 'ask-min-replicas';
}

export interface MinReplicasReply extends Reply {
  readonly kind: 'min-replicas';
  /** The number of replicas that the sender's `--read-level` and `--write-level` need: u16. */
  readonly count: number;
}

export type LevelMessage = MergeLevelsRequest | MergeLevelsReply | MinReplicasRequest | MinReplicasReply;
