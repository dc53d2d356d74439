/** Narrows a listing to the ring positions at which keys can match its pattern. */
import type { Glob } from '@torc/base/glob';
import { keyLengthThroughHashTag, ringPositionOf } from '@torc/base/position';
import type { RingPositionRange } from '@torc/wire/peer/listing-messages';
import { MAX_RING_POSITION } from '../routing/ring-listing.ts';

const ALL_POSITIONS: RingPositionRange = { from: 0, to: MAX_RING_POSITION };

export function positionsMatching(glob: Glob | undefined): RingPositionRange {
  return glob === undefined ? ALL_POSITIONS : positionsOfPrefix(glob.literalPrefix());
}

/** A key's hash tag ends at its first `}` after its first `{`, so all keys with a tagged prefix share one position. */
export function positionsOfPrefix(prefix: Uint8Array): RingPositionRange {
  if (keyLengthThroughHashTag(prefix, 0, prefix.length) === 0) return ALL_POSITIONS;
  const position = ringPositionOf(prefix, 0, prefix.length);
  return { from: position, to: position };
}
