/** Inspects one table offline. Reports its properties, its compression, and the quality of its Bloom filters. */
import { DamageError, DiskError } from '@torc/base/errors';
import { closeAfter } from '../file-access.ts';
import { readBlockSync } from '../sstable/block-io.ts';
import { tableName } from '../sstable/names.ts';
import { listTableBlocks, type TableBlock } from '../sstable/table-blocks.ts';
import { BLOCK_TYPE_DATA, BLOCK_TYPE_FILTER, BLOCK_TRAILER_BYTES } from '../sstable/table-format.ts';
import type { TableMeta } from '../sstable/table-meta.ts';
import { Table } from '../sstable/table.ts';
import { errorDetailWithOffset } from './files.ts';
import { measureBloomFilters, type FilterReport } from './filter-report.ts';
import type { InspectOptions, InspectPorts } from './inspect-ports.ts';
import { toDisplayEntry, type DisplayEntry } from './display-entry.ts';
import { BlockValidator } from './block-validator.ts';
import { type DamagedBlock, describeDamage } from './table-check.ts';
import type { KeyHashSeed } from '../key-hash.ts';

export interface BlockTotalsPerCodec {
  readonly codec: number;
  blocks: number;
  storedBytes: number;
  rawBytes: number;
}

/**
 * Totals for the data blocks that the inspection read. It reads either all of the table's data blocks or an evenly
 * spaced sample.
 */
export interface DataBlockReport {
  blocks: number;
  entries: number;
  restarts: number;
  readonly codecs: BlockTotalsPerCodec[];
}

export interface TableReport {
  readonly path: string;
  readonly number: number;
  /** Why the table cannot be opened. The optional fields below are then absent. */
  readonly problem?: string;
  readonly meta?: TableMeta;
  readonly partitions?: number;
  /**
   * Size of the table's top-level index, which stays in memory. The size of the lower-level index blocks is in
   * `meta.indexBytes`.
   */
  readonly topIndexBytes?: number;
  readonly data?: DataBlockReport;
  readonly filter?: FilterReport;
  /** Damage found in the blocks that were read. Use fsck for a complete check. */
  readonly damaged: readonly DamagedBlock[];
  readonly entries: readonly DisplayEntry[];
}

/**
 * Inspects a table file. `hashKeys` is the secret seed for hashing keys, which is stored in the manifest. It is
 * optional, because measuring the Bloom filters' false positive rate does not need the real seed.
 */
export function inspectTable(
  ports: InspectPorts,
  number: number,
  options: InspectOptions,
  hashKeys: KeyHashSeed = { hashKey0: 0, hashKey1: 0 },
): TableReport {
  const path = tableName(number);
  try {
    const table = Table.open(ports.disk, path, number, ports.compressor);
    return closeAfter(table, () => new TableInspection(ports, table, options).report(hashKeys));
  } catch (error) {
    if (!(error instanceof DamageError || error instanceof DiskError)) throw error;
    return { path, number, problem: errorDetailWithOffset(error), damaged: [], entries: [] };
  }
}

class TableInspection {
  readonly #ports: InspectPorts;
  readonly #table: Table;
  readonly #options: InspectOptions;
  readonly #data: DataBlockReport = { blocks: 0, entries: 0, restarts: 0, codecs: [] };
  readonly #filters: TableBlock[] = [];
  readonly #damaged: DamagedBlock[] = [];
  readonly #entries: DisplayEntry[] = [];
  readonly #block = new BlockValidator();

  constructor(ports: InspectPorts, table: Table, options: InspectOptions) {
    this.#ports = ports;
    this.#table = table;
    this.#options = options;
  }

  report(hashKeys: KeyHashSeed): TableReport {
    this.#walk();
    const { path, number, meta, partitions, topIndex } = this.#table;
    const { probes } = this.#options;
    const filter = measureBloomFilters(this.#ports, this.#table, this.#filters, { probes, hashKeys });
    return {
      path,
      number,
      meta,
      partitions,
      topIndexBytes: topIndex.length,
      data: this.#data,
      ...(filter === undefined ? {} : { filter }),
      damaged: this.#damaged,
      entries: this.#entries,
    };
  }

  #walk(): void {
    const every = Math.max(1, Math.ceil(this.#table.meta.blocks / Math.max(1, this.#options.blocks)));
    let met = 0;
    for (const block of listTableBlocks(this.#table, this.#ports.compressor)) {
      if (block.damage !== undefined) this.#damaged.push(describeDamage(block, block.damage));
      if (block.type === BLOCK_TYPE_FILTER) this.#filters.push(block);
      if (block.type !== BLOCK_TYPE_DATA) continue;
      if (met % every === 0 || this.#entries.length < this.#options.entries) this.#read(block);
      met += 1;
    }
  }

  #read(block: TableBlock): void {
    const { offset } = block;
    try {
      const bytes = readBlockSync(this.#table.file, this.#table, block, this.#ports.compressor);
      this.#count(block, bytes);
      const problem = this.#block.walk(bytes, () => this.#visit(offset, bytes));
      if (problem !== undefined) throw new DamageError(this.#table.path, offset, problem);
      this.#data.restarts += this.#block.restarts;
    } catch (error) {
      if (!(error instanceof DamageError || error instanceof DiskError)) throw error;
      this.#damaged.push(describeDamage(block, error));
    }
  }

  #visit(offset: number, bytes: Uint8Array): undefined {
    this.#data.entries += 1;
    if (this.#entries.length >= this.#options.entries) return;
    const { keyBytes, keyEnd, entry } = this.#block;
    const range = [entry.recordStart, entry.recordEnd] as const;
    this.#entries.push(toDisplayEntry(offset, keyBytes.slice(0, keyEnd), bytes, range));
  }

  #count({ offset, storedBytes }: TableBlock, bytes: Uint8Array): void {
    const trailer = new Uint8Array(1);
    this.#table.file.readNow(trailer, 0, 1, offset + storedBytes - BLOCK_TRAILER_BYTES);
    const codec = trailer[0] as number;
    let share = this.#data.codecs.find((one) => one.codec === codec);
    if (share === undefined) {
      share = { codec, blocks: 0, storedBytes: 0, rawBytes: 0 };
      this.#data.codecs.push(share);
    }
    share.blocks += 1;
    share.storedBytes += storedBytes;
    share.rawBytes += bytes.length;
    this.#data.blocks += 1;
  }
}
