/** Divides the buffered writes and the keyspace events of a command across slots among its slots. */
import { ringPositionOf } from '@torc/base/position';
import type { SlotChanges, SlotId } from '@torc/cluster/transactions/messages';
import { subjectOfKeyspaceEvent } from '@torc/node/pubsub/keyspace-events';
import type { Message } from '@torc/node/pubsub/message';
import { ExpiredHashFields } from '@torc/node/store/expired-hash-fields';
import type { KeyLock } from '@torc/node/store/key-lock';
import { keyNameOf } from '@torc/node/store/slot-locks';
import type { AcquiredRecords } from './acquired-records.ts';
import { changesData } from './slot-changes.ts';

type Growing<T> = { readonly [K in keyof T]: T[K] extends readonly (infer Item)[] ? Item[] : T[K] };

export class CommandEffects {
  readonly events: readonly Message[];
  readonly #wallMs: number;
  readonly #slots = new Map<SlotId, Growing<SlotChanges>>();

  /** Copies the effects of the run that has used `lock`. */
  constructor(records: Pick<AcquiredRecords, 'slotAt'>, lock: KeyLock, events: readonly Message[]) {
    this.events = events;
    this.#wallMs = lock.wallMs;
    const at = (db: number, position: number): Growing<SlotChanges> => this.#in(records.slotAt(db, position));
    const changed = new Set<string>();
    for (const [key, write] of lock.writes.finalWrites()) {
      const { bytes, valueStart, valueEnd, expiresAtMs, tombstone, type } = write;
      const name = keyNameOf(key);
      const value = tombstone ? undefined : { type, expiresAtMs, bytes: bytes.slice(valueStart, valueEnd) };
      at(key.bucket, key.position).writes.push({ key: name, value });
      if (write.isAbsence) at(key.bucket, key.position).expired.push(name);
      if (lock.expired.length > 0) changed.add(`${key.bucket}:${name}`);
    }
    for (const key of lock.expired) {
      const name = keyNameOf(key);
      if (key instanceof ExpiredHashFields || changed.has(`${key.bucket}:${name}`)) continue;
      at(key.bucket, key.position).expired.push(name);
      changed.add(`${key.bucket}:${name}`);
    }
    for (const { db, id, number, draft, storedBytes } of lock.writes.finalPages()) {
      const content = draft?.content().view().slice();
      if (storedBytes >= 0) at(db, id.position).pages.push({ collection: id, number, content, storedBytes });
      else if (content !== undefined) at(db, id.position).pages.push({ collection: id, number, content });
    }
    for (const event of events) {
      const { db, key } = subjectOfKeyspaceEvent(event);
      at(db, ringPositionOf(key, 0, key.length)).events.push(event);
    }
  }

  get writtenSlots(): SlotId[] {
    return [...this.#slots.keys()].filter((slot) => changesData(this.changesIn(slot)));
  }

  changesIn(slot: SlotId): SlotChanges {
    return this.#in(slot);
  }

  #in(slot: SlotId): Growing<SlotChanges> {
    return this.#slots.getOrInsertComputed(slot, () => ({
      wallMs: this.#wallMs,
      writes: [],
      expired: [],
      pages: [],
      events: [],
    }));
  }
}
