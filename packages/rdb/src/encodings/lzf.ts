/**
 * Decompresses LZF, which RDB uses for long strings. A block is a sequence of these items:
 *
 *     000LLLLL bytes                  L + 1 literal bytes
 *     LLLDDDDD DDDDDDDD               L + 2 bytes, repeated from D + 1 bytes back; L is 1 to 6
 *     111DDDDD LLLLLLLL DDDDDDDD      the same with L + 9 bytes
 */
import { CodecError } from '@torc/base/errors';
import { allocateSlabBytes } from '@torc/base/slab';

/** The longest repetition turns 3 bytes into 264. */
const MAX_RATIO = 88;

/** `sizeBytes` is the declared size of the result. It is allocated only if the block is long enough to produce it. */
export function decompressLzf(block: Uint8Array, sizeBytes: number): Uint8Array {
  if (sizeBytes > block.length * MAX_RATIO) throw invalid();
  const result = allocateSlabBytes(sizeBytes);
  let from = 0;
  let to = 0;
  while (from < block.length) {
    const control = block[from++] as number;
    if (control < 0x20) {
      const end = to + control + 1;
      if (from + control >= block.length || end > sizeBytes) throw invalid();
      while (to < end) result[to++] = block[from++] as number;
      continue;
    }
    const isLong = control >= 0xe0;
    if (from + Number(isLong) >= block.length) throw invalid();
    const end = to + 2 + (control >>> 5) + (isLong ? (block[from++] as number) : 0);
    let source = to - 1 - (((control & 0x1f) << 8) | (block[from++] as number));
    if (source < 0 || end > sizeBytes) throw invalid();
    // The ranges may overlap, which repeats the bytes, so `copyWithin` would be wrong.
    while (to < end) result[to++] = result[source++] as number;
  }
  if (to !== sizeBytes) throw invalid();
  return result;
}

function invalid(): CodecError {
  return new CodecError('a compressed string is invalid');
}
