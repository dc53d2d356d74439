/**
 * The background work on the indexes of one database in one partition, during one term of its leader
 * (`docs/internals/search.md#builds`). Each step follows from the build records, so another leader can take over. In
 * order of priority, it edits the records to list the defined indexes, frees garbage, builds, and completes pending
 * rows.
 *
 * 1. The keys of a slot group are listed only after its record lists the index, so later writes bring their own rows.
 * 2. A document is read in the synchronous step that writes its row, or is then checked to be unchanged.
 */
import { latin1Text } from '@torc/base/bytes';
import { DamageError } from '@torc/base/errors';
import { SLOT_GROUP_COUNT, slotGroupOf } from '@torc/base/position';
import { winningSiblingIsTombstone, winningSiblingValueLength } from '@torc/base/record/encoded-record';
import { PENDING_ROWS } from '@torc/base/row-terms';
import { coversKey } from '@torc/search/index/schema';
import { singleTerm } from '@torc/search/query/plan';
import { POSITIONS_PER_SLOT_GROUP, type SlotGroupRange } from '@torc/storage/flush-marks/mark';
import { compareKeys, EngineKey, KEY_PREFIX_BYTES, keyRangeOfRingPositions, rowBucketOf } from '@torc/storage/key';
import { indexPrefixOf, indexPrefixOfRow, ROW_NAME_AT, rowKeyOf } from '@torc/storage/term-index/row-key';
import type { StoredEntry } from '@torc/storage/term-index/postings';
import { RecordWalk } from '../store/record-walk.ts';
import type { KnownIndex } from './known-indexes.ts';
import { documentKeyOfRow, RowReader } from './row-reader.ts';
import { type BuildRecord, UNREADABLE } from './row-store.ts';
import type { IndexParts, RowWriter } from './row-writer.ts';
import type { SlicedWork } from './sliced-work.ts';
import { isDocumentOf } from './stored-documents.ts';

/** A step ends at the first of these amounts. `builds` counts the listed indexes of all records that it writes. */
const STEP = { groups: 256, builds: 8192, rows: 128, keyBytes: 128 * 1024, records: 4096, rowBytes: 512 * 1024, ms: 2 };

/** With `waits`, there is work that cannot be done at the moment. */
export type StepOutcome = 'worked' | 'waits' | 'done';

export interface BuilderParts extends IndexParts {
  readonly writer: RowWriter;
  readonly work: SlicedWork;
  /** Resolves to whether a majority lacks these indexes. */
  areDropped(ids: readonly number[]): Promise<boolean>;
}

/** Consecutive slot groups with the same record. */
interface Run {
  readonly record: BuildRecord;
  readonly first: number;
  readonly last: number;
}

/** The keys that a step has selected, and the key at which the run continues, if it does. */
interface Listing {
  readonly keys: readonly EngineKey[];
  readonly next: EngineKey | undefined;
}

interface PendingRow {
  readonly key: EngineKey;
  readonly rowKey: Uint8Array;
}

/** One search for the pending rows of an index. */
interface PendingPass {
  readonly id: number;
  /** The next one is at the end. */
  listed: PendingRow[];
  last: PendingRow | undefined;
  hasListedAll: boolean;
}

export class PartitionBuilder {
  readonly groups: SlotGroupRange;
  readonly partition: number;
  readonly term: object;
  readonly #parts: BuilderParts;
  readonly #refusedBatches: number;
  /** The place of a walk that has stopped within a slot group. */
  #resume: { readonly record: BuildRecord; readonly key: EngineKey } | undefined;
  /** The indexes that have had no pending row since their last search for them began. */
  readonly #withoutPending = new Set<number>();
  #pendingPass: PendingPass | undefined;
  /** The indexes in which a pending row has been left because of damage. */
  readonly #withDamage = new Set<number>();

  constructor(parts: BuilderParts, groups: SlotGroupRange, partition: number, term: object) {
    this.#parts = parts;
    this.groups = groups;
    this.partition = partition;
    this.term = term;
    this.#refusedBatches = parts.deps.engine.refusedBatches;
  }

  /** False after a split or a change of the layout, or if another leader or a rollback may have undone a write. */
  get isCurrent(): boolean {
    const { backgroundWriter, engine } = this.#parts.deps;
    const { scope } = backgroundWriter;
    const { db, first, last } = this.groups;
    const isWhole = last + 1 - first === SLOT_GROUP_COUNT >>> scope.partitions.bitsOfDatabase(db);
    const isPlaced = isWhole && scope.partitions.at(db, first * POSITIONS_PER_SLOT_GROUP) === this.partition;
    return isPlaced && scope.termOf(this.partition) === this.term && engine.refusedBatches === this.#refusedBatches;
  }

  notePending(id: number): void {
    this.#withoutPending.delete(id);
  }

  /** Whether it is certain that no row of the index waits to be completed. */
  hasCompleted(id: number): boolean {
    return this.#withoutPending.has(id) && this.#pendingPass?.id !== id && !this.#withDamage.has(id) && this.isCurrent;
  }

  /** `defined` has the ids of the database's indexes. */
  async step(defined: ReadonlySet<number>): Promise<StepOutcome> {
    await this.#parts.store.loadBuilds(this.groups);
    const isUnlike = (record: BuildRecord): boolean =>
      record === UNREADABLE ||
      record.builds.keys().some((id) => !defined.has(id)) ||
      (!record.hasGarbage && record.builds.size < defined.size);
    const unlike = this.#firstRun(isUnlike);
    if (unlike !== undefined) return this.#mayWrite(false) ? this.#list(unlike, defined) : 'waits';
    const run = this.#firstRun(({ hasGarbage, builds }) => hasGarbage || builds.values().some((isDone) => !isDone));
    if (run !== undefined) {
      if (!this.#mayWrite(run.record.hasGarbage)) return 'waits';
      return run.record.hasGarbage ? this.#free(run) : this.#build(run);
    }
    for (const id of this.#withoutPending) if (!defined.has(id)) this.#withoutPending.delete(id);
    const id = this.#pendingPass?.id ?? defined.values().find((one) => !this.#withoutPending.has(one));
    if (id === undefined) return 'done';
    return this.#mayWrite(false) ? this.#completePending(id) : 'waits';
  }

  #firstRun(isDue: (record: BuildRecord) => boolean): Run | undefined {
    const { store } = this.#parts;
    const { db } = this.groups;
    for (let first = this.groups.first, passed; first <= this.groups.last; first += 1) {
      const record = store.buildsOf(db, first);
      if (record === passed || !isDue((passed = record))) continue;
      const maxCount = Math.min(STEP.groups, STEP.builds / (1 + this.#parts.deps.indexes.of(db).length));
      let last = first;
      while (last < this.groups.last && last + 1 - first < maxCount && store.buildsOf(db, last + 1) === record)
        last += 1;
      return { record, first, last };
    }
    return undefined;
  }

  /** An index is listed only after all garbage is gone, because some of that may be its own rows from before. */
  async #list(run: Run, defined: ReadonlySet<number>): Promise<StepOutcome> {
    const { record } = run;
    const undefinedIds = [...record.builds.keys()].filter((id) => !defined.has(id));
    if (undefinedIds.length > 0 && !(await this.#parts.areDropped(undefinedIds))) return 'waits';
    const hasGarbage = record.hasGarbage || undefinedIds.length > 0;
    const builds = new Map(record.builds.entries().filter(([id]) => defined.has(id)));
    if (!hasGarbage) for (const id of defined) builds.getOrInsert(id, false);
    this.#resume = undefined;
    return this.#write(run, () => this.#putBuilds(run.first, run.last, { hasGarbage, builds }));
  }

  async #free(run: Run): Promise<StepOutcome> {
    const { store } = this.#parts;
    const listed = new Set(run.record.builds.keys().map(indexPrefixOf));
    const { keys, next } = await this.#listKeys(run, rowBucketOf(this.groups.db), STEP.rows, (cursor) => {
      const { keyBytes, keyStart, keyEnd, recordBytes, recordStart } = cursor;
      if (keyEnd - keyStart < ROW_NAME_AT || winningSiblingIsTombstone(recordBytes, recordStart)) return false;
      return !listed.has(indexPrefixOfRow(keyBytes, keyStart));
    });
    await store.load(keys);
    return this.#write(run, () => {
      for (const key of keys) store.put(key, undefined);
      this.#advance(run, next, { ...run.record, hasGarbage: false });
    });
  }

  async #build(run: Run): Promise<StepOutcome> {
    const { deps, known, store, writer } = this.#parts;
    const { clock, probe } = deps.ports;
    const ids = [...run.record.builds].flatMap(([id, isComplete]) => (isComplete ? [] : id));
    const indexes = ids.flatMap((id) => known.get(id) ?? []);
    if (indexes.length < ids.length) return 'waits';
    const isCovered = ({ keyBytes, keyStart, keyEnd, recordBytes, recordStart }: StoredEntry): boolean => {
      const ofType = indexes.filter(({ schema }) => isDocumentOf(schema.source, recordBytes, recordStart));
      const name = ofType.length === 0 ? '' : latin1Text(keyBytes, keyStart + KEY_PREFIX_BYTES, keyEnd);
      return ofType.some(({ schema }) => coversKey(schema, name));
    };
    const { keys, next } = await this.#listKeys(run, this.groups.db, STEP.rows / indexes.length, isCovered);
    const stale = probe.planted('build-writes-stale-row') ? await this.#deriveEarly(keys, indexes) : undefined;
    await store.load(keys);
    return this.#write(run, () => {
      const endMs = clock.monotonicMs() + STEP.ms;
      let [count, leftBytes] = [0, STEP.rowBytes];
      for (const key of keys) {
        if (count > 0 && (leftBytes <= 0 || clock.monotonicMs() >= endMs)) break;
        const name = latin1Text(key.bytes, key.start, key.end);
        for (const index of indexes)
          if (coversKey(index.schema, name)) leftBytes -= name.length + writer.write(key, name, index, leftBytes);
        count += 1;
      }
      for (const write of stale ?? []) write();
      const builds = new Map(run.record.builds.keys().map((id) => [id, true]));
      this.#advance(run, keys[count] ?? next, { hasGarbage: false, builds });
    });
  }

  /** A planted bug: the rows are derived some time before they are written. */
  async #deriveEarly(keys: readonly EngineKey[], indexes: readonly KnownIndex[]): Promise<(() => void)[]> {
    const { deps, documents, store, work, writer } = this.#parts;
    const writes: (() => void)[] = [];
    for (const key of keys) {
      const name = latin1Text(key.bytes, key.start, key.end);
      for (const index of indexes.filter(({ schema }) => coversKey(schema, name))) {
        const found = await documents.load(key, index.selection);
        const row = found && (await work.steps(writer.derive(index, name, found.document)));
        writes.push(() => store.put(rowKeyOf(key, index.prefix), row, found?.stamp));
      }
    }
    if (writes.length > 0) await new Promise<void>((resolve) => void deps.ports.clock.setTimer(50, resolve));
    return writes;
  }

  async #listKeys(
    run: Run,
    bucket: number,
    maxCount: number,
    isWanted: (cursor: StoredEntry) => boolean,
  ): Promise<Listing> {
    const { engine } = this.#parts.deps;
    const [from, to] = [run.first * POSITIONS_PER_SLOT_GROUP, (run.last + 1) * POSITIONS_PER_SLOT_GROUP - 1];
    const resume = this.#resume;
    const isResumed = resume?.record === run.record && slotGroupOf(resume.key.position) === run.first;
    const snapshot = engine.snapshots.takeUncommitted();
    try {
      const range = keyRangeOfRingPositions(bucket, from, to);
      const walk = new RecordWalk(engine, snapshot, range, engine.parts.blocks.keysOnly);
      const keys: EngineKey[] = [];
      let [recordCount, keyBytes] = [0, 0];
      let more = await (isResumed ? walk.seek(resume.key.bytes) : walk.begin());
      for (; more; more = walk.nextNow() ?? (await walk.next())) {
        const isFull = keys.length >= maxCount || keyBytes >= STEP.keyBytes || recordCount >= STEP.records;
        if (isFull) return { keys, next: keyAt(walk.cursor) };
        recordCount += 1;
        if (!isWanted(walk.cursor)) continue;
        keys.push(keyAt(walk.cursor));
        keyBytes += walk.key.end - walk.key.start;
      }
      return { keys, next: undefined };
    } finally {
      snapshot.close();
    }
  }

  /** Gives the slot groups before `next` their new record. */
  #advance(run: Run, next: EngineKey | undefined, finished: BuildRecord): void {
    this.#putBuilds(run.first, next === undefined ? run.last : slotGroupOf(next.position) - 1, finished);
    this.#resume = next && { record: run.record, key: next };
  }

  #putBuilds(first: number, last: number, record: BuildRecord): void {
    for (let group = first; group <= last; group += 1) this.#parts.store.putBuilds(this.groups.db, group, record);
  }

  async #completePending(id: number): Promise<StepOutcome> {
    const index = this.#parts.known.get(id);
    if (this.#pendingPass === undefined) this.#withoutPending.add(id);
    const pass = (this.#pendingPass ??= { id, listed: [], last: undefined, hasListedAll: false });
    if (index !== undefined && pass.listed.length === 0 && !pass.hasListedAll) {
      const from = pass.last?.key.position ?? this.groups.first * POSITIONS_PER_SLOT_GROUP;
      const listing = await this.#listPending(index, from, pass.last?.rowKey);
      if (listing === undefined) return 'worked';
      [pass.listed, pass.last, pass.hasListedAll] = [listing.rows.toReversed(), listing.rows.at(-1), !listing.isCut];
    }
    for (let count = 0; index !== undefined && pass.listed.length > 0 && count < STEP.rows; count += 1) {
      if (!(await this.#complete(index, (pass.listed.at(-1) as PendingRow).key))) return 'waits';
      pass.listed.pop();
    }
    if (index === undefined) this.#withoutPending.delete(id);
    if (index === undefined || (pass.hasListedAll && pass.listed.length === 0)) this.#pendingPass = undefined;
    return index === undefined ? 'waits' : 'worked';
  }

  /** Resolves to `undefined` if a term file was unreadable. */
  async #listPending(
    index: KnownIndex,
    from: number,
    after: Uint8Array | undefined,
  ): Promise<{ rows: PendingRow[]; isCut: boolean } | undefined> {
    const { deps, work } = this.#parts;
    const to = (this.groups.last + 1) * POSITIONS_PER_SLOT_GROUP - 1;
    const rows: PendingRow[] = [];
    let [keyBytes, isCut] = [0, false];
    const reader = new RowReader(deps.engine, index, [{ from, to }], work);
    try {
      await reader.visit(singleTerm(PENDING_ROWS), (cursor) => {
        if (winningSiblingValueLength(cursor.recordBytes, cursor.recordStart) > 0) return false;
        const rowKey = keyAt(cursor).bytes;
        if (after !== undefined && compareKeys(rowKey, after) <= 0) return false;
        rows.push({ key: documentKeyOfRow(index.db, cursor), rowKey });
        keyBytes += rowKey.length;
        return (isCut = rows.length === STEP.records || keyBytes >= STEP.keyBytes);
      });
      return { rows, isCut };
    } catch (error) {
      if (!reader.discardUnreadableFile(error)) throw error;
      return undefined;
    } finally {
      reader.close();
    }
  }

  /** Resolves to false if this node cannot write. A write of the document meanwhile has brought its own row. */
  async #complete(index: KnownIndex, key: EngineKey): Promise<boolean> {
    const { deps, documents, store, work, writer } = this.#parts;
    const name = latin1Text(key.bytes);
    const isCovered = coversKey(index.schema, name);
    const rowKey = rowKeyOf(key, index.prefix);
    try {
      const found = isCovered ? await documents.load(key, index.selection) : undefined;
      const row = found && (await work.steps(writer.derive(index, name, found.document)));
      await store.load([key, rowKey]);
      const isUnchanged = (): boolean =>
        !isCovered || (documents.find(key, index.selection) && documents.version) === found?.version;
      if (!this.#mayWrite(false)) return false;
      const isListed = store.buildsOf(index.db, slotGroupOf(key.position)).builds.has(index.id);
      if (!isListed || !deps.engine.withLoaded(isUnchanged)) return true;
      deps.ports.probe.reached('search: pending row completed');
      return deps.backgroundWriter.write(this.partition, () => store.put(rowKey, row, found?.stamp));
    } catch (error) {
      // The row stays pending, so queries report the damage.
      if (!(error instanceof DamageError)) throw error;
      this.#withDamage.add(index.id);
      return true;
    }
  }

  /** A flush, or a write with too many rows, may have replaced a record during the step. */
  #write({ record, first, last }: Run, work: () => void): StepOutcome {
    const { deps, store, writer } = this.#parts;
    if (!this.isCurrent) return 'waits';
    writer.writeNoted();
    for (let group = first; group <= last; group += 1)
      if (store.buildsOf(this.groups.db, group) !== record) return 'worked';
    return deps.backgroundWriter.write(this.partition, work) ? 'worked' : 'waits';
  }

  /** On a full disk the memtables cannot be flushed, so freeing continues until they reach their hard limit. */
  #mayWrite(isFreeing: boolean): boolean {
    const { backgroundWriter, engine } = this.#parts.deps;
    const hasRoom = engine.isFull ? isFreeing && !engine.isOverHardLimit : !engine.isMemoryFull;
    return hasRoom && this.isCurrent && backgroundWriter.scope.canWrite(this.partition);
  }
}

/** The result's bytes are a copy of the whole engine key. */
function keyAt({ keyBytes, keyStart, keyEnd }: StoredEntry): EngineKey {
  return new EngineKey().pointAtEncoded(new Uint8Array(keyBytes.subarray(keyStart, keyEnd)), 0, keyEnd - keyStart);
}
