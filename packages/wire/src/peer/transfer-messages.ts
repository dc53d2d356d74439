/** The messages that rebuild a replica by copying SSTable blocks. */
import type { Reply, Request } from './envelope.ts';
import type { MerkleTreeScope } from './merkle-messages.ts';

/** Carries one slice of SSTable data. A leader sends a series of these messages to rebuild a follower's replica. */
export interface SstableSliceTransferRequest extends Request, Pick<MerkleTreeScope, 'partition' | 'term'> {
  readonly kind: 'put-slice';
  /**
   * Identifies the replica rebuild that this message belongs to (u53). A leader starts rebuilding a follower's replica
   * by sending it an append message of the replication protocol. This field is the sequence number of that append
   * message.
   */
  readonly append: number;
  /** The number (u16) of the database whose keys in this partition are being transferred. */
  readonly bucket: number;
  /** The position (u32) of this slice of table data within the transfer, starting at 0. */
  readonly index: number;
  /** The slice, in the format of `docs/internals/protocols/table-transfer.md`. */
  readonly slice: Uint8Array;
}

/**
 * Acknowledges one slice of an SSTable transfer. The acknowledgement of the last slice also confirms that the follower
 * has durably installed all slices.
 */
export interface SstableSliceTransferReply extends Reply {
  readonly kind: 'slice-taken';
}
