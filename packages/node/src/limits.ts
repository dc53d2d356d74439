/**
 * The limits on the size of data and of the work of one command, transaction or script. They are published in
 * `docs/reference/limits.md`. Only `valueBytes` is a setting; tests lower the others to reach them with little data.
 */
import { REPLICATION_LIMITS } from '@torc/cluster/replication/codec/limits';
import { PEER_LIMITS } from '@torc/wire/peer/limits';
import { MAX_REPLY_BYTES } from '@torc/wire/resp/reply-buffer';

export interface NodeLimits {
  readonly keyBytes: number;
  readonly valueBytes: number;
  /** Maximum siblings per key. It applies to client writes, but not to merges between replicas. */
  readonly siblings: number;
  /** The records that a command writes on a ring, where they must fit into one message, or a script writes anywhere. */
  readonly changeBytes: number;
  /** A flush of up to this many keys writes a tombstone for each. A larger one writes flush marks. */
  readonly flushKeys: number;
  /** The memory of the collection pages that a command or transaction changes. */
  readonly pageDraftBytes: number;
  /**
   * The keys and values that a transaction buffers. The size of its request is no bound, because a short command such
   * as COPY can write a large value.
   */
  readonly writeSetBytes: number;
  readonly replyBytes: number;
  /** A leader's reply, with the messages that the command has published. They must fit into one peer message. */
  readonly forwardedReplyBytes: number;
  /** The pub/sub messages of a command or transaction. */
  readonly publishedBytes: number;
  /** The number and the total length of the keys that KEYS returns. */
  readonly listedKeys: number;
  readonly listedKeyBytes: number;
  /** The input keys of a command such as SUNION. An open collection takes a few KiB of memory. */
  readonly combinedKeys: number;
  /** The members that ZUNION, a geo search or a similar command holds in memory. */
  readonly heldMembers: number;
  readonly sortBytes: number;
  /** The size of the table of LCS, at 4 bytes per cell. It is built in one turn. */
  readonly lcsCells: number;
  readonly dumpBytes: number;
}

const MIB = 1024 * 1024;

/** The default of the `valueBytes` limit, which can only be lowered. */
export const MAX_VALUE_BYTES: number = 16 * MIB;

export const DEFAULT_LIMITS: NodeLimits = {
  keyBytes: 64 * 1024,
  valueBytes: MAX_VALUE_BYTES,
  siblings: 100,
  // The margin allows for version vectors that turn out longer than estimated.
  changeBytes: REPLICATION_LIMITS.changesBytes - MIB / 2,
  flushKeys: 1024,
  pageDraftBytes: 64 * MIB,
  writeSetBytes: 256 * MIB,
  replyBytes: MAX_REPLY_BYTES,
  forwardedReplyBytes: 22 * MIB,
  publishedBytes: 20 * MIB,
  listedKeys: 1_000_000,
  listedKeyBytes: 16 * MIB,
  combinedKeys: 16_384,
  heldMembers: 500_000,
  sortBytes: 64 * MIB,
  lcsCells: 8 * MIB,
  // The limit of one argument, so that RESTORE accepts every payload.
  dumpBytes: 17 * MIB,
};

/** A command across slots must fit each slot's changes into one record and message. The margin is for the header. */
export const MAX_SLOT_BYTES: number = PEER_LIMITS.recordBytes - 1024;

/** Limits the changes in all slots, and separately the records that a transaction acquires. */
export const MAX_TRANSACTION_BYTES: number = 64 * MIB;
export const MAX_TRANSACTION_KEYS = 65_536;
