/** The part of a database that a listing in name order reads. */
import { compareKeys, encodeKey, keyRangeOfRingPositions, type KeyRange } from '../key.ts';
import type { NamedKeys } from '../read/deleted-ranges.ts';
import type { TableMeta } from '../sstable/table-meta.ts';
import { successorKey } from '../sstable/separators.ts';
import { overlapsKeyInterval } from '../version/key-ranges.ts';

export interface NameRange {
  /** Inclusive. */
  readonly from: Uint8Array;
  /** Exclusive. Without it, the range has no upper bound. */
  readonly to?: Uint8Array | undefined;
  readonly isReverse: boolean;
}

/** Both ends are inclusive. */
export interface PositionRange {
  readonly from: number;
  readonly to: number;
}

export interface NameScope {
  readonly db: number;
  /** Ascending and disjoint. */
  readonly positions: readonly PositionRange[];
}

export function nameRangeOfPrefix(prefix: Uint8Array): NameRange {
  const last = prefix.findLastIndex((byte) => byte < 0xff);
  const to = last < 0 ? undefined : prefix.slice(0, last + 1);
  if (to !== undefined) to[last] = (prefix[last] as number) + 1;
  return { from: prefix, to, isReverse: false };
}

/** Returns the part of the range that a listing has yet to read when it has passed `name`. */
export function nameRangeAfter(range: NameRange, name: Uint8Array): NameRange {
  return range.isReverse ? { ...range, to: name } : { ...range, from: successorKey(name) };
}

export function isEmptyNameRange({ from, to }: NameRange): boolean {
  return to !== undefined && compareKeys(from, to) >= 0;
}

/** The keys of one position are already in name order in the tables, so they need no index. */
export function solePositionOf({ positions }: NameScope): number | undefined {
  const [first] = positions;
  return positions.length === 1 && first?.from === first?.to ? first?.from : undefined;
}

/** Returns the engine keys that the range's names have at one position. */
export function keyRangeOfNames(db: number, position: number, { from, to }: NameRange): Required<KeyRange> {
  const end = to === undefined ? keyRangeOfRingPositions(db, position, position).to : encodeKey(db, position, to);
  return { from: encodeKey(db, position, from), to: end as Uint8Array };
}

export function includesPosition({ positions }: NameScope, position: number): boolean {
  let [low, high] = [0, positions.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((positions[middle] as PositionRange).to < position) low = middle + 1;
    else high = middle;
  }
  return (positions[low]?.from ?? Infinity) <= position;
}

/** Returns `undefined` if the scope is read in the order of the tables. */
export function namedKeysOf({ db, positions }: NameScope): NamedKeys | undefined {
  const scope = { db, positions };
  if (solePositionOf(scope) !== undefined) return undefined;
  return {
    id: () => JSON.stringify(scope),
    includes: (bucket, position) => bucket === db && includesPosition(scope, position),
  };
}

/** Returns a test of whether a table's key range overlaps the scope. */
export function tableFilterOf({ db, positions }: NameScope): (meta: TableMeta) => boolean {
  const ranges = positions.map(({ from, to }) => keyRangeOfRingPositions(db, from, to));
  return ({ firstKey, lastKey }) => ranges.some((range) => overlapsKeyInterval(range, firstKey, lastKey));
}
