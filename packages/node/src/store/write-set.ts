/**
 * The pending writes of a transaction, or of a command on several keys: a private overlay on the node's records that
 * is applied whole or dropped.
 *
 * 1. Reads see the pending writes. Nothing else does, and the write set lives within one turn.
 * 2. Everything that can refuse a write is checked when the write is added, so `apply` writes all or, before its first
 *    write, throws.
 * 3. A blind write gets its stamp in `apply`, where its record is built in place. A record is built earlier only if a
 *    command asks for its dot or version vector; later writes of that key then build on it.
 * 4. A key that is written many times is stored once.
 */
import { copyBytes, latin1Text } from '@torc/base/bytes';
import { Refusal } from '@torc/base/errors';
import type { TorcRecord } from '@torc/base/record/record';
import type { VersionVector } from '@torc/base/record/version-vector';
import { cutBytes } from '@torc/base/slab';
import { EngineKey } from '@torc/storage/key';
import type { RecordStore } from './record-store.ts';
import { NextVersion, type ReadView } from './views.ts';

/** Flat, because one command may have half a million. Its totals are those up to and including this write. */
interface PendingWrite extends WriteTotals, Pick<NextVersion, 'expiresAtMs' | 'tombstone' | 'id' | 'storedBytes'> {
  readonly name: string;
  readonly bucket: number;
  /** The key, then the value. */
  readonly bytes: Uint8Array;
  readonly keyBytes: number;
  /** The write of the same key that this one replaces. */
  readonly previous: PendingWrite | undefined;
  record: TorcRecord | undefined;
}

export interface WriteTotals {
  /** Upper bound of the bytes that the writes add to the log. */
  readonly logBytes: number;
  /** The highest stamp in the records that they replace. */
  readonly highest: number;
}

const NO_WRITES: WriteTotals = { logBytes: 0, highest: 0 };

export class WriteSet {
  readonly mayBeStale = false;
  readonly #store: RecordStore;
  readonly #writes: PendingWrite[] = [];
  readonly #latest = new Map<string, PendingWrite>();
  readonly #lineageFloor: number;
  readonly #key = new EngineKey();
  readonly #next = new NextVersion();

  constructor(store: RecordStore) {
    this.#store = store;
    this.#lineageFloor = store.lineageFloor;
  }

  /** A nested command shares the write set of its transaction. */
  writeSet(): this {
    return this;
  }

  /** The number of writes so far, which serves as a savepoint. */
  get size(): number {
    return this.#writes.length;
  }

  get lastStamp(): number {
    const last = this.#writes.at(-1);
    if (last !== undefined) this.#recordOf(last);
    return this.#store.lastStamp;
  }

  read(key: EngineKey, into: ReadView): boolean {
    const write = this.#find(key);
    if (write === undefined) return this.#store.read(key, into);
    const { bytes, expiresAtMs, keyBytes, record, tombstone } = write;
    if (record !== undefined) return into.show(this.#store.live(key.bucket, record)[0]);
    const isLive = !tombstone && !this.#store.hasExpired(expiresAtMs);
    return into.show(isLive ? { value: bytes.subarray(keyBytes), expiresAtMs } : undefined);
  }

  stampOf(key: EngineKey): number {
    return this.record(key)?.siblings[0]?.dot.stamp ?? 0;
  }

  record(key: EngineKey): TorcRecord | undefined {
    const write = this.#find(key);
    return write === undefined ? this.#store.record(key) : this.#recordOf(write);
  }

  /** Throws a `Refusal` or `NEEDS_LOAD`; then nothing was added. */
  write(key: EngineKey, next: NextVersion, context?: VersionVector): void {
    const name = nameOf(key);
    const previous = this.#latest.get(name);
    const needsRecord = context !== undefined || previous?.record !== undefined;
    let totals = this.#store.admit(key, next, this.#writes.at(-1) ?? NO_WRITES);
    const record = needsRecord ? this.#store.draft(this.record(key), next, context) : undefined;
    if (record !== undefined) totals = this.#store.admitRecord(record, next, totals);
    const { bucket, start, end } = key;
    const { expiresAtMs, id, storedBytes, tombstone, valueEnd, valueStart } = next;
    const keyBytes = end - start;
    const bytes = cutBytes(keyBytes + valueEnd - valueStart);
    copyBytes(key.bytes, start, end, bytes, 0);
    copyBytes(next.bytes, valueStart, valueEnd, bytes, keyBytes);
    const { logBytes, highest } = totals;
    const write = {
      name,
      bucket,
      bytes,
      keyBytes,
      expiresAtMs,
      tombstone,
      id,
      storedBytes,
      previous,
      record,
      logBytes,
      highest,
    };
    this.#writes.push(write);
    this.#latest.set(name, write);
  }

  writeSeen(key: EngineKey, next: NextVersion, context: VersionVector): void {
    this.write(key, next, context);
  }

  requireSizes(keyBytes: number, valueBytes: number, storedBytes = 0): void {
    this.#store.requireSizes(keyBytes, valueBytes, storedBytes);
  }

  prepare(): void {
    this.#store.prepare();
  }

  /** Drops the writes after a savepoint. */
  truncate(size: number): void {
    for (const { name, previous } of this.#writes.splice(size).reverse()) {
      if (previous === undefined) this.#latest.delete(name);
      else this.#latest.set(name, previous);
    }
  }

  /** Stores the pending writes in the open batch of the log, which becomes durable as a whole. Throws a `Refusal`. */
  apply(): void {
    const store = this.#store;
    const last = this.#writes.at(-1);
    if (last === undefined) return;
    store.reserveStamps(last, this.#latest.size);
    // Reserving can sync the log. If a full disk refused that batch, the commands may have read writes that are gone.
    if (store.lineageFloor !== this.#lineageFloor) {
      throw new Refusal('disk-full', 'the disk is full: nothing was written');
    }
    store.withRoom(() => {
      for (const write of this.#latest.values()) {
        if (write.record === undefined) store.write(this.#keyOf(write), this.#versionOf(write));
        else store.put(this.#keyOf(write), write.record);
      }
    });
    this.#writes.length = 0;
    this.#latest.clear();
  }

  #find(key: EngineKey): PendingWrite | undefined {
    return this.#latest.size === 0 ? undefined : this.#latest.get(nameOf(key));
  }

  #recordOf(write: PendingWrite): TorcRecord {
    return (write.record ??= this.#store.draft(this.#store.record(this.#keyOf(write)), this.#versionOf(write)));
  }

  #keyOf({ bucket, bytes, keyBytes }: PendingWrite): EngineKey {
    return this.#key.aim(bucket, bytes, 0, keyBytes);
  }

  #versionOf({ bytes, expiresAtMs, id, keyBytes, storedBytes, tombstone }: PendingWrite): NextVersion {
    const next = tombstone ? this.#next.deletion() : this.#next.value(bytes, keyBytes, bytes.length, expiresAtMs);
    return next.fromStored(storedBytes).named(id);
  }
}

function nameOf({ bucket, bytes, start, end }: EngineKey): string {
  return String.fromCharCode(bucket) + latin1Text(bytes, start, end);
}
