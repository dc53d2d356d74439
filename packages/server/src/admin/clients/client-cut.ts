/** A connection that ended for the memory that it took. */
export interface ClientCut {
  /** Its address. */
  readonly client: string;
  /**
   * `half-sent`: it had begun a command or transaction and stood still. `not-reading`: it did not take its replies.
   * `sends-without-reading`: it sent more commands than may wait and took no reply.
   */
  readonly why: 'half-sent' | 'not-reading' | 'sends-without-reading';
  readonly heldBytes: number;
}
