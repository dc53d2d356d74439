/**
 * The condition for which a node's readers of a change feed wait (`docs/internals/change-feed.md`): a new entry that
 * names a key with one of their prefixes. It knows no cursor, so a new one is ready at once, and the read that follows
 * covers everything before its registration.
 *
 *     body    0 u8 (no forwarded command has this version) | database varint | each prefix: length varint, bytes
 */
import { ByteReader } from '@torc/base/byte-reader';
import { ByteWriter } from '@torc/base/byte-writer';
import { compareBytes, latin1Bytes } from '@torc/base/bytes';
import { STREAM } from '@torc/base/record/value-type';
import { EngineKey, feedBucketOf } from '@torc/storage/key';

const TAG = 0;

/** Longer or more prefixes are shortened, which only causes more wake-ups. */
const MAX_PREFIX_BYTES = 128;
const MAX_PREFIXES = 4096;

/** Other keys also wake the waiter after this many entries or bytes, so that a wanted key is never far behind. */
const MAX_UNREAD = { entries: 512, bytes: 128 * 1024 };

export class FeedCondition {
  readonly db: number;
  /** The feed's bucket orders its waiters. No command writes this key. */
  readonly keys: readonly EngineKey[];
  readonly type: typeof STREAM = STREAM;
  readonly isReady: () => boolean = () => this.#isReady;
  /** Sorted. None begins with another. */
  readonly #prefixes: readonly Uint8Array[];
  #isReady = true;
  #unread = { entries: 0, bytes: 0 };

  private constructor(db: number, prefixes: readonly Uint8Array[]) {
    this.db = db;
    this.keys = [new EngineKey().pointAt(feedBucketOf(db), new Uint8Array(0), 0, 0)];
    this.#prefixes = prefixes;
  }

  /** The prefixes are in Latin-1. */
  static of(db: number, prefixes: Iterable<string>): FeedCondition {
    const sorted = [...prefixes].sort();
    for (let maxBytes = MAX_PREFIX_BYTES; ; maxBytes >>>= 1) {
      const kept: string[] = [];
      for (const prefix of sorted)
        if (kept.length === 0 || !prefix.startsWith(kept.at(-1) as string)) kept.push(prefix.slice(0, maxBytes));
      if (kept.length <= MAX_PREFIXES) return new FeedCondition(db, kept.map(latin1Bytes));
    }
  }

  /** Returns `undefined` for the body of another wait. Throws a `CodecError` if it is malformed. */
  static decode(body: Uint8Array): FeedCondition | undefined {
    if (body[0] !== TAG) return undefined;
    const reader = new ByteReader('wait for a feed', Uint8Array.from(body), 1);
    const [db, prefixes] = [reader.varint(), [] as Uint8Array[]];
    while (!reader.isDone) prefixes.push(reader.raw(reader.varint()));
    return new FeedCondition(db, prefixes);
  }

  encode(): Uint8Array {
    const writer = new ByteWriter();
    writer.u8(TAG);
    writer.varint(this.db);
    for (const prefix of this.#prefixes) {
      writer.varint(prefix.length);
      writer.raw(prefix);
    }
    return writer.written;
  }

  covers(key: Uint8Array): boolean {
    for (let low = 0, high = this.#prefixes.length; low < high;) {
      const middle = (low + high) >>> 1;
      const prefix = this.#prefixes[middle] as Uint8Array;
      const order = compareBytes(key, 0, Math.min(key.length, prefix.length), prefix, 0, prefix.length);
      if (order === 0) return true;
      if (order < 0) high = middle;
      else low = middle + 1;
    }
    return false;
  }

  /**
   * Notes a new entry. Without one, the event concerns every reader. Returns whether the condition has become ready.
   */
  note(entry?: { readonly sizeBytes: number; readonly keys: readonly Uint8Array[] }): boolean {
    if (this.#isReady) return false;
    const unread = this.#unread;
    unread.entries += 1;
    unread.bytes += entry?.sizeBytes ?? 0;
    const isFarBehind = unread.entries >= MAX_UNREAD.entries || unread.bytes >= MAX_UNREAD.bytes;
    return (this.#isReady = entry === undefined || isFarBehind || entry.keys.some((key) => this.covers(key)));
  }

  /** Call when the waiter is woken. */
  reset(): void {
    this.#isReady = false;
    this.#unread = { entries: 0, bytes: 0 };
  }
}
