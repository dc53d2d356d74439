/** The `BYE` frame, which is the last that a node sends on a connection. Its one byte gives the reason for closing. */
import { assert } from '@torc/base/assert';

/** The reasons for closing. Each is encoded as its index plus one, so add new reasons at the end. */
const REASONS = [
  /** A normal close. All of the sender's messages precede this frame. */
  'closed',
  /** The sender is not accepting connections, or has reached its connection limit. */
  'refused',
  'another-cluster',
  /** Both ends of the connection have the same node name. */
  'same-name',
  /** The node that accepted the connection is not the node that the connecting side meant to reach. */
  'another-node',
  /** The sender does not support the handshake's protocol version. */
  'unknown-version',
  /** Never sent. Releases 0.1 to 0.5 give this answer to the hello of this release, and send none themselves. */
  'unnumbered-release',
  /** The protocol numbers are too far apart. */
  'incompatible',
] as const;

export type ByeReason = (typeof REASONS)[number];

export function encodeBye(reason: ByeReason): Uint8Array {
  const place = REASONS.indexOf(reason);
  assert(place >= 0, 'unknown reason for closing a peer connection');
  return Uint8Array.of(place + 1);
}

/** Returns `undefined` for a malformed frame or a reason from a later version. The connection ends in either case. */
export function decodeBye(bytes: Uint8Array, start: number, end: number): ByeReason | undefined {
  return end - start === 1 ? REASONS[(bytes[start] as number) - 1] : undefined;
}
