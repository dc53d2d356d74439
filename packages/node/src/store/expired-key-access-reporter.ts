/**
 * Reports the expired values that commands read or overwrite, before background expiry has deleted them.
 *
 * A value that a command has found alive does not count as expired when that command writes it, even if its time has
 * passed in between. Otherwise an EXPIRE at the last moment would report the expiry of a key that lives on.
 */
import { decodeRecord } from '@torc/base/record/codec';
import { isLive } from '@torc/base/record/visibility';
import {
  siblingCount,
  winningSiblingExpiresAtMs,
  winningSiblingIsTombstone,
  winningSiblingType,
  winningSiblingValueOffset,
} from '@torc/base/record/encoded-record';
import { HASH } from '@torc/base/record/value-type';
import { wholeHashExpiresAtMs } from '@torc/collections/types/hash-lifetime';
import type { EngineKey } from '@torc/storage/key';
import type { RecordView } from '@torc/storage/read/record-view';
import type { ExpiryClock } from '../time/expiry-clock.ts';

/** A record expires with its key, or with the last field of its hash. */
export type KeyOrHashFieldsTtlKind = 'key' | 'fields';

export class ExpiredKeyAccessReporter {
  /** Called when a read has found an expired value. It must not write, and the key is valid only during the call. */
  onFound: ((key: EngineKey, expiresAtMs: number) => void) | undefined;
  /** Called when a write has replaced an expired value. */
  onReplaced: (key: EngineKey, cause: KeyOrHashFieldsTtlKind) => void = () => {};
  readonly #clock: ExpiryClock;
  /** The earliest expiry among the values that were found alive since the current write command began. */
  #earliestAliveMs = Infinity;

  constructor(clock: ExpiryClock) {
    this.#clock = clock;
  }

  beginCommand(): void {
    this.#earliestAliveMs = Infinity;
  }

  foundAlive(expiresAtMs: number): void {
    if (expiresAtMs < this.#earliestAliveMs) this.#earliestAliveMs = expiresAtMs;
  }

  /** Examines a record that is about to be overwritten. Returns `undefined` unless its value has expired. */
  causeIn({ bytes, start, end }: RecordView): KeyOrHashFieldsTtlKind | undefined {
    const expiresAtMs = winningSiblingExpiresAtMs(bytes, start);
    if (expiresAtMs === 0 || expiresAtMs >= this.#earliestAliveMs || winningSiblingIsTombstone(bytes, start))
      return undefined;
    const nowMs = this.#clock.wallMs();
    if (expiresAtMs > nowMs || (siblingCount(bytes, start) > 1 && hasLiveSibling(bytes, start, end, nowMs)))
      return undefined;
    return whichTtlExpiresRecord(bytes, start);
  }
}

/** The expiry that a client has set for the key of a record, or 0. The winning version must not be a tombstone. */
export function keyExpiryMsOfRecord(record: Uint8Array, start: number): number {
  const recordMs = winningSiblingExpiresAtMs(record, start);
  return winningSiblingType(record, start) === HASH
    ? wholeHashExpiresAtMs(record, winningSiblingValueOffset(record, start), recordMs)
    : recordMs;
}

export function whichTtlExpiresRecord(record: Uint8Array, start: number): KeyOrHashFieldsTtlKind {
  return keyExpiryMsOfRecord(record, start) === winningSiblingExpiresAtMs(record, start) ? 'key' : 'fields';
}

function hasLiveSibling(record: Uint8Array, start: number, end: number, nowMs: number): boolean {
  return decodeRecord(record, start, end).siblings.some((one) => isLive(one, nowMs));
}
