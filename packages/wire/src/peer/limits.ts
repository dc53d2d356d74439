/**
 * Size limits of peer messages, published in `docs/internals/protocols/peer-messages.md`. Both sides enforce them: an
 * oversized message is not sent, and one that is received causes a `CodecError` before any memory is allocated for it.
 */
import { CodecError } from '@torc/base/errors';

interface PeerLimits {
  /** Maximum size of a whole message. */
  readonly messageBytes: number;
  readonly keyBytes: number;
  /** Maximum size of a key as the storage engine stores it, with its bucket, its position and the prefix of a row. */
  readonly engineKeyBytes: number;
  readonly recordBytes: number;
  /** Maximum size of an encoded topology or shared document. */
  readonly documentBytes: number;
  /** Maximum size of a human-readable text. Longer texts are truncated. */
  readonly textBytes: number;
  /** Maximum size in bytes of a message field that holds a machine-readable ASCII identifier. */
  readonly codeBytes: number;
  /** Maximum number of Merkle tree nodes in one request. */
  readonly openedNodes: number;
  /** Maximum number of entries in one page of scan results or of record digests. */
  readonly pageEntries: number;
  /** Maximum number of replicas or partitions listed in one message. */
  readonly replicas: number;
  /** Maximum number of partitions in the switch of a layout: those of two placement classes. */
  readonly switchedPartitions: number;
}

export const PEER_LIMITS: PeerLimits = {
  messageBytes: 24 * 1024 * 1024,
  keyBytes: 64 * 1024,
  engineKeyBytes: 64 * 1024 + 16,
  recordBytes: 20 * 1024 * 1024,
  documentBytes: 8 * 1024 * 1024,
  textBytes: 512,
  codeBytes: 64,
  openedNodes: 256,
  pageEntries: 4096,
  replicas: 4096,
  switchedPartitions: 32_768,
};

export type PeerLimitName = keyof PeerLimits;

/**
 * Checks `length` against the named limit. Returns `length` if it is within the limit, and otherwise throws a
 * `CodecError`.
 */
export function requireLengthWithinPeerLimit(limit: PeerLimitName, length: number): number {
  if (length <= PEER_LIMITS[limit]) return length;
  throw new CodecError(`a peer message exceeds the limit ${limit}: ${length}, maximum ${PEER_LIMITS[limit]}`);
}
