/** The messages with which members learn what each database stores and how it is used, and change its layout. */
import type { Reply, Request } from './envelope.ts';

export interface DatabaseStatsRequest extends Request {
  readonly kind: 'ask-databases';
}

/** The sender's share of one database, counting every replica that it holds. */
export interface NodeDatabaseStats {
  readonly db: number;
  /** The number of keys that are not deleted: u53. */
  readonly keys: number;
  /** The number of pages of collections, including those of deleted collections that are not freed yet. */
  readonly pages: number;
  /** The estimated size: u53. */
  readonly bytes: number;
}

export interface DatabaseStatsReply extends Reply {
  readonly kind: 'databases';
  /** The epoch of the topology by which the sender routes and runs commands: u53. */
  readonly epoch: number;
  /** The number of hinted writes, to any database, that the sender has not delivered yet: u53. */
  readonly hints: number;
  /** Whether the sender has received part of a full copy of a partition, and has not applied it yet. */
  readonly hasStagedCopy: boolean;
  /** The number by which backups recognize the sender's store, or 0: u53. */
  readonly storeId: number;
  readonly stored: readonly NodeDatabaseStats[];
}

/** Sends the sender's record of database uses for the receiver to merge. */
export interface MergeMultiSlotCommandUsageRequest extends Request {
  readonly kind: 'merge-uses';
  readonly document: Uint8Array;
}

/** Confirms that the record was merged and is durable. */
export interface MergeMultiSlotCommandUsageReply extends Reply {
  readonly kind: 'uses-merged';
  /** The record after the merge. Present only if it differs from the one in the request. */
  readonly document?: Uint8Array;
}

export const SHARDING_LAYOUT_SWITCH_STEPS = ['check', 'drain', 'freeze', 'confirm'] as const;

export interface ShardingLayoutSwitchRequest extends Request {
  readonly kind: 'prepare-switch';
  readonly step: (typeof SHARDING_LAYOUT_SWITCH_STEPS)[number];
  /** The epoch of the topology that the receiver must use: u53. For `check`, a later one will do. */
  readonly epoch: number;
  readonly db: number;
  /** The placement class to which the database will be assigned. */
  readonly to: string;
}

export interface ShardingLayoutSwitchReply extends Reply {
  readonly kind: 'switch-prepared';
  /** The reason why the sender has not completed the step, or an empty text. */
  readonly obstacle: string;
  /** After `check` and `confirm`: the database's old and new partitions that the sender leads. */
  readonly led: readonly number[];
}
