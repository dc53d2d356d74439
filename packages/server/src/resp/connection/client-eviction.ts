/** Describes a connection that was closed to free its buffer memory. */
export interface ClientEviction {
  /** The client's address. */
  readonly client: string;
  /**
   * - `half-sent`: the client stalled in the middle of a command or transaction.
   * - `not-reading`: it did not read its replies.
   * - `sends-without-reading`: it filled the input buffer with commands without reading any reply.
   */
  readonly why: 'half-sent' | 'not-reading' | 'sends-without-reading';
  readonly heldBytes: number;
}
