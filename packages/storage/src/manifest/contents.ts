/**
 * Applies manifest edits in memory. The contents are immutable, so each edit produces a new object.
 *
 * An inconsistent edit is rejected as a whole. An edit is inconsistent if, for example, it removes an unknown table,
 * has unsorted key ranges, or needs a log segment that an earlier edit declared obsolete. Such an edit is a bug
 * (`InvariantError`) if a running engine created it, and corruption if it was read from a manifest file.
 */
import { InvariantError } from '@torc/base/assert';
import type { CleanShutdownMarker } from '../commit-log/clean-shutdown-marker.ts';
import { compareKeys, type KeyRange } from '../key.ts';
import type { KeyHashSeed } from '../key-hash.ts';
import type { ManifestContents, ManifestTable, VersionEdit } from './edit.ts';

const NO_PAIRS: ReadonlyMap<number, number> = new Map();

/** Returns the manifest contents of a new data directory, which has no tables. */
export function emptyManifestContents({ hashKey0, hashKey1 }: KeyHashSeed): ManifestContents {
  return {
    hashKey0,
    hashKey1,
    tables: new Map(),
    logFloor: 0,
    state: NO_PAIRS,
    counts: NO_PAIRS,
    nextTable: 1,
  };
}

/** Returns the edit that recreates `contents` from empty contents. */
export function contentsToSnapshotEdit(contents: ManifestContents): VersionEdit {
  const { tables, logFloor, state, cleanEnd, counts, nextTable } = contents;
  return { put: [...tables.values()], logFloor, state, ...endField(cleanEnd), counts, nextTable };
}

/** Creates the error to throw for an inconsistent edit. */
export type InconsistentEditErrorFactory = (detail: string) => Error;

const asBug: InconsistentEditErrorFactory = (detail) => new InvariantError(`manifest: ${detail}`);

export function applyEdit(
  contents: ManifestContents,
  edit: VersionEdit,
  fault: InconsistentEditErrorFactory = asBug,
): ManifestContents {
  const problem = problemOf(contents, edit);
  if (problem !== undefined) throw fault(problem);
  const counts = changedCounts(edit.counts ?? contents.counts, edit.countChanges);
  if (counts === undefined) throw fault('a key count is out of range');
  let nextTable = edit.nextTable ?? contents.nextTable;
  // Never reuse a table number, even if the edit's `nextTable` is too low.
  for (const { meta } of edit.put ?? []) nextTable = Math.max(nextTable, meta.number + 1);
  return {
    hashKey0: contents.hashKey0,
    hashKey1: contents.hashKey1,
    tables: changedTables(contents.tables, edit),
    logFloor: edit.logFloor ?? contents.logFloor,
    state: edit.state ?? contents.state,
    ...endField(edit.state === undefined ? contents.cleanEnd : edit.cleanEnd),
    counts,
    nextTable,
  };
}

/**
 * Returns a copy of the contents with a new `cleanEnd`, the position where the commit log ended at a clean shutdown.
 * Passing undefined removes that field.
 */
export function withShutdownMarker(
  contents: ManifestContents,
  cleanEnd: CleanShutdownMarker | undefined,
): ManifestContents {
  const { cleanEnd: _, ...others } = contents;
  return { ...others, ...endField(cleanEnd) };
}

function endField(cleanEnd: CleanShutdownMarker | undefined): { readonly cleanEnd?: CleanShutdownMarker } {
  return cleanEnd === undefined ? {} : { cleanEnd };
}

/** Returns the part of an edit that can still be applied after an earlier edit was lost. Used only by salvage. */
export function salvageablePartOfEdit(contents: ManifestContents, edit: VersionEdit): VersionEdit {
  const { removed = [], logFloor = 0, nextTable = 0 } = edit;
  return {
    ...edit,
    removed: removed.filter((number) => contents.tables.has(number)),
    logFloor: Math.max(logFloor, contents.logFloor),
    nextTable: Math.max(nextTable, contents.nextTable),
  };
}

function changedTables(
  tables: ReadonlyMap<number, ManifestTable>,
  edit: VersionEdit,
): ReadonlyMap<number, ManifestTable> {
  const { put = [], removed = [] } = edit;
  if (put.length === 0 && removed.length === 0) return tables;
  const changed = new Map(tables);
  for (const number of removed) changed.delete(number);
  for (const table of put) changed.set(table.meta.number, table);
  return changed;
}

function changedCounts(
  counts: ReadonlyMap<number, number>,
  changes: ReadonlyMap<number, number> = NO_PAIRS,
): ReadonlyMap<number, number> | undefined {
  if (changes.size === 0) return counts;
  const changed = new Map(counts);
  for (const [bucket, change] of changes) {
    const count = (changed.get(bucket) ?? 0) + change;
    if (!Number.isSafeInteger(count)) return undefined;
    changed.set(bucket, count);
  }
  return changed;
}

function problemOf(contents: ManifestContents, edit: VersionEdit): string | undefined {
  const { logFloor, nextTable } = edit;
  if (logFloor !== undefined && logFloor < contents.logFloor)
    return 'the manifest edit moves the start of log replay back to an earlier segment';
  if (nextTable !== undefined && nextTable < contents.nextTable)
    return 'the manifest edit lowers the next table number, which must never decrease';
  return problemOfTables(contents, edit);
}

function problemOfTables(contents: ManifestContents, { put = [], removed = [] }: VersionEdit): string | undefined {
  const named = new Set<number>();
  for (const number of removed) {
    if (!contents.tables.has(number)) return `the edit removes table ${number}, which is not in the manifest`;
    if (named.has(number)) return `table ${number} appears twice in one edit`;
    named.add(number);
  }
  for (const { meta, holes, damaged } of put) {
    if (named.has(meta.number)) return `table ${meta.number} appears twice in one edit`;
    named.add(meta.number);
    if (!Number.isSafeInteger(meta.number + 1)) return 'a table number is out of range';
    if (compareKeys(meta.firstKey, meta.lastKey) > 0) return `the keys of table ${meta.number} are out of order`;
    if (!areSorted(holes)) return `the obsolete key ranges of table ${meta.number} are out of order`;
    if (!areSorted(damaged)) return `the damaged ranges of table ${meta.number} are out of order`;
  }
  return undefined;
}

/** Whether the ranges are non-empty, sorted and disjoint. Only the last may be unbounded. */
function areSorted(ranges: readonly KeyRange[]): boolean {
  return ranges.every(({ from, to }, at) => {
    const next = ranges[at + 1];
    if (to === undefined) return next === undefined;
    return compareKeys(from, to) < 0 && (next === undefined || compareKeys(to, next.from) <= 0);
  });
}
