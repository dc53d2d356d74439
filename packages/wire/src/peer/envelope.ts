/** The fields common to all peer messages, to all requests and to all replies. */

export interface MessageHeader {
  /** The sender's hybrid logical clock. */
  readonly stamp: number;
}

export interface Request extends MessageHeader {
  /** The request id. It is unique among the sender's requests since it last started. */
  readonly id: number;
  /** The time in ms that is left until the request times out (u32). */
  readonly remainingMs: number;
}

export interface Reply extends MessageHeader {
  /** The request's id. */
  readonly id: number;
}
