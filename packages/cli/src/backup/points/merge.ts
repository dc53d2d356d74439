/**
 * Merges sorted streams of changes, so that the newest change of each key wins. It holds only the current entries of
 * each stream, however large a collection is.
 *
 * A patch is applied to the newest whole value below it. If there is none, the patches are combined into one.
 */
import { ByteWriter } from '@torc/base/byte-writer';
import { readU32 } from '@torc/base/bytes';
import { COLLECTION_PAGE_VALUE_TYPE, STRING } from '@torc/base/record/value-type';
import {
  type BackupEntry,
  DELETED_MARK_KIND,
  NO_BYTES,
  PAGED_COLLECTION_ENTRY_KIND,
  PATCHED_MARK_KIND,
  REPLACED_MARK_KIND,
  writeEntry,
} from '@torc/server/backup/entry';
import { quoteBytes } from '@torc/server/bytes-text';
import { DamagedBackup } from '../backup-error.ts';
import { type EncodedBackupEntry, MAX_LAYER_ENTRIES_PER_READ } from '../layer.ts';
import type { KeyName } from '../live-keys.ts';
import type { EntryReader } from '../stored-state.ts';
import { compareKeys, KeyCursor, type MarkedKey } from './key-cursor.ts';

const CHUNK_BYTES: number = 128 * 1024;

export type EntryChunks = AsyncGenerator<EncodedBackupEntry[], void>;

interface Stream {
  readonly cursor: KeyCursor;
  /** A newer stream has a higher rank. */
  readonly rank: number;
}

/** The streams are ordered oldest first, and all their keys have marks. So do those of the result. */
export function mergeChanges(streams: readonly EntryReader[]): EntryReader {
  return streams.length === 1 ? (streams[0] as EntryReader) : readerOf(merge(streams, true));
}

/** Returns the entries that a backup would have after these changes. */
export function applyChanges(backup: EntryReader, changes: EntryReader): EntryReader {
  return readerOf(merge([backup, changes], false));
}

export function readerOf(chunks: EntryChunks): EntryReader {
  return {
    async take(): Promise<EncodedBackupEntry[]> {
      for (;;) {
        const { done, value } = await chunks.next();
        if (done === true || value.length > 0) return value ?? [];
      }
    },
  };
}

export async function* chunksOf(reader: EntryReader): EntryChunks {
  for (let entries = await reader.take(); entries.length > 0; entries = await reader.take()) yield entries;
}

export function markOf(
  kind: number,
  { db, key }: KeyName,
  stamp: number,
  value: Uint8Array = NO_BYTES,
): EncodedBackupEntry {
  return encoded({ kind, db, number: stamp, key, value });
}

/** Collects entries, so that a generator does not have to yield each one. */
export class EntryChunk {
  #entries: EncodedBackupEntry[] = [];
  #sizeBytes = 0;

  /** Returns whether the chunk is full. */
  add(entry: EncodedBackupEntry): boolean {
    this.#sizeBytes += entry.bytes.length;
    return this.#entries.push(entry) >= MAX_LAYER_ENTRIES_PER_READ || this.#sizeBytes >= CHUNK_BYTES;
  }

  take(): EncodedBackupEntry[] {
    const entries = this.#entries;
    [this.#entries, this.#sizeBytes] = [[], 0];
    return entries;
  }
}

async function* merge(readers: readonly EntryReader[], keepsMarks: boolean): EntryChunks {
  const chunk = new EntryChunk();
  const queue: Stream[] = [];
  for (const [rank, cursor] of (await Promise.all(readers.map((reader) => KeyCursor.open(reader)))).entries())
    enqueue(queue, { cursor, rank });
  for (let newest = queue.pop(); newest !== undefined; newest = queue.pop()) {
    const { cursor } = newest;
    const [key, group] = [keyOf(newest), [newest]];
    while (queue.length > 0 && compareKeys(keyOf(queue.at(-1) as Stream), key) === 0) group.push(queue.pop() as Stream);
    if (key.kind === PATCHED_MARK_KIND) {
      for await (const entry of patched(group, keepsMarks)) if (chunk.add(entry)) yield chunk.take();
    } else {
      if (keepsMarks && chunk.add(key.mark as EncodedBackupEntry)) yield chunk.take();
      for (let entry; (entry = await cursor.entry()) !== undefined;) if (chunk.add(entry)) yield chunk.take();
    }
    for (const stream of group) {
      await stream.cursor.next();
      enqueue(queue, stream);
    }
  }
  yield chunk.take();
}

/** Keeps the queue sorted: its last stream has the lowest current key. Among equal keys, the newest stream is last. */
function enqueue(queue: Stream[], stream: Stream): void {
  const key = stream.cursor.current;
  if (key === undefined) return;
  let [low, high] = [0, queue.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    const other = queue[middle] as Stream;
    if ((compareKeys(keyOf(other), key) || stream.rank - other.rank) > 0) low = middle + 1;
    else high = middle;
  }
  queue.splice(low, 0, stream);
}

function keyOf({ cursor }: Stream): MarkedKey {
  return cursor.current as MarkedKey;
}

/** `group` has the streams at one key, newest first, and begins with a patch. */
async function* patched(group: readonly Stream[], keepsMarks: boolean): AsyncGenerator<EncodedBackupEntry, void, void> {
  const key = keyOf(group[0] as Stream);
  const bottom = group.find((stream) => keyOf(stream).kind !== PATCHED_MARK_KIND);
  const patches = group.slice(0, bottom && group.indexOf(bottom)).map(({ cursor }) => cursor);
  const misfit = (): Error =>
    new DamagedBackup(`a recovery point changes the key ${quoteBytes(key.key)}, but its earlier value is missing`);
  if (bottom === undefined) {
    if (!keepsMarks) throw misfit();
    yield key.mark as EncodedBackupEntry;
    return yield* newestPages(patches);
  }
  const first = keyOf(bottom).kind === DELETED_MARK_KIND ? undefined : await bottom.cursor.entry();
  if (keepsMarks) yield markOf(REPLACED_MARK_KIND, key, key.stamp);
  if (first?.kind === STRING) return yield await patchedString(first.value, newestPages(patches));
  if (first?.kind !== PAGED_COLLECTION_ENTRY_KIND) throw misfit();
  yield first;
  for await (const entry of newestPages([...patches, bottom.cursor])) if (entry.value.length > 0) yield entry;
}

/** Yields the newest version of each page in ascending order, and then the newest head. The first cursor is newest. */
async function* newestPages(cursors: readonly KeyCursor[]): AsyncGenerator<EncodedBackupEntry, void, void> {
  const next = (cursor: KeyCursor): Promise<EncodedBackupEntry> => cursor.entry() as Promise<EncodedBackupEntry>;
  const numberOf = ({ kind, number }: BackupEntry): number => (kind === COLLECTION_PAGE_VALUE_TYPE ? number : Infinity);
  const entries = await Promise.all(cursors.map(next));
  for (;;) {
    const lowest = entries.reduce((low, entry) => (numberOf(entry) < numberOf(low) ? entry : low));
    yield lowest;
    if (lowest.kind !== COLLECTION_PAGE_VALUE_TYPE) return;
    for (const [index, entry] of entries.entries())
      if (numberOf(entry) === lowest.number) entries[index] = await next(cursors[index] as KeyCursor);
  }
}

/** The pages of a string are numbered by their offsets, and its last entry has its new length. */
async function patchedString(old: Uint8Array, patch: AsyncIterable<BackupEntry>): Promise<EncodedBackupEntry> {
  const pages = await Array.fromAsync(patch);
  const last = pages.pop() as BackupEntry;
  const value = new Uint8Array(last.kind === STRING ? readU32(last.value, 0) : 0);
  if (last.kind !== STRING || value.length < old.length)
    throw new DamagedBackup(`a recovery point changes the key ${quoteBytes(last.key)}, but does not fit its value`);
  value.set(old);
  for (const page of pages) value.set(page.value, page.number);
  return encoded({ ...last, value });
}

function encoded(entry: BackupEntry): EncodedBackupEntry {
  const { kind, db, number, key, value } = entry;
  const writer = new ByteWriter(key.length + value.length + 32);
  writeEntry(writer, entry);
  const bytes = writer.written;
  return { kind, db, number, key, value: bytes.subarray(bytes.length - value.length), bytes };
}
