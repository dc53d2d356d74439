/** The last frame of a direction: why its sender ends the connection, in one byte. */
import { assert } from '@torc/base/assert';

/** In this order from 1 in the format; new ones are put behind. */
const REASONS = [
  /** It closed the connection. All that it sent has gone before. */
  'closed',
  /** It takes no connections, or has as many as it takes. */
  'refused',
  'another-cluster',
  /** The handshake is of a node with its own name. */
  'same-name',
  /** The handshake is of another node than the one that was dialed. */
  'another-node',
  /** It does not speak the version of the handshake. */
  'unknown-version',
  /** One of the two nodes has leaders for partitions, and the other has none. */
  'leaders-differ',
] as const;

export type ByeReason = (typeof REASONS)[number];

export function encodeBye(reason: ByeReason): Uint8Array {
  const place = REASONS.indexOf(reason);
  assert(place >= 0, 'a farewell names what its format does not know');
  return Uint8Array.of(place + 1);
}

/** `undefined`: a reason of a version to come, or no farewell at all. The connection is over in any case. */
export function decodeBye(bytes: Uint8Array, start: number, end: number): ByeReason | undefined {
  return end - start === 1 ? REASONS[(bytes[start] as number) - 1] : undefined;
}
