/** The fields that all peer messages, all requests and all replies have. */

export interface Sent {
  /** The sender's clock stamp. */
  readonly stamp: number;
}

export interface Request extends Sent {
  /** Unique per sender and boot. */
  readonly id: number;
  /** Remaining time until the deadline: u32. */
  readonly remainingMs: number;
}

export interface Reply extends Sent {
  /** The request's id. */
  readonly id: number;
}
