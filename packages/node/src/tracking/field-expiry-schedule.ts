/**
 * Reports a hash as changed when one of its fields expires, if the hash has been read or written and may thus be
 * cached. Unlike an expired key, an expired field can stay stored indefinitely, so there may be no write to report.
 * Only the next expiry of each hash is scheduled: a client must read the hash again after the invalidation, which
 * schedules the following one.
 */
import { latin1Bytes, latin1Text } from '@torc/base/bytes';
import type { Clock, Timer } from '@torc/base/ports/clock';
import { ByteSpan } from '@torc/collections/pages/span';
import type { ExpiryClock } from '../time/expiry-clock.ts';

/** The schedule is polled, because the clock that decides expiry can jump. */
const POLL_MS = 250;

/** Published in `docs/reference/limits.md`. */
const MAX_BYTES = 8 * 1024 * 1024;
const ENTRY_OVERHEAD_BYTES = 96;

export interface FieldExpiryListener {
  expired(db: number, key: ByteSpan): void;
  /** Called when a field expires that could not be scheduled, because the schedule was full. */
  overflowed(): void;
}

export class FieldExpirySchedule {
  readonly #clock: Clock;
  readonly #expiryClock: ExpiryClock;
  readonly #listener: FieldExpiryListener;
  /** The next expiry time of each hash. The map key is the database number as one character, followed by the key. */
  readonly #expiries = new Map<string, number>();
  #bytes = 0;
  #earliestMs = Infinity;
  /** The earliest expiry that could not be scheduled, because the schedule was full. */
  #overflowMs = Infinity;
  #timer: Timer | undefined;

  constructor(clock: Clock, expiryClock: ExpiryClock, listener: FieldExpiryListener) {
    this.#clock = clock;
    this.#expiryClock = expiryClock;
    this.#listener = listener;
  }

  add(db: number, { bytes, start, end }: ByteSpan, expiresAtMs: number): void {
    const name = String.fromCharCode(db) + latin1Text(bytes, start, end);
    const knownMs = this.#expiries.get(name);
    if (knownMs === undefined && this.#bytes >= MAX_BYTES) this.#overflowMs = Math.min(this.#overflowMs, expiresAtMs);
    else if (knownMs === undefined || expiresAtMs < knownMs) {
      if (knownMs === undefined) this.#bytes += name.length + ENTRY_OVERHEAD_BYTES;
      this.#expiries.set(name, expiresAtMs);
      this.#earliestMs = Math.min(this.#earliestMs, expiresAtMs);
    }
    this.#timer ??= this.#clock.setTimer(POLL_MS, this.#poll);
  }

  clear(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#expiries.clear();
    this.#bytes = 0;
    this.#earliestMs = Infinity;
    this.#overflowMs = Infinity;
  }

  readonly #poll = (): void => {
    const nowMs = this.#expiryClock.wallMs();
    if (this.#overflowMs <= nowMs) {
      this.clear();
      return this.#listener.overflowed();
    }
    if (this.#earliestMs <= nowMs) this.#reportExpired(nowMs);
    const isEmpty = this.#expiries.size === 0 && this.#overflowMs === Infinity;
    this.#timer = isEmpty ? undefined : this.#clock.setTimer(POLL_MS, this.#poll);
  };

  #reportExpired(nowMs: number): void {
    this.#earliestMs = Infinity;
    for (const [name, expiresAtMs] of this.#expiries) {
      if (expiresAtMs > nowMs) {
        this.#earliestMs = Math.min(this.#earliestMs, expiresAtMs);
        continue;
      }
      this.#expiries.delete(name);
      this.#bytes -= name.length + ENTRY_OVERHEAD_BYTES;
      this.#listener.expired(name.charCodeAt(0), ByteSpan.of(latin1Bytes(name.slice(1))));
    }
  }
}
