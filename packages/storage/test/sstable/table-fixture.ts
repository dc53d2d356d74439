/** Helpers that write SSTables from entries, and read them back through a block source that may evict blocks. */
import { asciiBytes, compareBytes } from '@torc/base/bytes';
import type { Disk } from '@torc/base/ports/disk';
import { ringPositionOf } from '@torc/base/position';
import { encodeRecord } from '@torc/base/record/codec';
import type { TorcRecord } from '@torc/base/record/record';
import { SimClock } from '@torc/sim/clock';
import { SimCompressor } from '@torc/sim/compressor';
import { SimDisk } from '@torc/sim/disk/disk';
import type { FaultRates } from '@torc/sim/disk/faults';
import { SimRandom } from '@torc/sim/random';
import { Scheduler } from '@torc/sim/scheduler';
import { type BlockRequest, CURSOR_NEEDS_DISK_READ } from '../../src/cursor.ts';
import { keyHash } from '../../src/key-hash.ts';
import { KEY_PREFIX_BYTES, writeKeyPrefix } from '../../src/key.ts';
import { readBlockSync } from '../../src/sstable/block-io.ts';
import type { BlockHandle, TableIdentity, BlockSource } from '../../src/sstable/block-source.ts';
import type { IndexPartitionLimits } from '../../src/sstable/limits.ts';
import { TableLookup } from '../../src/sstable/table-lookup.ts';
import type { TableMeta, TableSettings } from '../../src/sstable/table-meta.ts';
import { TableWriter } from '../../src/sstable/table-writer.ts';
import { Table } from '../../src/sstable/table.ts';

export const TABLE_PATH = 'table-0000000007.tmp';
export const TABLE_NUMBER = 7;
export const TABLE_FILE = { number: TABLE_NUMBER, path: TABLE_PATH, nonceLow: 0x11223344, nonceHigh: 0x55667788 };
export const compressor: SimCompressor = new SimCompressor();

export const SETTINGS: TableSettings = {
  blockBytes: 4096,
  filterBitsPerKey: 10,
  codec: 0,
  hashKey0: 1,
  hashKey1: 2,
};

/** A simulated disk and its scheduler, which is all that SSTable tests need. */
export class World {
  readonly scheduler: Scheduler = new Scheduler();
  disk: SimDisk;

  constructor({ seed = 1, faults = {} }: { seed?: number; faults?: Partial<FaultRates> } = {}) {
    const clock = new SimClock(this.scheduler, { wallStartMs: 1_800_000_000_000 });
    this.disk = new SimDisk({ clock, random: new SimRandom(seed) }, { faults });
  }

  names(): string[] {
    return this.disk.inspect().map(({ path }) => path);
  }
}

/** A record with one version; without a value, a tombstone. */
export function recordOf(stamp: number, value?: Uint8Array | string, expiresAtMs?: number): TorcRecord {
  const bytes = typeof value === 'string' ? asciiBytes(value) : (value ?? new Uint8Array(0));
  const dot = { actor: 1, stamp };
  const dead = value === undefined ? { tombstone: true as const } : {};
  const expiry = expiresAtMs === undefined ? {} : { expiresAtMs };
  return { vector: [{ actor: 1, since: 1, upto: stamp }], siblings: [{ dot, ...dead, ...expiry, value: bytes }] };
}

export interface Entry {
  readonly key: Uint8Array;
  readonly record: Uint8Array;
}

/** Encodes a user key as an engine key, by prefixing the database number and the hash position. */
export function engineKey(raw: Uint8Array | string, bucket = 0): Uint8Array {
  const bytes = typeof raw === 'string' ? asciiBytes(raw) : raw;
  const key = new Uint8Array(KEY_PREFIX_BYTES + bytes.length);
  writeKeyPrefix(key, 0, bucket, ringPositionOf(bytes, 0, bytes.length));
  key.set(bytes, KEY_PREFIX_BYTES);
  return key;
}

export function hashOf(key: Uint8Array, settings: TableSettings = SETTINGS): number {
  const bucket = ((key[0] as number) << 8) | (key[1] as number);
  return keyHash(bucket, key, KEY_PREFIX_BYTES, key.length, settings.hashKey0, settings.hashKey1);
}

export function compareKeys(a: Uint8Array, b: Uint8Array): number {
  return compareBytes(a, 0, a.length, b, 0, b.length);
}

/** Sorts the entries by key, and removes duplicate keys. */
export function sortedUnique(entries: readonly Entry[]): Entry[] {
  const all = [...entries].sort((a, b) => compareKeys(a.key, b.key));
  return all.filter((entry, i) => i === 0 || compareKeys((all[i - 1] as Entry).key, entry.key) !== 0);
}

/** Generates entries with varied records. Many keys share a hash tag, and therefore a long prefix. */
export function randomEntries(random: SimRandom, count: number, valueBytes = 40): Entry[] {
  const entries: Entry[] = [];
  for (let i = 0; i < count; i += 1) {
    const tag = random.chance(0.5) ? `{tag${random.below(3)}}` : '';
    const name = `${tag}${'x'.repeat(random.below(20))}${random.below(count * 4)}`;
    entries.push({
      key: engineKey(name, random.pick([0, 1, 0x1ff])),
      record: randomRecord(random, valueBytes),
    });
  }
  return sortedUnique(entries);
}

function randomRecord(random: SimRandom, valueBytes: number): Uint8Array {
  const stamp = 1 + random.below(1000);
  if (random.chance(0.1)) return encodeRecord(recordOf(stamp));
  const value = new Uint8Array(random.below(valueBytes + 1)).fill(random.below(256));
  return encodeRecord(recordOf(stamp, value, random.chance(0.2) ? 1 + random.below(1000) : undefined));
}

export function writeTable(
  disk: Disk,
  entries: readonly Entry[],
  settings: TableSettings = SETTINGS,
  limits?: IndexPartitionLimits,
): TableMeta {
  const writer = new TableWriter({ disk, compressor }, TABLE_FILE, settings, limits);
  for (const { key, record } of entries) writer.add(key, 0, key.length, record, 0, record.length);
  return writer.finish();
}

export function openTable(disk: Disk): Table {
  return Table.open(disk, TABLE_PATH, TABLE_NUMBER, compressor);
}

export function loadBlock(table: Table, want: BlockRequest | undefined): Uint8Array {
  return readBlockSync(table.file, table, (want as BlockRequest).handle, compressor);
}

/** A block source that stores the blocks it is given, and randomly reports them as missing. */
export class EvictingBlockSource implements BlockSource {
  readonly blocks: Map<number, Uint8Array> = new Map();
  readonly #random: SimRandom;
  readonly #chance: number;
  misses = 0;

  constructor(random: SimRandom, chance: number) {
    this.#random = random;
    this.#chance = chance;
  }

  peek(_owner: TableIdentity, handle: BlockHandle): Uint8Array | undefined {
    const block = this.blocks.get(handle.offset);
    if (block !== undefined && (this.#chance === 0 || !this.#random.chance(this.#chance))) return block;
    this.misses += 1;
    return undefined;
  }
}

/** Looks up a key, loading blocks into the source as often as needed. */
export function find(table: Table, source: EvictingBlockSource, key: Uint8Array): TableLookup | undefined {
  const lookup = new TableLookup().pointAt(key, 0, key.length, hashOf(key));
  for (let loads = 0; loads < 200; loads += 1) {
    const code = table.find(lookup, source);
    if (code !== CURSOR_NEEDS_DISK_READ) return code === 1 ? lookup : undefined;
    const want = lookup.wants as BlockRequest;
    source.blocks.set(want.handle.offset, loadBlock(table, want));
  }
  throw new Error('a lookup does not come to an end');
}
