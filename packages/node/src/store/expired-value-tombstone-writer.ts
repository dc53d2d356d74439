/**
 * Replaces expired values with tombstones. The tombstone makes the value stay deleted even if a clock later goes back.
 * It reuses the id of the write that stored the value, so it does not override any other write. Evicted values
 * are deleted here too.
 */
import { Refusal } from '@torc/base/errors';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import { decodeRecord } from '@torc/base/record/codec';
import { isLive } from '@torc/base/record/visibility';
import type { Sibling } from '@torc/base/record/record';
import {
  siblingCount,
  winningSiblingIsLive,
  winningSiblingIsTombstone,
  winningSiblingValueOffset,
  writeExpiredRecordAsTombstone,
} from '@torc/base/record/encoded-record';
import { KEY_COUNT_DECREMENT } from '@torc/storage/commit-log/entry';
import type { Engine } from '@torc/storage/engine';
import type { EngineKey } from '@torc/storage/key';
import { RecordView } from '@torc/storage/read/record-view';
import type { Broker } from '../pubsub/broker.ts';
import { messagesForKeyspaceEvent, type KeyEvent } from '../pubsub/keyspace-events.ts';
import { type KeyOrHashFieldsTtlKind, whichTtlExpiresRecord } from './expired-key-access-reporter.ts';
import type { KeyLock } from './key-lock.ts';
import type { KeyLocks } from './key-locks.ts';
import type { RecordStore } from './record-store.ts';
import { ValueVersionToWrite } from './views.ts';

const NO_VALUE = new Uint8Array(0);
const NO_LOCKS: readonly KeyLock[] = [];

export class ExpiredValueTombstoneWriter {
  /** Number of expired keys that this node has deleted since it started. */
  count = 0;
  readonly #engine: Engine;
  readonly #recordStore: RecordStore;
  readonly #broker: Broker;
  readonly #keyLocks: KeyLocks;
  readonly #probe: TestInstrumentationProbe;
  readonly #view = new RecordView();
  readonly #next = new ValueVersionToWrite();

  constructor(
    engine: Engine,
    recordStore: RecordStore,
    broker: Broker,
    keyLocks: KeyLocks,
    probe: TestInstrumentationProbe,
  ) {
    this.#probe = probe;
    this.#keyLocks = keyLocks;
    this.#engine = engine;
    this.#recordStore = recordStore;
    this.#broker = broker;
    recordStore.expiries.onReplaced = (key, cause) => this.#report(key, cause);
  }

  /**
   * Deletes the key's values that have expired at `cutoffMs`, if any. Returns false when the engine refuses the write,
   * or a lock still sees one of the values. A later lock cannot, so a retry succeeds. Throws `NEEDS_DISK_ERROR` as
   * `Engine.read` does, and nothing has changed then.
   */
  expire(key: EngineKey, cutoffMs: number): boolean {
    return this.#locksThatSee(key, cutoffMs).length === 0 && this.#expire(key, cutoffMs);
  }

  /** Like `expire`, for a key that a client has been told is gone. A long run that still sees it starts again. */
  expireEvenIfLocked(key: EngineKey, cutoffMs: number): boolean {
    for (const lock of this.#locksThatSee(key, cutoffMs)) lock.close('outdated');
    return this.#expire(key, cutoffMs);
  }

  /**
   * Deletes all values of a live key. Returns false, without deleting, if a command or a flush has locked the key.
   * The tombstone is ordered just after the value. It therefore wins against a repetition of that write, but loses
   * against a later write that is still an undelivered hint. Throws like `RecordWriter.write`.
   */
  evict(key: EngineKey): boolean {
    const [keyLocks, recordStore] = [this.#keyLocks, this.#recordStore];
    if (keyLocks.any && (keyLocks.on(key).length > 0 || keyLocks.barrierOf(key.bucket) !== undefined)) return false;
    if (recordStore.slotLocks.isLocked(key) && !this.#probe.planted('eviction-ignores-intent')) return false;
    recordStore.running.keepingRank(() => recordStore.write(key, this.#next.deletion()));
    this.notify(key, 'evicted');
    return true;
  }

  /** Returns the locks on the key for which a value is live that has expired at `cutoffMs`. */
  #locksThatSee(key: EngineKey, cutoffMs: number): readonly KeyLock[] {
    const view = this.#view;
    const keyLocks = this.#keyLocks.any ? this.#keyLocks.on(key) : NO_LOCKS;
    if (keyLocks.length === 0 || !this.#engine.read(key, view)) return NO_LOCKS;
    const expired = decodeRecord(view.bytes, view.start, view.end).siblings.filter((one) => !isLive(one, cutoffMs));
    return keyLocks.filter(({ wallMs }) => expired.some((one) => isLive(one, wallMs)));
  }

  #expire(key: EngineKey, cutoffMs: number): boolean {
    if (this.#recordStore.slotLocks.isLocked(key) && !this.#probe.planted('expiry-ignores-intent')) return false;
    const view = this.#view;
    try {
      if (!this.#engine.readForWrite(key, view)) return true;
      if (siblingCount(view.bytes, view.start) > 1) this.#keyLocks.keepOpen(() => this.#expireSiblings(key, cutoffMs));
      else if (
        !winningSiblingIsTombstone(view.bytes, view.start) &&
        !winningSiblingIsLive(view.bytes, view.start, cutoffMs)
      ) {
        this.#expireOnlyValue(key);
      }
      return true;
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      return false;
    }
  }

  /** Fast path for a record with a single value, which avoids decoding it. */
  #expireOnlyValue(key: EngineKey): void {
    const engine = this.#engine;
    const view = this.#view;
    const cause = whichTtlExpiresRecord(view.bytes, view.start);
    this.#recordStore.garbage.replaces(key.bucket, view);
    const ref = engine.writer.stage(key, view, winningSiblingValueOffset(view.bytes, view.start) - view.start, false);
    writeExpiredRecordAsTombstone(engine.memtable.bytesOf(ref), engine.memtable.recordAt(ref), view.bytes, view.start);
    engine.writer.publish(ref, key, view, KEY_COUNT_DECREMENT);
    this.#recordStore.keyWrites.signal(key, 'expiry');
    this.#report(key, cause);
  }

  #report(key: EngineKey, cause: KeyOrHashFieldsTtlKind): void {
    this.count += 1;
    if (cause === 'key') return this.notify(key, 'expired');
    this.notify(key, 'hexpired');
    this.notify(key, 'del');
  }

  #expireSiblings(key: EngineKey, cutoffMs: number): void {
    const { bytes, start, end } = this.#view;
    const { vector, siblings } = decodeRecord(bytes, start, end);
    const hasExpired = (one: Sibling): boolean => one.tombstone !== true && !isLive(one, cutoffMs);
    if (!siblings.some(hasExpired)) return;
    this.#recordStore.merger.merge(key, {
      vector,
      siblings: siblings.map((one) => (hasExpired(one) ? tombstoneOf(one) : one)),
    });
    this.count += 1;
    if (!siblings.some((one) => isLive(one, cutoffMs))) this.notify(key, 'expired');
  }

  /** Sends a keyspace event once the writes so far are committed. */
  notify({ bucket, bytes, start, end }: EngineKey, event: KeyEvent): void {
    const broker = this.#broker;
    if (broker.eventClasses === 0) return;
    for (const message of messagesForKeyspaceEvent(broker.eventClasses, event, bucket, bytes.subarray(start, end))) {
      broker.publishExpiry(this.#engine.openBatch, message);
    }
  }
}

export function tombstoneOf({ expiresAtMs: _, type: _type, ...version }: Sibling): Sibling {
  return { ...version, tombstone: true, value: NO_VALUE };
}
