/** The table checks of fsck: each file on its own, and against its entry in the manifest. */
import { sameBytes } from '@torc/base/bytes';
import { DamageError, DiskError } from '@torc/base/errors';
import type { Compressor } from '@torc/base/ports/compressor';
import type { Disk } from '@torc/base/ports/disk';
import { closeAfter } from '../file-access.ts';
import { compareKeys } from '../key.ts';
import type { ManifestContents, ManifestTable } from '../manifest/edit.ts';
import { tableName } from '../sstable/names.ts';
import type { TableMeta } from '../sstable/table-meta.ts';
import { Table } from '../sstable/table.ts';
import { coversKeyInterval, coversRange, overlapsKeyInterval, subtractRanges } from '../version/key-ranges.ts';
import { errorDetail } from './files.ts';
import type { Findings } from './findings.ts';
import { keyText, rangeText } from './key-text.ts';
import { sortedRunsOf } from './manifest-report.ts';
import { TableIntegrityCheck } from './table-check.ts';

export interface TableCheckCounts {
  tables: number;
  blocks: number;
  entries: number;
}

export class TablesFsck {
  readonly checked: TableCheckCounts = { tables: 0, blocks: 0, entries: 0 };
  readonly #disk: Disk;
  readonly #compressor: Compressor;
  readonly #findings: Findings;
  readonly #onProgress: (bytes: number) => void;

  constructor(disk: Disk, compressor: Compressor, findings: Findings, worked: (bytes: number) => void) {
    this.#disk = disk;
    this.#compressor = compressor;
    this.#findings = findings;
    this.#onProgress = worked;
  }

  /**
   * Checks the table files whose numbers are in `present`. If the manifest's `contents` are undefined, the files are
   * not compared with the manifest.
   */
  check(present: readonly number[], contents: ManifestContents | undefined): void {
    if (contents !== undefined) this.#checkRuns(contents);
    for (const placed of contents?.tables.values() ?? []) {
      const { number } = placed.meta;
      if (present.includes(number)) this.#checkTable(number, contents, placed);
      else this.#findings.add('tableMissing', { path: tableName(number) }, 'the file is missing');
    }
    for (const number of present) {
      if (contents === undefined) this.#checkTable(number, undefined, undefined);
      else if (!contents.tables.has(number)) {
        this.#findings.add('orphan', { path: tableName(number) }, 'the table is not in the manifest');
      }
    }
  }

  #checkTable(number: number, contents: ManifestContents | undefined, placed: ManifestTable | undefined): void {
    const path = tableName(number);
    this.checked.tables += 1;
    try {
      closeAfter(Table.open(this.#disk, path, number, this.#compressor), (table) => {
        if (placed !== undefined) this.#compare(table.meta, placed);
        this.#checkBlocks(table, contents, placed);
      });
    } catch (error) {
      if (error instanceof DamageError) {
        this.#findings.add('tableClosed', error, errorDetail(error));
      } else if (error instanceof DiskError) {
        this.#findings.add('unreadable', { path }, errorDetail(error));
      } else {
        throw error;
      }
    }
  }

  #checkBlocks(table: Table, contents: ManifestContents | undefined, placed: ManifestTable | undefined): void {
    const check = new TableIntegrityCheck(table, this.#compressor, contents);
    for (const bytes of check.steps()) this.#onProgress(bytes);
    this.checked.blocks += check.blocks;
    this.checked.entries += table.meta.entries;
    const { path } = table;
    for (const { offset, detail, range } of check.damaged) {
      const isObsolete = placed !== undefined && coversRange(placed.holes, range);
      const kind = isObsolete ? 'obsoleteBlockDamaged' : 'blockDamaged';
      this.#findings.add(kind, { path, offset }, `${detail}; keys ${rangeText(range)}`);
    }
    for (const { offset, detail } of check.unreadable) this.#findings.add('unreadable', { path, offset }, detail);
    for (const wrong of check.disagreements()) this.#findings.add('metaWrong', { path }, wrong);
  }

  /** Checks that the table's properties match their copy in the manifest. */
  #compare(meta: TableMeta, placed: ManifestTable): void {
    const path = tableName(meta.number);
    for (const [name, value] of Object.entries(meta) as [keyof TableMeta, number | Uint8Array][]) {
      const named: number | Uint8Array = placed.meta[name];
      const same =
        value instanceof Uint8Array && named instanceof Uint8Array ? sameBytes(value, named) : value === named;
      if (same) continue;
      this.#findings.add(
        'metaDiffers',
        { path },
        `${name}: the manifest has ${show(named)}, but the table has ${show(value)}`,
      );
    }
  }

  #checkRuns(contents: ManifestContents): void {
    for (const { rank, tables } of sortedRunsOf(contents)) {
      for (const [at, placed] of tables.entries()) {
        this.#checkRanges(placed);
        const before = tables[at - 1];
        if (before === undefined || compareKeys(before.meta.lastKey, placed.meta.firstKey) < 0) continue;
        const detail = `the table overlaps ${tableName(before.meta.number)} in run ${rank}`;
        this.#findings.add('runsOverlap', { path: tableName(placed.meta.number) }, detail);
      }
    }
  }

  /**
   * The manifest marks some key ranges of a table as ignored (`holes`) or damaged. Checks that each such range overlaps
   * the table's keys. It may also extend beyond them.
   */
  #checkRanges({ meta, holes, damaged }: ManifestTable): void {
    const path = tableName(meta.number);
    for (const range of [...holes, ...damaged]) {
      if (overlapsKeyInterval(range, meta.firstKey, meta.lastKey)) continue;
      this.#findings.add('uselessRange', { path }, `keys ${rangeText(range)} are outside this table's key range`);
    }
    if (coversKeyInterval(holes, meta.firstKey, meta.lastKey)) {
      this.#findings.add('uselessRange', { path }, 'all keys of the table are obsolete, but it was not removed');
    }
    for (const range of damaged.flatMap((marked) => subtractRanges(holes, marked))) {
      this.#findings.add('markedDamaged', { path }, `keys ${rangeText(range)} are marked as damaged`);
    }
  }
}

function show(value: number | Uint8Array): string {
  return typeof value === 'number' ? String(value) : keyText(value);
}
