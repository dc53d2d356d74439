/**
 * Builds the tables of a large node whose compaction has fallen behind, by writing them directly. That is many times
 * faster than loading the keys through a server.
 */
import { dataViewOf } from '@torc/base/bytes';
import { ringPositionOf } from '@torc/base/position';
import { encodeRecord } from '@torc/base/record/codec';
import { tableSettingsOf } from '@torc/storage/background/background-context';
import type { Engine } from '@torc/storage/engine';
import { KEY_PREFIX_BYTES, writeKeyPrefix } from '@torc/storage/key';
import type { ManifestTable } from '@torc/storage/manifest/edit';
import { tableName } from '@torc/storage/sstable/names';
import type { TableMeta } from '@torc/storage/sstable/table-meta';
import { TableWriter } from '@torc/storage/sstable/table-writer';

/**
 * The share of the keys in each of 65 sorted runs, oldest first. With 100 million keys and default settings, these are
 * the result of two rounds of merges, 34 results of one round, and 30 flushes.
 */
const RUN_SHARES: readonly number[] = [
  0.24,
  ...Array<number>(34).fill(0.7105 / 34),
  ...Array<number>(30).fill(0.00165),
];

export const BACKLOGGED_RUNS: number = RUN_SHARES.length;

/** Keys of one length whose names sort like their numbers, with values of one length. */
export interface NumberedEntries {
  readonly keys: number;
  readonly keyBytes: number;
  readonly valueBytes: number;
  writeKey(into: Buffer, at: number, key: number): void;
  /** `into` holds the previous value, or at first the letter `a`. */
  writeValue(into: Buffer, at: number, key: number): void;
}

/**
 * Adds the entries to database 0 of an engine without data, and waits for the tables' summaries. The engine must then
 * be closed without further use.
 */
export async function writeBackloggedStore(engine: Engine, entries: NumberedEntries): Promise<void> {
  const { manifest, versionSet, control, summaries, tables } = engine.parts;
  const put: ManifestTable[] = [];
  let firstKey = 0;
  for (const [rank, share] of RUN_SHARES.entries()) {
    const endKey = rank === BACKLOGGED_RUNS - 1 ? entries.keys : firstKey + Math.floor(share * entries.keys);
    for (const meta of writeRun(engine, entries, firstKey, endKey)) put.push({ rank, meta, holes: [], damaged: [] });
    firstKey = endKey;
  }
  tables.disk.syncDirectory('');
  const counts = new Map([[0, entries.keys]]);
  await manifest.append({ put, counts, logFloor: tables.logSegment(), nextTable: control.nextTable });
  versionSet.install(manifest.contents.tables.values());
  summaries.update();
  await summaries.settle();
}

function writeRun({ parts }: Engine, entries: NumberedEntries, firstKey: number, endKey: number): TableMeta[] {
  const { compressor, control, tables: context } = parts;
  const key = Buffer.alloc(KEY_PREFIX_BYTES + entries.keyBytes);
  const value = Buffer.alloc(entries.valueBytes, 'a');
  const vector = [{ actor: 1, since: 1, upto: 1 }];
  const record = Buffer.from(encodeRecord({ vector, siblings: [{ dot: { actor: 1, stamp: 1 }, value }] }));
  const order = storageOrderOf(entries, firstKey, endKey);
  // The writer expects the `slice` of a plain array, which copies.
  const [keyBytes, recordBytes] = [plainViewOf(key), plainViewOf(record)];
  const metas: TableMeta[] = [];
  for (let at = 0; at < order.byteLength;) {
    const [file] = control.allocateOutputs(1);
    if (file === undefined) throw new Error('no table number was allocated');
    const ports = { disk: context.disk, compressor };
    const writer = new TableWriter(ports, { ...file, path: tableName(file.number) }, tableSettingsOf(context, false));
    for (; at < order.byteLength && writer.writtenBytes < context.options.tableBytes; at += 8) {
      const number = order.getUint32(at, true);
      writeKeyPrefix(keyBytes, 0, 0, order.getUint32(at + 4, true));
      entries.writeKey(key, KEY_PREFIX_BYTES, number);
      entries.writeValue(record, record.length - entries.valueBytes, number);
      writer.add(keyBytes, 0, key.length, recordBytes, 0, record.length);
    }
    metas.push(writer.finish());
  }
  return metas;
}

/** Returns each key's number and position, as two little-endian u32, sorted by position. */
function storageOrderOf(entries: NumberedEntries, firstKey: number, endKey: number): DataView {
  const pairs = new BigUint64Array(endKey - firstKey);
  const view = dataViewOf(new Uint8Array(pairs.buffer));
  const name = Buffer.alloc(entries.keyBytes);
  for (let key = firstKey; key < endKey; key += 1) {
    entries.writeKey(name, 0, key);
    view.setUint32(8 * (key - firstKey), key, true);
    view.setUint32(8 * (key - firstKey) + 4, ringPositionOf(name, 0, name.length), true);
  }
  pairs.sort();
  return view;
}

function plainViewOf({ buffer, byteOffset, length }: Buffer): Uint8Array {
  return new Uint8Array(buffer, byteOffset, length);
}
