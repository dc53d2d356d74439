/**
 * The worker job that samples tables for garbage. It reads the entries at evenly spaced byte offsets and checks whether
 * newer tables supersede them. An entry is picked in proportion to its size, so the fraction of superseded samples
 * estimates the fraction of superseded bytes for any mix of value sizes.
 */
import { BlockCursor } from '../sstable/block-cursor.ts';
import { BlockReadBuffers, readBlockInto, type TypedBlockHandle } from '../sstable/block-io.ts';
import { tableName } from '../sstable/names.ts';
import { dataBlockFinder } from '../sstable/table-blocks.ts';
import { Table } from '../sstable/table.ts';
import { isKeyInRanges } from '../version/version.ts';
import {
  decodeJob,
  encodeJob,
  type JobInputTable,
  type GarbageSamplingJob,
  type GarbageSamplingResult,
} from './job-codec.ts';
import { JobThrottle } from './job-throttle.ts';
import type { JobPorts } from './job-resources.ts';
import { SupersededKeyChecker } from './superseded-key-checker.ts';

type Entry = GarbageSamplingResult['current'][number];

export async function garbageSamplingJob(
  ports: JobPorts,
  input: Uint8Array,
  shared: readonly SharedArrayBuffer[],
): Promise<Uint8Array> {
  const job = decodeJob<GarbageSamplingJob>(input);
  const pace = new JobThrottle(ports.clock, shared[0] as SharedArrayBuffer, 'unlimited');
  const current: Entry[] = [];
  let [superseded, readBytes] = [0, 0];
  for (const [age, { tables }] of job.runs.entries()) {
    const newer = new SupersededKeyChecker(ports, job.runs.slice(0, age), job.secret);
    try {
      for (const table of tables) {
        for (const { entry, blockBytes } of sampleTable(ports, table, table.offsets)) {
          readBytes += blockBytes;
          await pace.throttle(blockBytes);
          const { key } = entry;
          // Skip samples in key ranges that have already been compacted or dropped from this table (`holes`). The
          // compaction planner counts those ranges as garbage separately.
          if (isKeyInRanges(table.holes, key, 0, key.length)) continue;
          if (newer.covers(key, 0, key.length)) superseded += 1;
          else current.push(entry);
        }
      }
    } finally {
      newer.close();
    }
  }
  const result: GarbageSamplingResult = { superseded, current, readBytes };
  return encodeJob(result);
}

/** Yields the entry at each of the ascending `offsets`, with the number of bytes read for it. */
function* sampleTable(
  { disk, compressor }: JobPorts,
  { number }: JobInputTable,
  offsets: readonly number[],
): Generator<{ readonly entry: Entry; readonly blockBytes: number }> {
  if (offsets.length === 0) return;
  const table = Table.open(disk, tableName(number), number, compressor);
  const buffers = new BlockReadBuffers();
  try {
    const blockAt = dataBlockFinder(table, compressor);
    let last: { readonly block: TypedBlockHandle; readonly bytes: Uint8Array } | undefined;
    for (const offset of offsets) {
      const block = blockAt(offset);
      const blockBytes = last?.block.offset === block.offset ? 0 : block.storedBytes;
      if (last?.block.offset !== block.offset) {
        last = { block, bytes: readBlockInto(buffers, table.file, table, block, compressor) };
      }
      yield { entry: entryAt(table, block, last.bytes, offset), blockBytes };
    }
  } finally {
    buffers.releaseLarge();
    table.close();
  }
}

/** Returns the entry at the same relative position in the decompressed block as `offset` has in the stored block. */
function entryAt(table: Table, block: TypedBlockHandle, bytes: Uint8Array, offset: number): Entry {
  const target = ((offset - block.offset) / block.storedBytes) * bytes.length;
  const cursor = new BlockCursor(table);
  cursor.load(bytes, block.offset, true);
  let hasMore: boolean = cursor.first();
  while (hasMore && cursor.entry.recordEnd <= target) hasMore = cursor.next();
  const { recordStart, recordEnd } = cursor.entry;
  return { key: cursor.keyBytes.slice(0, cursor.keyEnd), recordBytes: recordEnd - recordStart };
}
