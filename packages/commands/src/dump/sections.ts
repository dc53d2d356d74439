/**
 * A serialized value is a sequence of sections, each with a known number of items. Serializing can therefore start at
 * any item, which lets TORC.DUMP return a value of any size in parts without keeping state.
 */
import type { Cursor } from '@torc/collections/tree/cursor';
import type { RdbOutput } from '@torc/rdb/write/rdb-output';
import type { TimeSlicedSteps } from '../slicing/sliced.ts';
import { ENTRIES_PER_YIELD } from '../slicing/yield-pacer.ts';

export interface RdbValueSection {
  readonly count: number;
  /** Returns a function that writes the item `first`, and the following item at each further call. */
  from(first: number): (out: RdbOutput) => void;
}

export type RdbValueSections = Generator<RdbValueSection, void, void>;

export function singleItemRdbSection(write: (out: RdbOutput) => void): RdbValueSection {
  return { count: 1, from: () => write };
}

/** A section with an item for each of `count` consecutive ranks. `write` is called with the cursor at the item. */
export function rdbSectionOfElements(
  cursor: Cursor,
  firstRank: number,
  count: number,
  write: (out: RdbOutput) => void,
): RdbValueSection {
  return {
    count,
    from(first) {
      let isPlaced = false;
      return (out) => {
        if (isPlaced) cursor.next();
        else cursor.seekRank(firstRank + first);
        isPlaced = true;
        write(out);
      };
    },
  };
}

/** The work after which the serializer yields, if it has not yet written `ENTRIES_PER_YIELD` items. */
const STEP_BYTES: number = 64 * 1024;

/**
 * Writes the items from number `first` on, until `out` has more than `sizeBytes`. Returns the number of the next item,
 * or `undefined` if there is none.
 *
 * If `first` is 0, the item that exceeds the size is taken back. A client may read the first parts of many keys at
 * once, so their size must not depend on that of an element. Item 0 is a header, which always fits.
 */
export function* writeRdbUpToSizeLimit(
  sections: Iterable<RdbValueSection>,
  out: RdbOutput,
  first: number,
  sizeBytes: number,
): TimeSlicedSteps<number | undefined> {
  let sectionStart = 0;
  let steps = 0;
  for (const section of sections) {
    const { count } = section;
    let index = Math.max(0, first - sectionStart);
    for (const write = section.from(index); index < count; index += 1) {
      if (out.end > sizeBytes) return sectionStart + index;
      const startBytes = out.end;
      write(out);
      if (first === 0 && out.end > sizeBytes) {
        out.end = startBytes;
        return sectionStart + index;
      }
      if (++steps % ENTRIES_PER_YIELD === 0 || out.end - startBytes >= STEP_BYTES) yield;
    }
    sectionStart += count;
    if (++steps % ENTRIES_PER_YIELD === 0) yield;
  }
  return undefined;
}
