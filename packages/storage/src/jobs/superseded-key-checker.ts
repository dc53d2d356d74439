/**
 * Checks whether newer tables supersede a key. Their Bloom filters rule out most keys, so little of them is read. Keys
 * must be queried in ascending order, and only one table per run is open at a time.
 */
import { compareBytes } from '@torc/base/bytes';
import { LARGE_BUFFER_BYTES } from '@torc/base/large-buffers';
import type { Compressor } from '@torc/base/ports/compressor';
import type { Disk } from '@torc/base/ports/disk';
import { type KeyHashSeed, engineKeyHash } from '../key-hash.ts';
import { readBlockSync, type TypedBlockHandle } from '../sstable/block-io.ts';
import type { TableIdentity, BlockSource } from '../sstable/block-source.ts';
import { tableName } from '../sstable/names.ts';
import { BLOCK_TYPE_DATA } from '../sstable/table-format.ts';
import { KEY_IN_TABLE, TableLookup } from '../sstable/table-lookup.ts';
import { Table } from '../sstable/table.ts';
import { isKeyInRanges } from '../version/version.ts';
import type { JobInputTable } from './job-codec.ts';

type Ports = { readonly disk: Disk; readonly compressor: Compressor };

export class SupersededKeyChecker {
  readonly #runs: readonly NewerRun[];
  readonly #secret: KeyHashSeed;
  readonly #lookup = new TableLookup();

  /** `runs` must be ordered newest first. */
  constructor(ports: Ports, runs: readonly { readonly tables: readonly JobInputTable[] }[], secret: KeyHashSeed) {
    this.#runs = runs.map(({ tables }) => new NewerRun(ports, tables));
    this.#secret = secret;
  }

  /** Whether a newer table has a record of the key, which hides all older ones. */
  covers(key: Uint8Array, start: number, end: number): boolean {
    if (this.#runs.length === 0) return false;
    const lookup = this.#lookup.pointAt(key, start, end, engineKeyHash(key, start, end, this.#secret));
    return this.#runs.some((run) => run.covers(lookup));
  }

  close(): void {
    for (const run of this.#runs) run.close();
  }
}

class NewerRun {
  readonly #ports: Ports;
  readonly #tables: readonly JobInputTable[];
  #at = 0;
  #open: { readonly table: Table; readonly blocks: LastBlocks } | undefined;

  constructor(ports: Ports, tables: readonly JobInputTable[]) {
    this.#ports = ports;
    this.#tables = tables;
  }

  covers(lookup: TableLookup): boolean {
    const { keyBytes, keyStart, keyEnd } = lookup;
    let input = this.#tables[this.#at];
    while (
      input !== undefined &&
      compareBytes(input.lastKey, 0, input.lastKey.length, keyBytes, keyStart, keyEnd) < 0
    ) {
      this.close();
      this.#at += 1;
      input = this.#tables[this.#at];
    }
    if (input === undefined) return false;
    if (compareBytes(input.firstKey, 0, input.firstKey.length, keyBytes, keyStart, keyEnd) > 0) return false;
    // Ignore this table's records in key ranges that have been compacted or dropped (`holes`). A compaction may have
    // moved such a record into an older sorted run. The stale copy in this table would otherwise make the moved record
    // look overwritten.
    if (isKeyInRanges(input.holes, keyBytes, keyStart, keyEnd)) return false;
    const { table, blocks } = (this.#open ??= this.#opened(input.number));
    return table.find(lookup, blocks) === KEY_IN_TABLE;
  }

  close(): void {
    this.#open?.table.close();
    this.#open = undefined;
  }

  #opened(number: number): { readonly table: Table; readonly blocks: LastBlocks } {
    const { disk, compressor } = this.#ports;
    const table = Table.open(disk, tableName(number), number, compressor);
    return { table, blocks: new LastBlocks(table, compressor) };
  }
}

/** Caches the last block of each type. Keys ascend, so the next lookup usually needs the same blocks. */
class LastBlocks implements BlockSource {
  readonly #table: Table;
  readonly #compressor: Compressor;
  readonly #last = new Map<number, { readonly offset: number; readonly block: Uint8Array }>();

  constructor(table: Table, compressor: Compressor) {
    this.#table = table;
    this.#compressor = compressor;
  }

  peek(owner: TableIdentity, handle: TypedBlockHandle): Uint8Array {
    const { offset, type = BLOCK_TYPE_DATA } = handle;
    const last = this.#last.get(type);
    if (last?.offset === offset) return last.block;
    this.#table.requireInside(handle);
    const block = readBlockSync(this.#table.file, owner, handle, this.#compressor);
    // Do not cache a large data block. It has only one key, and one such block per run would take too much memory.
    if (type !== BLOCK_TYPE_DATA || block.length <= LARGE_BUFFER_BYTES) this.#last.set(type, { offset, block });
    return block;
  }
}
