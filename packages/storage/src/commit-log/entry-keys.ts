/** Entries of the log without their records: a short note of which keys changed. */
import { copyWords } from '@torc/base/bytes';
import { ENTRY_HEADER_BYTES } from './entry.ts';

type KeyRoom = { readonly words: DataView; readonly roomBytes: number };

/** Writes those of `[start, end)` from `at` on, as far as they fit. Answers where they would end. */
export function copyKeys(entries: DataView, start: number, end: number, into: KeyRoom, at: number): number {
  let to = at;
  for (let from = start; from < end; ) {
    const length = ENTRY_HEADER_BYTES + (entries.getUint32(from, true) & 0xffffff);
    if (to + length <= into.roomBytes) {
      copyWords(entries, from, from + length, into.words, to);
      into.words.setUint32(to + 4, 0);
    }
    to += length;
    from += length + entries.getUint32(from + 4, true);
  }
  return to;
}
