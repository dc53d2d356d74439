/**
 * Limits of the protocol's messages (`docs/internals/protocols/leader-messages.md`), enforced by both sender and
 * receiver.
 */
export const REPLICATION_LIMITS = {
  /**
   * Maximum size of a replication message. It is one MiB below the transport's limit, to leave room for the message's
   * envelope.
   */
  messageBytes: 24_117_248,
  /** Maximum size of one command's changes, in commit-log encoding. */
  changesBytes: 23_068_672,
  /**
   * Maximum size of a command's reply that is replicated so that a retry can be answered after a failover. Only the
   * replies of scripts and of commands on collections may be this long.
   */
  replyBytes: 1_048_576,
  /**
   * The same limit for all other commands. It is small because each replica keeps thousands of replies, but counters
   * and short values fit.
   */
  shortReplyBytes: 256,
  /** Maximum total size of the replies in one partition's catch-up. It leaves room for a full load of changes. */
  catchUpReplyBytes: 524_288,
  /** Maximum number of request ids in one partition's catch-up. */
  catchUpRequests: 5120,
  /**
   * Maximum total number of items in a message's lists. It bounds memory use, because an item encoded in one byte takes
   * about a hundred bytes when decoded.
   */
  items: 262_144,
} as const;
