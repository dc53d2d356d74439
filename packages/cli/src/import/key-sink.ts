/** The receiver of the keys that an import has accepted: it writes them, compares them, or ignores them. */
import type { CollectionType, CollectionItemsEvent } from '@torc/rdb/events';

export type KeyType = CollectionType | 'string';

export const MAX_KEY_BYTES: number = 64 * 1024;

export interface KeyToImport {
  /** The ordinal of this key in the source, starting at 1. */
  readonly position: number;
  /** The database in the target. */
  readonly db: number;
  readonly sourceDb: number;
  readonly name: Uint8Array;
  readonly type: KeyType;
  readonly expiresAtMs: number | undefined;
  /** The size of its name and of the content that has been read so far. */
  sizeBytes: number;
  /** Maintained by `Tally`. */
  state: 'reading' | 'counted' | 'failed';
}

/** A promise is returned only when the caller must wait, because a promise for each key would be slow. */
export type BackpressurePromise = Promise<void> | undefined;

/** Each `begin` is followed by its `content`, and then by `end` or `abort`. */
export interface KeySink {
  /** Precedes the first key of each database. */
  openDatabase(db: number): Promise<void>;
  library(code: Uint8Array): Promise<void>;
  string(key: KeyToImport, value: Uint8Array): BackpressurePromise;
  begin(key: KeyToImport): BackpressurePromise;
  content(key: KeyToImport, event: CollectionItemsEvent): BackpressurePromise;
  end(key: KeyToImport): BackpressurePromise;
  abort(key: KeyToImport): BackpressurePromise;
  /** Resolves when everything so far has been processed. More keys may follow. */
  drain(): Promise<void>;
}

/** The sink of a dry run, which only counts. */
export const DISCARDING_SINK: KeySink = {
  openDatabase: () => Promise.resolve(),
  library: () => Promise.resolve(),
  string: () => undefined,
  begin: () => undefined,
  content: () => undefined,
  end: () => undefined,
  abort: () => undefined,
  drain: () => Promise.resolve(),
};

/** Identifies a key in a `Map` or a `Set`. */
export function keyId({ db, name }: { readonly db: number; readonly name: Uint8Array }): string {
  return `${db} ${Buffer.from(name.buffer, name.byteOffset, name.length).toString('latin1')}`;
}
