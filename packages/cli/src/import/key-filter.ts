/**
 * Passes the events of a source on to a sink. It maps databases, drops expired keys and fields, and reports keys that
 * the target cannot hold. An import, its dry run and its verification share it, so they agree on what is imported.
 */
import { createHash } from 'node:crypto';
import type { CollectionItemsEvent, DocumentEvent, RdbEvent, RdbKey, SkippedKey } from '@torc/rdb/events';
import { LoadSize, type MeasuredCollection, storedBytesOf } from '../budget/load-size.ts';
import { sizeText } from '../table.ts';
import { DATABASE_COUNT, type DatabaseMap } from './database-map.ts';
import { withCanonicalText } from './documents.ts';
import { FullBudgetError } from './import-error.ts';
import {
  type BackpressurePromise,
  DISCARDING_SINK,
  type KeySink,
  type KeyToImport,
  MAX_KEY_BYTES,
} from './key-sink.ts';
import type { RepeatedKeys } from './repeated-keys.ts';
import { ImportTally } from './tally.ts';

const SCORE_BYTES = 8;

export class KeyFilter {
  /** The keys that the source has delivered, including those that are not imported. */
  readCount = 0;
  /** Whether the sink has received any key. */
  hasPassedKeys = false;
  /** The size of the accepted keys in the target, including those that it has evicted or rejected. */
  readonly size: LoadSize = new LoadSize();
  #sink: KeySink;
  #tally: ImportTally;
  readonly #databases: DatabaseMap;
  readonly #maxValueBytes: number;
  readonly #repeats: RepeatedKeys | undefined;
  readonly #openDatabases = new Set<number>();
  /**
   * Maps a library's first line, which has its name, to the hash of its code. This skips duplicates, because every
   * master of a cluster normally has the same libraries.
   */
  readonly #libraryHashes = new Map<string, string>();
  /** The collection that the sink is receiving. */
  #open: KeyToImport | undefined;
  /** Whether the rest of the current collection is ignored. */
  #isSkipping = false;
  #hasContent = false;
  /** The current collection, for `size`. Unlike `#open`, it stays set if the target fails to store the collection. */
  #measured: MeasuredCollection | undefined;
  /** Once this is set, keys are only measured, and every run fails. */
  #rejection: FullBudgetError | undefined;

  constructor(
    sink: KeySink,
    tally: ImportTally,
    databases: DatabaseMap,
    maxValueBytes: number,
    repeats?: RepeatedKeys,
  ) {
    this.#repeats = repeats;
    this.#sink = sink;
    this.#tally = tally;
    this.#databases = databases;
    this.#maxValueBytes = maxValueBytes;
  }

  /** Opens a database of the source before its first key, so that a refusal comes before anything is written. */
  async expect(sourceDb: number): Promise<void> {
    await this.#ensureOpen(this.#databases.targetOf(sourceDb));
  }

  /**
   * Processes all events, and waits for the sink. If the source fails, no partial key is left behind. After a
   * `FullBudgetError`, it first reads the rest of the source, so that `size` tells what budget is needed.
   */
  async run(source: AsyncIterable<Iterable<RdbEvent>>): Promise<void> {
    let isInSink = false;
    try {
      for await (const events of source) {
        for (const event of events) {
          const wait = this.#accept(event);
          if (wait === undefined) continue;
          isInSink = true;
          await wait.catch((error: unknown) => {
            if (!(error instanceof FullBudgetError)) throw error;
            this.#rejection = error;
            this.#tally.note("the target's budget is full: reading the rest of the source only to measure it");
            [this.#sink, this.#tally] = [DISCARDING_SINK, new ImportTally(() => {})];
          });
          isInSink = false;
        }
      }
    } finally {
      // Always reset the state, because `--follow` runs the filter again after a lost connection.
      const open = this.#takeOpen();
      if (!isInSink) {
        if (open !== undefined) await this.#sink.abort(open);
        await this.#sink.drain();
      }
    }
    if (this.#rejection !== undefined) throw this.#rejection;
  }

  #accept(event: RdbEvent): BackpressurePromise {
    switch (event.kind) {
      case 'header':
      case 'aux':
        return undefined;
      case 'library':
        return this.#library(event.code);
      case 'string':
      case 'begin':
        this.readCount += 1;
        return this.#key(event);
      case 'end':
        return this.#end();
      case 'skipped':
        return this.#skipped(event);
      case 'omitted':
        this.#report(event.key, `left out ${event.detail}`);
        return undefined;
      case 'document':
        return this.#open === undefined ? undefined : this.#document(this.#open, event);
      default:
        if (this.#measured !== undefined) this.#measured.itemBytes += storedBytesOf(event);
        return this.#open === undefined ? undefined : this.#content(this.#open, event);
    }
  }

  #document(key: KeyToImport, event: DocumentEvent): BackpressurePromise {
    const document = withCanonicalText(event);
    if (typeof document === 'string') {
      this.#measured = undefined;
      this.#tally.fail(key, `skipped: it has ${document}`);
    } else if (this.#measured !== undefined) this.#measured.itemBytes = storedBytesOf(document);
    return this.#content(key, typeof document === 'string' ? event : document);
  }

  #library(code: Uint8Array): BackpressurePromise {
    const title = Buffer.from(code.subarray(0, code.indexOf(0x0a))).toString('latin1');
    const hash = createHash('sha256').update(code).digest('hex');
    if (this.#libraryHashes.get(title) === hash) return undefined;
    this.#libraryHashes.set(title, hash);
    this.#tally.libraries += 1;
    return this.#sink.library(code);
  }

  #key(event: RdbEvent & { readonly kind: 'string' | 'begin' }): BackpressurePromise {
    const db = this.#databases.targetOf(event.key.db);
    const opening = this.#ensureOpen(db);
    if (opening !== undefined) return opening.then(() => this.#key(event));
    this.#isSkipping = event.kind === 'begin';
    if (db === undefined) return undefined;
    const { db: sourceDb, name, expiresAtMs } = event.key;
    const type = event.kind === 'begin' ? event.type : 'string';
    const position = this.readCount;
    const key: KeyToImport = {
      position,
      db,
      sourceDb,
      name,
      type,
      expiresAtMs,
      sizeBytes: name.length,
      state: 'reading',
    };
    const problem = problemOf(key);
    if (expiresAtMs !== undefined && expiresAtMs <= Date.now()) {
      this.#tally.expired += 1;
      this.#repeats?.record(key, 'absent');
      return undefined;
    }
    if (this.#repeats?.isSuperseded(key) === true) return undefined;
    if (problem !== undefined) {
      this.#tally.fail(key, `skipped: ${problem}`);
      return undefined;
    }
    this.hasPassedKeys = true;
    if (event.kind === 'begin') {
      this.#open = key;
      this.#measured = { db, name, type: event.type, itemBytes: 0 };
      this.#isSkipping = false;
      this.#hasContent = type === 'stream';
      return this.#sink.begin(key);
    }
    if (!this.#fits(key, event.value)) return undefined;
    this.#tally.count(key);
    this.#repeats?.record(key, 'present');
    this.size.addRecord(db, key.sizeBytes);
    return this.#sink.string(key, event.value);
  }

  #ensureOpen(db: number | undefined): BackpressurePromise {
    if (db === undefined || db >= DATABASE_COUNT || this.#openDatabases.has(db)) return undefined;
    this.#openDatabases.add(db);
    return this.#sink.openDatabase(db);
  }

  #content(key: KeyToImport, whole: CollectionItemsEvent): BackpressurePromise {
    const event = withoutExpiredFields(whole);
    if (event === undefined) return undefined;
    if (key.state === 'failed' || !this.#contentFits(key, event)) {
      this.#open = undefined;
      this.#isSkipping = true;
      return this.#sink.abort(key);
    }
    this.#hasContent = true;
    return this.#sink.content(key, event);
  }

  #contentFits(key: KeyToImport, event: CollectionItemsEvent): boolean {
    const fits = (bytes: Uint8Array): boolean => this.#fits(key, bytes);
    switch (event.kind) {
      case 'elements':
        return event.elements.every(fits);
      case 'document':
        return fits(event.bytes);
      case 'fields':
        return event.fields.every(({ field, value }) => fits(field) && fits(value));
      case 'scores':
        key.sizeBytes += SCORE_BYTES * event.members.length;
        return event.members.every(({ member }) => fits(member));
      case 'entries':
        return event.entries.every(({ strings }) => strings.every(fits));
      default:
        return true;
    }
  }

  /** Adds a value to the size of its key, or reports the key. */
  #fits(key: KeyToImport, { length }: Uint8Array): boolean {
    key.sizeBytes += length;
    if (length <= this.#maxValueBytes) return true;
    this.#measured = undefined;
    const limit = `the target's --max-value-bytes is ${sizeText(this.#maxValueBytes)}`;
    this.#tally.fail(key, `skipped: it has a value of ${length.toLocaleString('en')} bytes, and ${limit}`);
    return false;
  }

  #end(): BackpressurePromise {
    if (this.#measured !== undefined) this.size.addCollection(this.#measured);
    const key = this.#takeOpen();
    if (key === undefined) return undefined;
    this.#repeats?.record(key, this.#hasContent ? 'present' : 'absent');
    if (!this.#hasContent) {
      if (key.type === 'hash') this.#tally.expired += 1;
      return this.#sink.abort(key);
    }
    this.#tally.count(key);
    return this.#sink.end(key);
  }

  #skipped({ key, detail }: SkippedKey): BackpressurePromise {
    if (this.#open !== undefined) this.#tally.fail(this.#open, `skipped: it has ${detail}`);
    else if (!this.#isSkipping) this.#report(key, `skipped: it has ${detail}`);
    const open = this.#takeOpen();
    return open === undefined ? undefined : this.#sink.abort(open);
  }

  /** Leaves the current collection, and returns it if the sink still expects its `end` or `abort`. */
  #takeOpen(): KeyToImport | undefined {
    const open = this.#open;
    this.#open = undefined;
    this.#measured = undefined;
    this.#isSkipping = false;
    return open;
  }

  #report(key: RdbKey | undefined, problem: string): void {
    if (key === undefined) this.#tally.report(undefined, problem);
    else if (this.#databases.targetOf(key.db) !== undefined) {
      this.#tally.report({ sourceDb: key.db, name: key.name }, problem);
    }
  }
}

/** Returns the reason why the target cannot have a key of this name, if there is one. */
function problemOf({ db, name }: KeyToImport): string | undefined {
  if (db >= DATABASE_COUNT) return 'Torc has databases 0 to 15; choose one with --map';
  return name.length > MAX_KEY_BYTES ? 'the key is longer than 64 KiB' : undefined;
}

/** Returns `undefined` if no field is left. */
function withoutExpiredFields(event: CollectionItemsEvent): CollectionItemsEvent | undefined {
  if (event.kind !== 'fields' || event.fields.every(({ expiresAtMs }) => expiresAtMs === undefined)) return event;
  const nowMs = Date.now();
  const fields = event.fields.filter(({ expiresAtMs }) => expiresAtMs === undefined || expiresAtMs > nowMs);
  return fields.length === 0 ? undefined : { kind: 'fields', fields };
}
