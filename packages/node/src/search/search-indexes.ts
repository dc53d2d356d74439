/**
 * The rows of a node's search indexes (`docs/internals/search.md`): it connects their writer and their builder, and
 * answers the tasks of searches.
 *
 * An answer has only durable rows, of slot groups whose builds were complete from the start of the task to its end.
 */
import { latin1Text } from '@torc/base/bytes';
import { DamageError } from '@torc/base/errors';
import { SLOT_GROUP_BITS, slotGroupOf } from '@torc/base/position';
import { JsonError } from '@torc/json/limits';
import { SearchError } from '@torc/search/errors';
import { coversKey } from '@torc/search/index/schema';
import { parseAggregate } from '@torc/search/requests/aggregate';
import { parseSearch } from '@torc/search/requests/search';
import {
  type BuildProgress,
  decodeTask,
  encodeAnswer,
  type IndexAnswer,
  type IndexTask,
} from '@torc/search/requests/tasks';
import type { SlotGroupRange } from '@torc/storage/flush-marks/mark';
import type { EngineKey } from '@torc/storage/key';
import { rowKeyOf } from '@torc/storage/term-index/row-key';
import type { RingPositionRange } from '@torc/wire/peer/listing-messages';
import { sleep } from '../time/sleep.ts';
import { IndexBuilder } from './index-builder.ts';
import type { IndexDeps } from './index-deps.ts';
import { IndexQuery } from './index-query.ts';
import { type KnownIndex, KnownIndexes } from './known-indexes.ts';
import { RowReader } from './row-reader.ts';
import { type BuildWatcher, RowStore } from './row-store.ts';
import { type IndexParts, RowWriter } from './row-writer.ts';
import { type SlicedWork, slicesOfSearch } from './sliced-work.ts';
import { StoredDocuments } from './stored-documents.ts';

/** A task waits this long for a build, and then reports its progress. */
const BUILD_WAIT_MS = 400;
const BUILD_POLL_MS = 2;

/** Each loaded row pins a block until its command runs. */
const MAX_LOADED_ROWS = 256;

/** The rows that a task reads. */
export interface TaskScope {
  readonly db: number;
  /** Whole slot groups, in ascending order. */
  readonly positions: readonly RingPositionRange[];
  /** Throws if the task must end. It is called after each pause, and in the turn in which the rows are opened. */
  check(): void;
  /** Called with a key that has expired. */
  readonly onExpired?: ((key: EngineKey) => Promise<void>) | undefined;
}

export interface SearchIndexStatus {
  readonly name: string;
  /** The part of this node's slot groups whose build is complete, from 0 to 1. */
  readonly progress: number;
}

export class SearchIndexes {
  readonly #parts: IndexParts;
  readonly #writer: RowWriter;
  readonly #builder: IndexBuilder;
  readonly #missesOwnWrites: boolean;

  constructor(deps: IndexDeps) {
    const store = new RowStore(deps.engine, deps.recordStore.running, () => this.#builder.wakeLater());
    this.#parts = { deps, store, known: new KnownIndexes(deps.indexes), documents: new StoredDocuments(deps) };
    this.#writer = new RowWriter(this.#parts);
    this.#builder = new IndexBuilder(this.#parts, this.#writer);
    this.#missesOwnWrites = deps.ports.probe.planted('search-misses-own-write');
    deps.indexes.document.onChange = () => this.#builder.onDefinitionsChanged();
    if (deps.buckets.some(({ db }) => this.#writer.isUsed(db))) this.#builder.wakeLater();
  }

  /** False on a ring with more partitions than slot groups. */
  get areAllowed(): boolean {
    return this.#parts.deps.backgroundWriter.scope.partitions.bits <= SLOT_GROUP_BITS;
  }

  begin(): void {
    this.#builder.begin();
  }

  close(): Promise<void> {
    return this.#builder.close();
  }

  /** It is empty unless this node has a replica of the database. */
  status(db: number): SearchIndexStatus[] {
    const definitions = this.#parts.deps.indexes.of(db);
    const held = definitions.length === 0 ? [] : this.#builder.heldParts(db).map(({ groups }) => groups);
    return (held.length === 0 ? [] : definitions).map(({ id, name }) => {
      const { builtCount, groupCount } = this.#progressOf(id, held);
      return { name, progress: builtCount / groupCount };
    });
  }

  /** The rows that a write of these keys replaces. The write blocks on the disk for each that has not been loaded. */
  rowKeysOf(keys: readonly EngineKey[]): EngineKey[] {
    const { deps, known } = this.#parts;
    const rowKeys: EngineKey[] = [];
    for (const key of keys.filter(({ bucket }) => known.covers(bucket))) {
      const name = latin1Text(key.bytes, key.start, key.end);
      for (const { id } of deps.indexes.of(key.bucket)) {
        const index = known.get(id) as KnownIndex;
        if (coversKey(index.schema, name) && rowKeys.push(rowKeyOf(key, index.prefix)) === MAX_LOADED_ROWS)
          return rowKeys;
      }
    }
    return rowKeys;
  }

  /** Rejects with the error of `scope.check`, or with that of a failed read. */
  async answer(scope: TaskScope, task: IndexTask): Promise<IndexAnswer> {
    const { deps, known } = this.#parts;
    const work = slicesOfSearch(deps.ports.clock, deps.scheduler, () => scope.check());
    const isCurrent = known.get(task.indexId) !== undefined || (await deps.indexes.refresh());
    const groups = scope.positions.map(({ from, to }) => ({
      db: scope.db,
      first: slotGroupOf(from),
      last: slotGroupOf(to),
    }));
    const endMs = deps.ports.clock.monotonicMs() + BUILD_WAIT_MS;
    for (let isRepeated = false; ;) {
      const index = known.get(task.indexId);
      if (index?.db !== scope.db && isCurrent) return { kind: 'missing' };
      for (const some of groups) await this.#parts.store.loadBuilds(some);
      scope.check();
      // A standalone node may not have written the rows of the last command yet.
      if (!this.#missesOwnWrites) this.#writer.writeNoted();
      const progress = this.#progressOf(task.indexId, groups);
      const isLate = deps.ports.clock.monotonicMs() >= endMs;
      if (index !== undefined && (progress.builtCount === progress.groupCount || (isLate && task.kind === 'count'))) {
        const answer = await this.#attempt({ scope, task, index, groups, progress, work, isRepeated });
        if (answer !== undefined) return answer;
        isRepeated = true;
      } else if (isLate) return { kind: 'building', ...progress };
      this.#builder.wake();
      await sleep(deps.ports.clock, BUILD_POLL_MS);
    }
  }

  /** Like `answer`, for a task from a ring. It also rejects with a `CodecError`. */
  async answerEncoded(scope: TaskScope, task: Uint8Array, maxBytes: number): Promise<Uint8Array> {
    const { ports, scheduler } = this.#parts.deps;
    const answer = await this.answer(scope, decodeTask(task));
    return slicesOfSearch(ports.clock, scheduler, () => scope.check()).steps(encodeAnswer(answer, maxBytes));
  }

  #progressOf(id: number, ranges: readonly SlotGroupRange[]): BuildProgress {
    let [groupCount, builtCount] = [0, 0];
    for (const { db, first, last } of ranges) {
      groupCount += last + 1 - first;
      for (let group = first; group <= last; group += 1)
        if (this.#parts.store.buildsOf(db, group).builds.get(id) === true) builtCount += 1;
    }
    return { groupCount, builtCount: this.#builder.isInDoubt ? 0 : builtCount };
  }

  /** Resolves to `undefined` if the task must start again. */
  async #attempt(attempt: Attempt): Promise<IndexAnswer | undefined> {
    const { scope, task, index, groups, work } = attempt;
    const { deps, store } = this.#parts;
    const { refusedBatches } = deps.engine;
    const { pendingCount } = this.#writer;
    const areCompleted = !attempt.isRepeated && groups.every((some) => this.#builder.hasCompleted(index.id, some));
    this.#builder.noteQuery(index);
    let isSpoiled = false;
    // The reader sees later writes, and so would miss the rows that are freed after their build has been dropped.
    const watcher: BuildWatcher = (db, group, { builds }) => {
      if (db !== scope.db || builds.has(index.id) || task.kind === 'count') return;
      isSpoiled ||= groups.some(({ first, last }) => group >= first && group <= last);
    };
    const reader = new RowReader(deps.engine, index, scope.positions, work);
    store.watchers.add(watcher);
    try {
      const query = new IndexQuery(this.#parts, { index, reader, work, areCompleted, onExpired: scope.onExpired });
      const answer = await answerOf(query, attempt);
      // A row that has become pending meanwhile may be listed only as such.
      isSpoiled ||= areCompleted && this.#writer.pendingCount !== pendingCount;
      const isIntact = !isSpoiled && deps.engine.refusedBatches === refusedBatches;
      return isIntact && (await this.#isDurable()) ? answer : undefined;
    } catch (error) {
      if (error instanceof SearchError) return { kind: 'error', message: error.message };
      if (error instanceof JsonError) return { kind: 'error', message: `ERR ${error.message}` };
      if (reader.discardUnreadableFile(error)) return undefined;
      if (error instanceof DamageError && (await this.#builder.discardDamagedRows(scope.db, error))) return undefined;
      throw error;
    } finally {
      store.watchers.delete(watcher);
      reader.close();
    }
  }

  /** Waits for the writes that a task may have seen, and for the clock by which it has found a document expired. */
  async #isDurable(): Promise<boolean> {
    const { engine, recordStore } = this.#parts.deps;
    this.#writer.writeNoted();
    const batch = Math.max(
      this.#parts.store.lastBatch,
      recordStore.clockSaver.isDue ? recordStore.clockSaver.save() : 0,
    );
    return batch <= engine.durableBatch || engine.whenDurable(batch);
  }
}

interface Attempt {
  readonly scope: TaskScope;
  readonly task: IndexTask;
  readonly index: KnownIndex;
  readonly groups: readonly SlotGroupRange[];
  readonly progress: BuildProgress;
  readonly work: SlicedWork;
  readonly isRepeated: boolean;
}

async function answerOf(query: IndexQuery, { task, index, progress }: Attempt): Promise<IndexAnswer> {
  if (task.kind === 'count') return { kind: 'counts', ...progress, ...(await query.count()) };
  const { pipeline } = (task.command === 'search' ? parseSearch : parseAggregate)(index.schema, task.args);
  return task.kind === 'scan' ? query.scan(pipeline, task) : { kind: 'statistics', ...(await query.measure(pipeline)) };
}
