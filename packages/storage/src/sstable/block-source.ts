/**
 * The interface through which readers get blocks. A reader only asks for blocks in memory (`peek`). If one is missing,
 * the reader reports it, and its caller loads it and retries. One read path thus serves both inline and asynchronous
 * I/O.
 */

/** A block's location in its file. `storedBytes` includes the trailer. */
export interface BlockHandle {
  readonly offset: number;
  readonly storedBytes: number;
}

/** The table that a block belongs to. */
export interface TableIdentity {
  /** The table's number: unique in a directory, never reused. */
  readonly number: number;
  readonly path: string;
  /** The seed of the file's checksums. */
  readonly seed: number;
}

export interface BlockSource {
  /** Whether a cursor may return this stub (`block-stub.ts`), which has only the header of a large record. */
  acceptsStub?(stub: Uint8Array): boolean;
  /**
   * Returns the verified, decompressed block if it is in memory. A cached block is valid until the end of the
   * event-loop turn. A block that the source loads itself may be overwritten by the next `peek`.
   */
  peek(owner: TableIdentity, handle: BlockHandle): Uint8Array | undefined;
}
