/**
 * Writes the rows of the keys that a standalone node or a leader changes (`docs/internals/search.md#writes`).
 *
 * 1. Rows are written before their documents' log batch, and on a ring in the same entry. They therefore commit
 *    together with their documents, or not at all.
 * 2. Writing never refuses, restarts or syncs, because the documents have already been changed. A row that cannot be
 *    derived at once is stored as a pending row. If not even those fit into the entry, their slot groups are built
 *    again.
 */
import { latin1Text } from '@torc/base/bytes';
import { DamageError, DiskError, Refusal } from '@torc/base/errors';
import { slotGroupOf } from '@torc/base/position';
import { JsonError } from '@torc/json/limits';
import type { Steps } from '@torc/json/steps';
import { SearchError } from '@torc/search/errors';
import type { Document } from '@torc/search/index/document';
import { PENDING_ROW, UNSTORABLE_ROW } from '@torc/search/index/row';
import { deriveRow } from '@torc/search/index/row-builder';
import { coversKey } from '@torc/search/index/schema';
import { MAX_ROW_BYTES } from '@torc/search/limits';
import { EngineKey, FIRST_COLLECTION_PAGE_BUCKET, rowBucketOf } from '@torc/storage/key';
import { NEEDS_DISK_ERROR } from '@torc/storage/read/needs-disk';
import { indexPrefixOf, rowKeyOf } from '@torc/storage/term-index/row-key';
import { copyToSlab } from '@torc/base/slab';
import type { IndexDeps } from './index-deps.ts';
import type { KnownIndex, KnownIndexes } from './known-indexes.ts';
import { ALL_GARBAGE, PENDING_ENTRY_BYTES, type RowStore, UNREADABLE } from './row-store.ts';
import type { StoredDocuments } from './stored-documents.ts';

/** Published in `docs/reference/limits.md`. More of a document is read only in the background. */
const MAX_INLINE_BYTES: number = 256 * 1024;

/** The rows of one event-loop turn may take this time, or this many steps, which the simulator can reproduce. */
const TURN = { ms: 20, steps: 8192 };

/**
 * A row that is derived in one step costs about as much as its command. Up to this many of an entry are therefore tried
 * even after the turn's time, because completing them later would double the work of a busy node.
 */
const SMALL = { rows: 1024, bytes: 16 * 1024 };

export interface IndexParts {
  readonly deps: IndexDeps;
  readonly known: KnownIndexes;
  readonly store: RowStore;
  readonly documents: StoredDocuments;
}

interface DueRow {
  readonly key: EngineKey;
  readonly name: string;
  readonly id: number;
  /** Undefined if this node has missed the index's creation, or if the index has been dropped. */
  readonly index: KnownIndex | undefined;
}

export class RowWriter {
  /** Called, in the middle of a write, when a pending row has been stored. */
  onPending: (key: EngineKey, id: number) => void = () => {};
  /** The number of pending rows that this node has stored since it started. */
  pendingCount = 0;
  readonly #parts: IndexParts;
  #noted: EngineKey[] = [];
  #turnMs = 0;
  #turnSteps = 0;
  #isWatchingTurn = false;
  readonly #ignoresRoom: boolean;
  readonly #ignoresFieldExpiry: boolean;

  constructor(parts: IndexParts) {
    this.#parts = parts;
    this.#ignoresRoom = parts.deps.ports.probe.planted('rows-overflow-append');
    this.#ignoresFieldExpiry = parts.deps.ports.probe.planted('row-outlives-field');
  }

  /** Whether the database may have build records. Damage can make a count wrong. */
  isUsed(db: number): boolean {
    return this.#parts.deps.engine.valueCount(rowBucketOf(db)) !== 0 || this.#parts.known.covers(db);
  }

  /** The listener for `KeyWriteSignal`. */
  readonly note = (key: EngineKey): void => {
    if (key.bucket >= FIRST_COLLECTION_PAGE_BUCKET || !this.isUsed(key.bucket)) return;
    const copy = new EngineKey();
    copy.copyFrom(key);
    copy.bytes = copyToSlab(key.bytes, key.start, key.end);
    [copy.start, copy.end] = [0, copy.bytes.length];
    this.#noted.push(copy);
    this.#parts.deps.recordStore.running.writeRows = this.writeNoted;
  };

  readonly writeNoted = (): void => {
    const keys = this.#noted;
    if (keys.length === 0) return;
    const { running } = this.#parts.deps.recordStore;
    this.#noted = [];
    running.writeRows = undefined;
    // A halted command's changes have been rolled back.
    if (running.isActive && running.isHalted) return;
    try {
      this.#writeAll(keys);
    } catch (error) {
      // The commit log has stopped, so the documents are lost too.
      if (!(error instanceof Refusal)) throw error;
    }
  };

  /** Reads a document and writes its row in one step. The row is pending if it would exceed `maxBytes`. */
  write(key: EngineKey, name: string, index: KnownIndex, maxBytes: number, triesSmall = true): number {
    const { deps, documents, store } = this.#parts;
    const rowKey = rowKeyOf(key, index.prefix);
    let stamp: number | undefined;
    let row = PENDING_ROW;
    try {
      stamp = deps.engine.withLoaded(() => documents.find(key, index.selection));
      const readBytes = !this.#isTurnOver() ? MAX_INLINE_BYTES : triesSmall ? SMALL.bytes : 0;
      if (stamp !== undefined && readBytes > 0 && !deps.ports.probe.cruel('row-stays-pending'))
        row = this.#deriveInline(index, name, documents.content(key, index.selection, readBytes));
    } catch (error) {
      if (error !== NEEDS_DISK_ERROR && !(error instanceof DamageError || error instanceof DiskError)) throw error;
      stamp ??= this.#currentStamp();
    }
    if (row.length > maxBytes && !this.#ignoresRoom) row = PENDING_ROW;
    store.put(rowKey, stamp === undefined ? undefined : row, stamp);
    if (stamp !== undefined && row === PENDING_ROW) this.#reportPending(key, index.id);
    return row.length;
  }

  /** Returns the row to store for a document. */
  *derive({ schema }: KnownIndex, name: string, document: Document): Steps<Uint8Array> {
    const seen = this.#ignoresFieldExpiry ? withoutFieldExpiries(document) : document;
    try {
      const { bytes } = yield* deriveRow(schema, name, seen, MAX_ROW_BYTES);
      return bytes === PENDING_ROW ? UNSTORABLE_ROW : bytes;
    } catch (error) {
      if (!(error instanceof SearchError || error instanceof JsonError)) throw error;
      return UNSTORABLE_ROW;
    }
  }

  #writeAll(keys: readonly EngineKey[]): void {
    const { deps, known, store } = this.#parts;
    const due: DueRow[] = [];
    let spareBytes = deps.recordStore.running.roomBytes;
    for (const key of keys) {
      const name = latin1Text(key.bytes);
      const record = store.buildsOf(key.bucket, slotGroupOf(key.position));
      if (record === UNREADABLE) store.putBuilds(key.bucket, slotGroupOf(key.position), ALL_GARBAGE);
      for (const id of record.builds.keys()) {
        const index = known.get(id);
        if (index !== undefined && !coversKey(index.schema, name)) continue;
        due.push({ key, name, id, index });
        spareBytes -= PENDING_ENTRY_BYTES + name.length;
      }
      if (spareBytes < 0 && due.length > 0 && !this.#ignoresRoom) return this.#rebuildGroupsOf(keys);
    }
    for (const [at, { key, name, id, index }] of due.entries()) {
      if (index === undefined) this.#writeUnknown(key, id);
      else spareBytes -= this.write(key, name, index, spareBytes, at < SMALL.rows);
    }
  }

  /** Any key may be a document of an unknown index. The builder soon fetches the definition, or drops the build. */
  #writeUnknown(key: EngineKey, id: number): void {
    this.#parts.store.put(rowKeyOf(key, indexPrefixOf(id)), PENDING_ROW, this.#currentStamp());
    this.#reportPending(key, id);
  }

  /** A stamp for a pending row, which only a later flush hides. */
  #currentStamp(): number {
    const { engine, recordStore } = this.#parts.deps;
    return Math.max(recordStore.lastStamp, engine.flushMarks.highestStamp + 1);
  }

  /** The records fit into the margin that `NodeLimits.changeBytes` leaves. */
  #rebuildGroupsOf(keys: readonly EngineKey[]): void {
    const { deps, store } = this.#parts;
    deps.ports.probe.reached('search: rows exceed an entry');
    for (const { bucket, position } of keys) {
      const group = slotGroupOf(position);
      const record = store.buildsOf(bucket, group);
      if (record === UNREADABLE || record.builds.size > 0) store.putBuilds(bucket, group, ALL_GARBAGE);
    }
  }

  #reportPending(key: EngineKey, id: number): void {
    this.#parts.deps.ports.probe.reached('search: pending row');
    this.pendingCount += 1;
    this.onPending(key, id);
  }

  #deriveInline(index: KnownIndex, name: string, document: Document): Uint8Array {
    const { clock } = this.#parts.deps.ports;
    if (!this.#isWatchingTurn) clock.onTurnEnd(this.#turnEnded);
    this.#isWatchingTurn = true;
    for (let steps = this.derive(index, name, document), sinceMs = clock.monotonicMs(); ;) {
      const step = steps.next();
      const nowMs = clock.monotonicMs();
      this.#turnMs += nowMs - sinceMs;
      this.#turnSteps += 1;
      sinceMs = nowMs;
      if (step.done === true) return step.value;
      if (this.#isTurnOver()) return PENDING_ROW;
    }
  }

  #isTurnOver(): boolean {
    return this.#turnMs >= TURN.ms || this.#turnSteps >= TURN.steps;
  }

  readonly #turnEnded = (): void => {
    this.#isWatchingTurn = false;
    this.#turnMs = 0;
    this.#turnSteps = 0;
  };
}

/** A planted bug. */
function withoutFieldExpiries(document: Document): Document {
  if ('json' in document) return document;
  const fields = Array.from(
    document.fields.entries(),
    ([name, { value }]) => [name, { value, expiresAtMs: 0 }] as const,
  );
  return { ...document, fields: new Map(fields) };
}
