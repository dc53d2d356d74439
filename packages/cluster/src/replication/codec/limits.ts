/**
 * Limits of the messages about leaders. They are part of the protocol (`docs/protocols/leader-messages.md`): more is
 * neither sent nor taken.
 */
export const LEADER_LIMITS = {
  /** One MiB below what the transport takes, for what is put around it. */
  messageBytes: 24_117_248,
  /** What one command may change, as bytes of the log. The rest of a message is for what goes with it. */
  changesBytes: 23_068_672,
  /**
   * A reply that travels with what its command changed. Counters, flags and short values fit; each copy keeps thousands of them, and a larger one is
   * seldom missed.
   */
  replyBytes: 256,
  /**
   * In all lists of a message together: an item may have one byte, and takes a hundred times as much when it is
   * decoded.
   */
  items: 262_144,
} as const;
