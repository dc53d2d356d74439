/**
 * Parses a stream. The number after a part is the first of the five layouts that has it.
 *
 *     stream   = count (node ID, listpack)* | length | last ID | first ID 2 | greatest deleted ID 2 | entries added 2
 *                | count group* | producers 4
 *     group    = name | last delivered ID | entries read 2 | count (ID, delivery time, deliveries)* | count consumer*
 *                | count (released ID)* 5
 *     consumer = name | time seen | time active 3 | count (pending ID)*
 */
import { CodecError } from '@torc/base/errors';
import { compareEntryIds, ZERO_ENTRY_ID } from '../entry-id.ts';
import type { EntryId, PendingEntry, RdbKey, StreamEntry } from '../events.ts';
import { GROUP_ENTRIES_READ_UNKNOWN } from '../format.ts';
import { CollectionItemBatch, type CollectionParser } from './batch.ts';
import { type RdbInput, readU64BigEndian, type ResumableParser } from './input.ts';
import { MAX_PENDING_ENTRIES, StreamPendingEntries } from './stream-pending-entries.ts';
import { MAX_ENTRY_FIELDS, readStreamNodeEntries } from './stream-node.ts';

const ID_BYTES = 16;

interface SeenEntries {
  count: number;
  firstId: EntryId;
  lastId: EntryId;
}

export function* readStreamValue(input: RdbInput, key: RdbKey, layout: number): CollectionParser {
  const seen: SeenEntries = { count: 0, firstId: ZERO_ENTRY_ID, lastId: ZERO_ENTRY_ID };
  for (let left = yield* input.length(); left > 0; left -= 1) yield* node(input, seen);
  const length = yield* input.length();
  const lastId = yield* idOfLengths(input);
  if (input.excess === undefined && (length !== seen.count || compareEntryIds(lastId, seen.lastId) < 0)) {
    throw new CodecError('the length or the last ID of a stream does not match its entries');
  }
  if (layout >= 2) yield* idOfLengths(input);
  const maxDeletedId = layout >= 2 ? yield* idOfLengths(input) : ZERO_ENTRY_ID;
  const entriesAdded = layout >= 2 ? yield* input.u64() : BigInt(length);
  yield { kind: 'stream-state', lastId, maxDeletedId, entriesAdded, isEstimated: layout < 2 };
  for (let left = yield* input.length(); left > 0; left -= 1) yield* group(input, key, layout, { ...seen, lastId });
  if (layout >= 4 && (yield* skipProducers(input)) > 0) {
    yield { kind: 'omitted', key, detail: 'the IDs by which XADD IDMP detects duplicates' };
  }
}

/**
 * Estimates a group's `entries-read` for a stream without counters, as Redis does when it loads one. Returns
 * `undefined` unless the group is at the start or the end of the stream. `lastId` is the last ID that was ever added.
 */
export function estimateEntriesRead(
  lastDeliveredId: EntryId,
  { count, firstId, lastId }: Readonly<SeenEntries>,
): bigint | undefined {
  if (count === 0 || compareEntryIds(lastDeliveredId, firstId) < 0) return 0n;
  if (compareEntryIds(lastDeliveredId, lastId) === 0) return BigInt(count);
  return compareEntryIds(lastDeliveredId, firstId) === 0 ? 1n : undefined;
}

function* node(input: RdbInput, seen: SeenEntries): CollectionParser {
  const idBytes = yield* input.string();
  const listpack = yield* input.string();
  if (input.excess !== undefined) return;
  if (idBytes.length !== ID_BYTES) throw new CodecError('a stream node has an invalid ID');
  const batch = new CollectionItemBatch<StreamEntry>((entries) => ({ kind: 'entries', entries }));
  for (const entry of readStreamNodeEntries(idOfBytes(idBytes), listpack)) {
    if (entry === undefined) {
      input.excess = `a stream entry with more than ${MAX_ENTRY_FIELDS} fields`;
      return;
    }
    if (compareEntryIds(entry.id, seen.lastId) <= 0) throw new CodecError('the entries of a stream are out of order');
    if (seen.count === 0) seen.firstId = entry.id;
    seen.count += 1;
    seen.lastId = entry.id;
    // Empty strings count too, because each takes memory.
    const sizeBytes = entry.strings.reduce((sum, string) => sum + string.length + 16, 0);
    if (batch.add(entry, sizeBytes)) yield* batch.flush();
  }
  yield* batch.flush();
}

function* group(input: RdbInput, key: RdbKey, layout: number, stream: SeenEntries): CollectionParser {
  const name = yield* input.string();
  const lastDeliveredId = yield* idOfLengths(input);
  const read = layout >= 2 ? yield* input.u64() : estimateEntriesRead(lastDeliveredId, stream);
  yield { kind: 'group', name, lastDeliveredId, entriesRead: read === GROUP_ENTRIES_READ_UNKNOWN ? undefined : read };
  const table = new StreamPendingEntries();
  let unassigned = yield* input.length();
  for (let left = unassigned; left > 0; left -= 1) {
    const id = idOfBytes(yield* input.raw(ID_BYTES));
    table.add({ id, deliveredAtMs: yield* input.timeMs(), deliveries: yield* input.u64() });
  }
  for (let left = yield* input.length(); left > 0; left -= 1) {
    yield { kind: 'consumer', name: yield* input.string(), seenAtMs: Math.max(0, yield* input.timeMs()) };
    if (layout >= 3) yield* input.timeMs();
    const count = yield* input.length();
    unassigned -= count;
    yield* pendingEntries(input, table, count);
  }
  const releasedCount = layout >= 5 ? yield* input.length() : 0;
  if (releasedCount !== unassigned) throw new CodecError('the pending entries of a group do not match its consumers');
  if (releasedCount > 0) yield { kind: 'consumer', name: new Uint8Array(0), seenAtMs: 0 };
  yield* pendingEntries(input, table, releasedCount);
  if (!table.isComplete) {
    const detail = `the delivery times and counts of a group's pending entries after the first ${MAX_PENDING_ENTRIES}`;
    yield { kind: 'omitted', key, detail };
  }
}

function* pendingEntries(input: RdbInput, table: StreamPendingEntries, count: number): CollectionParser {
  const batch = new CollectionItemBatch<PendingEntry>((entries) => ({ kind: 'pending', entries }));
  for (let left = count; left > 0; left -= 1) {
    if (batch.add(table.assign(idOfBytes(yield* input.raw(ID_BYTES))), 0)) yield* batch.flush();
  }
  yield* batch.flush();
}

/** Skips two settings, the producers with their recent IDs, and two counters. Returns the number of those IDs. */
function* skipProducers(input: RdbInput): ResumableParser<number> {
  let idCount = 0;
  yield* input.length();
  yield* input.length();
  for (let producers = yield* input.length(); producers > 0; producers -= 1) {
    yield* input.string();
    for (let left = yield* input.length(); left > 0; left -= 1) {
      yield* input.string();
      yield* idOfLengths(input);
      idCount += 1;
    }
  }
  yield* input.length();
  yield* input.length();
  return idCount;
}

function* idOfLengths(input: RdbInput): ResumableParser<EntryId> {
  return { ms: yield* input.u64(), sequence: yield* input.u64() };
}

function idOfBytes(bytes: Uint8Array): EntryId {
  return { ms: readU64BigEndian(bytes, 0), sequence: readU64BigEndian(bytes, 8) };
}
