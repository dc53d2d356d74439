/** The messages about eviction. */
import type { MessageHeader, Reply, Request } from './envelope.ts';

/** Sends the sender's eviction settings for the receiver to merge. */
export interface MergeEvictionSettingsRequest extends Request {
  readonly kind: 'merge-eviction';
  readonly document: Uint8Array;
}

/** Confirms that the settings were merged and are durable. */
export interface MergeEvictionSettingsReply extends Reply {
  readonly kind: 'eviction-merged';
  /** The settings after the merge. Present only if they differ from those in the request. */
  readonly document?: Uint8Array;
}

/** The live bytes of a database in one of its 2^`bits` partitions. */
export interface ShardSize {
  readonly db: number;
  readonly bits: number;
  readonly index: number;
  readonly bytes: number;
  /** False while the leader is still counting, so that `bytes` is an underestimate. */
  readonly isKnown: boolean;
}

/** The database number that denotes the shared `maxmemory` budget in a size report. */
export const SHARED_POOL = 0xffff;

/** Reports the sizes in the partitions that the sender leads: all of them, or those that have changed. */
export interface SizesMessage extends MessageHeader {
  readonly kind: 'sizes';
  /** The maximum evictable live bytes that fit on the sender's disk: u53. */
  readonly diskLimitBytes: number;
  /** For each budget with an eviction policy, the coldness of the sender's next victims, or 0 if it has none: u53. */
  readonly pools: readonly { readonly db: number; readonly coldness: number }[];
  readonly shards: readonly ShardSize[];
}

export type EvictionMessage = MergeEvictionSettingsRequest | MergeEvictionSettingsReply | SizesMessage;
