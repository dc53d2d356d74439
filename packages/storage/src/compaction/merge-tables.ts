/**
 * The inner loop of a compaction, which copies entries from a merge cursor to an output. It runs in small steps, so
 * that the caller can pace it and load missing blocks.
 *
 * When the output is the bottom run, tombstones and expired values are dropped according to the `TombstonePurgeRule`. A
 * record that a newer table replaces may be omitted from any run. All other entries are copied unchanged.
 */
import { DamageError } from '@torc/base/errors';
import { siblingCount, winningSiblingIsTombstone, winningSiblingStamp } from '@torc/base/record/encoded-record';
import { CURSOR_AT_END, type Cursor, type CursorResultCode, CURSOR_NEEDS_DISK_READ } from '../cursor.ts';
import { KEY_PREFIX_BYTES, readBucketFromKeyPrefix } from '../key.ts';
import type { TableMeta } from '../sstable/table-meta.ts';
import { type TombstonePurgeRule, isPurgeable, purgeRuleOfBucket, raiseStamp } from './purge-rule.ts';

export interface MergeOutput {
  /**
   * Adds one entry to the output. Calls come in ascending key order. The key and record bytes are valid only during the
   * call.
   */
  add(
    keyBytes: Uint8Array,
    keyStart: number,
    keyEnd: number,
    recordBytes: Uint8Array,
    recordStart: number,
    recordEnd: number,
  ): void;
}

export interface MergeTombstonePurgeRule extends TombstonePurgeRule {
  /**
   * Whether the merge's input tables contain the oldest data in their key range, so that no other table has older
   * records of those keys.
   */
  readonly atBottom: boolean;
}

/** Records in runs that are newer than the inputs and are not part of the compaction. */
export interface SupersedingRecordLookup {
  /** Whether a newer record supersedes this key's record. */
  covers(keyBytes: Uint8Array, keyStart: number, keyEnd: number): boolean;
}

/**
 * The result of a merge step. After `needs-disk`, the caller must load the block that the input cursor requests, pass
 * it to the cursor's `provide`, and call `step` again.
 */
export type MergeProgress = 'more' | 'done' | 'needs-disk';

const NO_BYTES = new Uint8Array(0);

export class TableMerge {
  /** The total size of the keys and records that the merge has read. */
  bytesIn = 0;
  /**
   * The keys of the expired values that the merge dropped. The per-database key counts include expired values, and must
   * be reduced for these keys. Dropped tombstones are not listed, because they are not counted.
   */
  readonly purgedKeys: Uint8Array[] = [];
  /** For each bucket, a stamp that no dropped version exceeds. */
  readonly purgedStamps: Map<number, number> = new Map();
  readonly #input: Cursor;
  readonly #output: MergeOutput;
  readonly #rule: MergeTombstonePurgeRule;
  readonly #newer: SupersedingRecordLookup | undefined;
  #hasBegun = false;
  #isDone = false;

  constructor(input: Cursor, output: MergeOutput, rule: MergeTombstonePurgeRule, newer?: SupersedingRecordLookup) {
    this.#input = input;
    this.#output = output;
    this.#rule = rule;
    this.#newer = newer;
  }

  /** Processes at least one entry, and continues until `maxBytes` of input have been consumed. */
  step(maxBytes: number): MergeProgress {
    const until = this.bytesIn + maxBytes;
    while (!this.#isDone) {
      const code = this.#read();
      if (code === CURSOR_NEEDS_DISK_READ) return 'needs-disk';
      if (code === CURSOR_AT_END) {
        this.#isDone = true;
        break;
      }
      this.#take();
      if (this.bytesIn >= until) return 'more';
    }
    return 'done';
  }

  #read(): CursorResultCode {
    if (this.#hasBegun) return this.#input.next();
    const code = this.#input.seek(NO_BYTES, 0, 0);
    this.#hasBegun = code !== CURSOR_NEEDS_DISK_READ;
    return code;
  }

  #take(): void {
    const { keyBytes, keyStart, keyEnd, recordBytes, recordStart, recordEnd } = this.#input;
    const length = keyEnd - keyStart + recordEnd - recordStart;
    this.bytesIn += length;
    if (this.#newer?.covers(keyBytes, keyStart, keyEnd) === true) return;
    const { atBottom } = this.#rule;
    if (atBottom && isPurgeable(recordBytes, recordStart, recordEnd, this.#ruleOf(keyBytes, keyStart))) {
      this.#purge();
      return;
    }
    this.#output.add(keyBytes, keyStart, keyEnd, recordBytes, recordStart, recordEnd);
  }

  #ruleOf(key: Uint8Array, start: number): TombstonePurgeRule {
    const rule = this.#rule;
    return rule.databaseHorizons === undefined ? rule : purgeRuleOfBucket(rule, readBucketFromKeyPrefix(key, start));
  }

  #purge(): void {
    const { keyBytes, keyStart, keyEnd, recordBytes, recordStart } = this.#input;
    if (keyEnd - keyStart < KEY_PREFIX_BYTES) throw new DamageError('a stored key', keyStart, 'it is too short');
    const stamp =
      siblingCount(recordBytes, recordStart) === 1
        ? winningSiblingStamp(recordBytes, recordStart)
        : this.#ruleOf(keyBytes, keyStart).horizon;
    raiseStamp(this.purgedStamps, readBucketFromKeyPrefix(keyBytes, keyStart), stamp);
    if (!winningSiblingIsTombstone(recordBytes, recordStart)) this.purgedKeys.push(keyBytes.slice(keyStart, keyEnd));
  }
}

/** The part of the table writer's interface that a merge uses. */
export interface SingleTableMergeOutput extends MergeOutput {
  readonly writtenBytes: number;
  finish(): TableMeta;
  /** Discards the partly written table. */
  abandon(): void;
}

/** Splits a stream of entries into tables. A table is created only when it has an entry, so none is empty. */
export class MultiTableMergeOutput implements MergeOutput {
  readonly #begin: () => SingleTableMergeOutput;
  readonly #targetBytes: number;
  readonly #finished: TableMeta[] = [];
  #table: SingleTableMergeOutput | undefined;

  /** A new table is started once the current one has reached `targetBytes`. */
  constructor(begin: () => SingleTableMergeOutput, targetBytes: number) {
    this.#begin = begin;
    this.#targetBytes = targetBytes;
  }

  /** Tables that are finished, in key order. */
  get finished(): readonly TableMeta[] {
    return this.#finished;
  }

  add(
    keyBytes: Uint8Array,
    keyStart: number,
    keyEnd: number,
    recordBytes: Uint8Array,
    recordStart: number,
    recordEnd: number,
  ): void {
    if (this.#table !== undefined && this.#table.writtenBytes >= this.#targetBytes) this.finish();
    this.#table ??= this.#begin();
    this.#table.add(keyBytes, keyStart, keyEnd, recordBytes, recordStart, recordEnd);
  }

  /** Finishes the current table, if there is one. */
  finish(): void {
    const table = this.#table;
    if (table === undefined) return;
    this.#finished.push(table.finish());
    this.#table = undefined;
  }

  /** Discards the current table. The caller must delete the finished ones. */
  abandon(): void {
    this.#table?.abandon();
    this.#table = undefined;
  }
}
