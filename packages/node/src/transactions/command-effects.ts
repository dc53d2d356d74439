/** Divides the buffered writes and the keyspace events of a command across slots among its slots. */
import { ringPositionOf } from '@torc/base/position';
import { type SlotChanges, type SlotId, slotIdAt } from '@torc/cluster/transactions/messages';
import { keyOfKeyspaceEvent } from '../pubsub/keyspace-events.ts';
import type { Message } from '../pubsub/message.ts';
import { ExpiredHashFields } from '../store/expired-hash-fields.ts';
import type { KeyLock } from '../store/key-lock.ts';
import { keyNameOf } from '../store/slot-locks.ts';
import { changesData } from './slot-changes.ts';

type Growing<T> = { readonly [K in keyof T]: T[K] extends readonly (infer Item)[] ? Item[] : T[K] };

export class CommandEffects {
  readonly events: readonly Message[];
  readonly #wallMs: number;
  readonly #slots = new Map<SlotId, Growing<SlotChanges>>();

  /** Copies the effects of the run that has used `lock`. */
  constructor(db: number, lock: KeyLock, events: readonly Message[]) {
    this.events = events;
    this.#wallMs = lock.wallMs;
    const at = (position: number): Growing<SlotChanges> => this.#in(slotIdAt(db, position));
    const changed = new Set<string>();
    for (const [key, { bytes, valueStart, valueEnd, expiresAtMs, tombstone, type }] of lock.writes.finalWrites()) {
      const name = keyNameOf(key);
      const value = tombstone ? undefined : { type, expiresAtMs, bytes: bytes.slice(valueStart, valueEnd) };
      at(key.position).writes.push({ key: name, value });
      changed.add(name);
    }
    for (const key of lock.expired) {
      const name = keyNameOf(key);
      if (key instanceof ExpiredHashFields || changed.has(name)) continue;
      at(key.position).expired.push(name);
      changed.add(name);
    }
    for (const { id, number, draft, storedBytes } of lock.writes.finalPages()) {
      const content = draft?.content().view().slice();
      if (storedBytes >= 0) at(id.position).pages.push({ collection: id, number, content, storedBytes });
      else if (content !== undefined) at(id.position).pages.push({ collection: id, number, content });
    }
    for (const event of events) {
      const key = keyOfKeyspaceEvent(event);
      at(ringPositionOf(key, 0, key.length)).events.push(event);
    }
  }

  get writtenSlots(): SlotId[] {
    return [...this.#slots.keys()].filter((slot) => changesData(this.changesIn(slot)));
  }

  changesIn(slot: SlotId): SlotChanges {
    return this.#in(slot);
  }

  #in(slot: SlotId): Growing<SlotChanges> {
    const changes = this.#slots.get(slot) ?? { wallMs: this.#wallMs, writes: [], expired: [], pages: [], events: [] };
    this.#slots.set(slot, changes);
    return changes;
  }
}
