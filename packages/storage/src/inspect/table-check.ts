/**
 * Checks an open table block by block. Both the background scrubber and the offline fsck use this check.
 *
 * Every block must have a valid checksum and type, and must decompress. In a data block, the entries must parse, the
 * keys must ascend and match the index, and the records must decode. A Bloom filter must have no false negatives.
 * Damage is recorded, and the check continues with the next block.
 */
import { compareBytes, dataViewOf, sameBytes } from '@torc/base/bytes';
import { DamageError, DiskError } from '@torc/base/errors';
import type { Compressor } from '@torc/base/ports/compressor';
import { isValidFilter, filterMayContain } from '../filter/bloom.ts';
import type { KeyRange } from '../key.ts';
import { type KeyHashSeed, engineKeyHash } from '../key-hash.ts';
import { readBlockSync } from '../sstable/block-io.ts';
import { keyRangeOfTable, listTableBlocks, type TableBlock } from '../sstable/table-blocks.ts';
import { addEntryStats, emptyTableStats, type TableStats } from '../sstable/table-stats.ts';
import { BLOCK_TYPE_DATA, BLOCK_TYPE_FILTER, TABLE_HEADER_BYTES } from '../sstable/table-format.ts';
import type { TableMeta } from '../sstable/table-meta.ts';
import type { Table } from '../sstable/table.ts';
import { errorDetail } from './files.ts';
import { decodeRecordOrError } from './display-entry.ts';
import { BlockValidator } from './block-validator.ts';

/** A block that failed a check, and the range of keys that it may have held. */
export interface DamagedBlock {
  readonly offset: number;
  readonly detail: string;
  readonly range: KeyRange;
}

export class TableIntegrityCheck {
  readonly damaged: DamagedBlock[] = [];
  /** Blocks that could not be read because of a disk error. They may or may not be intact. */
  readonly unreadable: DamagedBlock[] = [];
  blocks = 0;
  bytes = 0;
  readonly #table: Table;
  readonly #compressor: Compressor;
  readonly #hashKeys: KeyHashSeed | undefined;
  readonly #block = new BlockValidator();
  readonly #stats: TableStats = emptyTableStats();
  #dataBlocks = 0;
  /** Key hashes of the current index partition. Incomplete if one of its blocks is damaged. */
  #hashes: number[] = [];
  #firstKey: Uint8Array | undefined;
  #lastKey: Uint8Array = new Uint8Array(0);
  /** The expected offset of the next block. */
  #endBytes = TABLE_HEADER_BYTES;
  #strayAt = -1;
  #partition = -1;

  /** Without `hashKeys`, filters are not checked for false negatives. */
  constructor(table: Table, compressor: Compressor, hashKeys: KeyHashSeed | undefined) {
    this.#table = table;
    this.#compressor = compressor;
    this.#hashKeys = hashKeys;
  }

  /** Checks one block per iteration, and yields its stored size. */
  *steps(): Generator<number, void, undefined> {
    for (const block of this.#listed()) {
      this.#follow(block);
      this.blocks += 1;
      this.bytes += block.storedBytes;
      this.#check(block);
      yield block.storedBytes;
    }
  }

  /**
   * Returns the differences between the table's properties and its contents, or none if a block was damaged. They
   * indicate a bug in the writer, and the data is still readable.
   */
  disagreements(): string[] {
    if (this.damaged.length + this.unreadable.length > 0) return [];
    const { meta } = this.#table;
    const found: Partial<TableMeta> = { ...this.#stats, blocks: this.#dataBlocks };
    const wrong = Object.entries(found)
      .filter(([name, value]) => meta[name as keyof TableMeta] !== value)
      .map(([name, value]) => `${name}: recorded as ${String(meta[name as keyof TableMeta])}, but is ${String(value)}`);
    if (this.#firstKey === undefined || !sameBytes(this.#firstKey, meta.firstKey))
      wrong.push('firstKey: does not match the first entry');
    if (!sameBytes(this.#lastKey, meta.lastKey)) wrong.push('lastKey: does not match the last entry');
    if (this.#strayAt >= 0) wrong.push(`bytes starting at offset ${this.#strayAt} belong to no block`);
    return wrong;
  }

  /** Lists the table's blocks. If the table's footer is unreadable, reports the table's whole key range as affected. */
  *#listed(): Generator<TableBlock> {
    try {
      yield* listTableBlocks(this.#table, this.#compressor);
    } catch (error) {
      if (!(error instanceof DamageError || error instanceof DiskError)) throw error;
      const offset = error instanceof DamageError ? error.offset : 0;
      this.#note(error, { offset, detail: `footer: ${errorDetail(error)}`, range: keyRangeOfTable(this.#table) });
    }
  }

  #check(block: TableBlock): void {
    try {
      if (block.damage !== undefined) throw block.damage;
      const bytes = readBlockSync(this.#table.file, this.#table, block, this.#compressor);
      const problem = this.#problemOf(block, bytes);
      if (problem !== undefined) throw new DamageError(this.#table.path, block.offset, problem);
    } catch (error) {
      if (!(error instanceof DamageError || error instanceof DiskError)) throw error;
      this.#note(error, describeDamage(block, error));
    }
  }

  #note(error: DamageError | DiskError, block: DamagedBlock): void {
    if (error instanceof DamageError) this.damaged.push(block);
    else this.unreadable.push(block);
  }

  #problemOf(block: TableBlock, bytes: Uint8Array): string | undefined {
    if (block.type === BLOCK_TYPE_DATA) return this.#problemOfData(block.range, bytes);
    if (block.type === BLOCK_TYPE_FILTER) return this.#problemOfFilter(bytes);
    return undefined;
  }

  #problemOfData(range: KeyRange, bytes: Uint8Array): string | undefined {
    this.#dataBlocks += 1;
    const hashesBefore = this.#hashes.length;
    const { entry, keyBytes } = this.#block;
    const words = dataViewOf(bytes);
    const problem = this.#block.walk(bytes, () => {
      const { keyEnd } = this.#block;
      if (!isIn(range, keyBytes, keyEnd)) return 'a key is outside the range that the index gives for its block';
      const record = decodeRecordOrError(bytes, entry.recordStart, entry.recordEnd);
      if (typeof record === 'string') return record;
      addEntryStats(this.#stats, keyEnd, words, entry.recordStart, entry.recordEnd);
      this.#firstKey ??= keyBytes.slice(0, keyEnd);
      if (this.#hashKeys !== undefined) this.#hashes.push(engineKeyHash(keyBytes, 0, keyEnd, this.#hashKeys));
      return undefined;
    });
    if (problem === undefined) this.#lastKey = keyBytes.slice(0, this.#block.keyEnd);
    else this.#hashes.length = hashesBefore;
    return problem;
  }

  #problemOfFilter(bytes: Uint8Array): string | undefined {
    if (!isValidFilter(bytes, 0, bytes.length)) return 'malformed Bloom filter';
    for (const hash of this.#hashes) {
      if (!filterMayContain(bytes, 0, bytes.length, hash)) return 'a Bloom filter rules out a key that is in the table';
    }
    return undefined;
  }

  /** Checks that blocks are contiguous, and resets the key hashes at the start of each index partition. */
  #follow(block: TableBlock): void {
    if (block.offset !== this.#endBytes && this.#strayAt < 0) this.#strayAt = this.#endBytes;
    this.#endBytes = block.offset + block.storedBytes;
    if (block.partition !== this.#partition) this.#hashes = [];
    this.#partition = block.partition;
  }
}

const BLOCK_NAMES = ['', 'data block', 'filter block', 'index block', 'top index', 'properties block'];

/** Describes a damaged block: its type, the problem, and the range of keys that it may have held. */
export function describeDamage({ offset, type, range }: TableBlock, error: DamageError | DiskError): DamagedBlock {
  return { offset, detail: `${BLOCK_NAMES[type] as string}: ${errorDetail(error)}`, range };
}

function isIn({ from, to }: KeyRange, key: Uint8Array, end: number): boolean {
  if (compareBytes(key, 0, end, from, 0, from.length) < 0) return false;
  return to === undefined || compareBytes(key, 0, end, to, 0, to.length) < 0;
}
