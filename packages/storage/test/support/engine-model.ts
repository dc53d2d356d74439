/**
 * A model of the engine's expected contents: a map of records that follows the engine's write batches. It knows which
 * states a crash may leave, rolls back refused batches, and allows for records that a compaction may have purged.
 */
import assert from 'node:assert/strict';
import { compareBytes } from '@torc/base/bytes';
import { encodeRecord } from '@torc/base/record/codec';
import { isLive } from '@torc/base/record/visibility';
import { mergeRecords } from '@torc/base/record/merge';
import type { TorcRecord } from '@torc/base/record/record';
import type { BatchOutcomeListener } from '../../src/commit-log/commit-log.ts';
import type { TombstonePurgeRule } from '../../src/compaction/purge-rule.ts';
import type { Engine } from '../../src/engine.ts';
import { writeKeyPrefix } from '../../src/key.ts';
import { keyOf, readRecord } from './world.ts';

export interface ModelKey {
  readonly name: string;
  readonly bucket: number;
  /** The encoded key: database number, hash position and user key. */
  readonly bytes: Uint8Array;
}

export type Records = Map<ModelKey, TorcRecord>;

export function modelKey(name: string, bucket: number): ModelKey {
  const key = keyOf(name, bucket);
  const bytes = new Uint8Array(6 + name.length);
  writeKeyPrefix(bytes, 0, bucket, key.position);
  bytes.set(key.bytes, 6);
  return { name, bucket, bytes };
}

export class EngineModel implements BatchOutcomeListener {
  readonly keys: readonly ModelKey[];
  /** Returns the current rule for which records a compaction may purge. */
  rule: () => TombstonePurgeRule = () => ({ horizon: 0, wallMs: 0 });
  records: Records = new Map();
  #durable: Records = new Map();
  /** Each batch that is not yet known to be durable, with the records as they were before it. Oldest first. */
  #open: { readonly batch: number; readonly before: Records }[] = [];

  constructor(keys: readonly ModelKey[]) {
    this.keys = keys;
  }

  durable(batch: number): void {
    while (this.#open.length > 0 && (this.#open[0] as { batch: number }).batch <= batch) this.#open.shift();
    this.#durable = this.#open[0]?.before ?? new Map(this.records);
  }

  refused(batch: number): void {
    const at = this.#open.findIndex((one) => one.batch >= batch);
    if (at < 0) return;
    this.records = new Map(this.#open[at]?.before);
    this.#open.length = at;
  }

  stopped(error: Error): void {
    throw error;
  }

  /** Records a write to the engine. `batch` is the engine's open batch at the time of the write. */
  put(key: ModelKey, record: TorcRecord, batch: number, merges: boolean): void {
    if (this.#open.at(-1)?.batch !== batch) this.#open.push({ batch, before: new Map(this.records) });
    const old = this.records.get(key);
    this.records.set(key, merges && old !== undefined ? mergeRecords(old, record) : record);
  }

  /**
   * Asserts that the engine and the model agree on a key, and returns its record. If the engine has legitimately purged
   * the key, the model drops it too.
   */
  agree(engine: Engine, key: ModelKey): TorcRecord | undefined {
    const shown = readRecord(engine, keyOf(key.name, key.bucket));
    const expected = this.records.get(key);
    if (shown === undefined && expected !== undefined && this.#isPurgeable(expected)) this.#forget(key);
    else assert.ok(same(shown, expected), `${key.bucket} ${key.name}: ${brief(shown)} instead of ${brief(expected)}`);
    return this.records.get(key);
  }

  agreeOnAll(engine: Engine): void {
    for (const key of this.keys) this.agree(engine, key);
  }

  agreeOnCounts(engine: Engine): void {
    for (const bucket of new Set(this.keys.map((key) => key.bucket))) {
      let values = 0;
      for (const [key, { siblings }] of this.records) {
        if (key.bucket === bucket && siblings[0]?.tombstone !== true) values += 1;
      }
      assert.equal(engine.valueCount(bucket), values, `values in bucket ${bucket}`);
    }
  }

  /**
   * Asserts that the state after a crash is the result of a prefix of the batches that includes every durable batch.
   */
  checkAfterCrash(engine: Engine): void {
    const states = [this.#durable, ...this.#open.slice(1).map(({ before }) => before), this.records];
    const left = states.find((records) => this.keys.every((key) => this.#fits(engine, key, records.get(key))));
    if (left === undefined) {
      // No state matches. Compare with the durable state to report which key differs.
      this.records = new Map(states[0]);
      this.agreeOnAll(engine);
      assert.fail('no state between the durable one and the last');
    }
    this.records = new Map(left);
    this.#durable = new Map(left);
    this.#open = [];
  }

  sorted(): { readonly key: Uint8Array; readonly record: Uint8Array }[] {
    return [...this.records]
      .map(([key, record]) => ({ key: key.bytes, record: encodeRecord(record) }))
      .sort((a, b) => compareKeys(a.key, b.key));
  }

  #fits(engine: Engine, key: ModelKey, expected: TorcRecord | undefined): boolean {
    const shown = readRecord(engine, keyOf(key.name, key.bucket));
    return same(shown, expected) || (shown === undefined && expected !== undefined && this.#isPurgeable(expected));
  }

  #isPurgeable({ siblings }: TorcRecord): boolean {
    const { horizon, wallMs } = this.rule();
    return siblings.every((sibling) => !isLive(sibling, wallMs) && sibling.dot.stamp <= horizon);
  }

  #forget(key: ModelKey): void {
    for (const records of [this.records, this.#durable, ...this.#open.map(({ before }) => before)]) records.delete(key);
  }
}

export function compareKeys(a: Uint8Array, b: Uint8Array): number {
  return compareBytes(a, 0, a.length, b, 0, b.length);
}

function same(a: TorcRecord | undefined, b: TorcRecord | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  return compareKeys(encodeRecord(a), encodeRecord(b)) === 0;
}

function brief(record: TorcRecord | undefined): string {
  if (record === undefined) return 'nothing';
  return record.siblings.map(({ dot, tombstone }) => `${dot.actor}:${dot.stamp}${tombstone ? ' deleted' : ''}`).join();
}
