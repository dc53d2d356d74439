/** Serializes a stream in the layout of Redis 7.0 (`packages/rdb/src/read/stream.ts`). */
import type { Cursor } from '@torc/collections/tree/cursor';
import { entryIdAt, type Stream } from '@torc/collections/types/stream';
import { EntryReader } from '@torc/collections/types/stream-entry';
import { StreamGroup } from '@torc/collections/types/stream-group';
import type { StreamId } from '@torc/collections/types/stream-id';
import type { StreamEntry } from '@torc/rdb/events';
import { RDB_VALUE_TYPE, GROUP_ENTRIES_READ_UNKNOWN } from '@torc/rdb/format';
import type { RdbOutput } from '@torc/rdb/write/rdb-output';
import { writeStreamNode } from '@torc/rdb/write/stream-node-writer';
import { TorcLimitError } from '../errors.ts';
import { rdbSectionOfElements, type RdbValueSections, singleItemRdbSection } from './sections.ts';

/** The number of nodes precedes them, so every node has the same number of entries, whatever their size. */
export const STREAM_ENTRIES_PER_RDB_NODE = 16;

/** A single entry is always smaller. */
const MAX_NODE_BYTES: number = 18 * 1024 * 1024;

export function* streamToRdbSections(stream: Stream, entriesPerNode: number): RdbValueSections {
  const { length } = stream;
  const nodeCount = Math.ceil(length / entriesPerNode);
  const groupCount = StreamGroup.count(stream);
  yield singleItemRdbSection((out) => {
    out.u8(RDB_VALUE_TYPE.stream2);
    out.length(nodeCount);
  });
  yield {
    count: nodeCount,
    from(first) {
      let rank = first * entriesPerNode;
      return (out) => {
        writeNode(out, stream.cursorAt(rank), Math.min(entriesPerNode, length - rank));
        rank += entriesPerNode;
      };
    },
  };
  yield singleItemRdbSection((out) => {
    out.length(length);
    for (const id of [stream.lastId, stream.firstId, stream.maxDeletedId]) writeIdAsLengths(out, id);
    out.length(stream.entriesAdded);
    out.length(groupCount);
  });
  for (let rank = 0; rank < groupCount; rank += 1) yield* groupSections(StreamGroup.at(stream, rank));
}

function writeNode(out: RdbOutput, cursor: Cursor, count: number): void {
  const entries: [StreamEntry, ...StreamEntry[]] = [entryAt(cursor)];
  let sizeBytes = cursor.value().length;
  while (entries.length < count) {
    cursor.next();
    sizeBytes += cursor.value().length;
    if (sizeBytes > MAX_NODE_BYTES) {
      throw new TorcLimitError(`ERR the stream's entries are too large to dump ${count} at a time: use torc export`);
    }
    entries.push(entryAt(cursor));
  }
  writeStreamNode(out, entries);
}

function entryAt(cursor: Cursor): StreamEntry {
  const { ms, sequence } = entryIdAt(cursor);
  const entry = cursor.value().copy();
  const reader = new EntryReader(entry);
  const strings = Array.from({ length: reader.count }, () => {
    reader.next();
    return entry.bytes.subarray(reader.start, reader.end);
  });
  return { id: { ms: BigInt(ms), sequence: BigInt(sequence) }, strings };
}

function* groupSections(group: StreamGroup): RdbValueSections {
  const pending = group.pendingRanks();
  const consumers = group.consumers();
  const cursor = group.cursorAt(pending.first);
  yield singleItemRdbSection((out) => {
    out.string(group.name.view());
    writeIdAsLengths(out, group.lastDeliveredId);
    out.length(group.entriesRead ?? GROUP_ENTRIES_READ_UNKNOWN);
    out.length(pending.count);
  });
  yield rdbSectionOfElements(cursor, pending.first, pending.count, (out) => {
    const { id, deliveredAtMs, deliveries } = group.pendingAt(cursor);
    writeIdAsBytes(out, id);
    out.timeMs(deliveredAtMs);
    out.length(deliveries);
  });
  yield singleItemRdbSection((out) => out.length(consumers.count));
  for (let index = 0; index < consumers.count; index += 1) {
    const consumer = group.consumerAt(consumers.first + index);
    const owned = group.pendingRanks(consumer);
    yield singleItemRdbSection((out) => {
      out.string(consumer.name.view());
      out.timeMs(consumer.seenAtMs);
      out.length(owned.count);
    });
    yield rdbSectionOfElements(cursor, owned.first, owned.count, (out) => writeIdAsBytes(out, entryIdAt(cursor)));
  }
}

function writeIdAsLengths(out: RdbOutput, { ms, sequence }: StreamId): void {
  out.length(ms);
  out.length(sequence);
}

function writeIdAsBytes(out: RdbOutput, { ms, sequence }: StreamId): void {
  out.u64BigEndian(ms);
  out.u64BigEndian(sequence);
}
