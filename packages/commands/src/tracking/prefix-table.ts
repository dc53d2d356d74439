/**
 * The prefixes of the clients in BCAST mode. As in Redis, the changed keys of each prefix are collected until the end
 * of the event-loop turn, and then sent as one message.
 */
import type { Clock } from '@torc/base/ports/clock';
import { Invalidation } from './invalidation.ts';

/** Once the collected keys have this size, they are sent without waiting for the end of the turn. */
const MAX_COLLECTED_BYTES = 256 * 1024;
const CHANGE_OVERHEAD_BYTES = 64;

export interface KeyChange {
  readonly key: string;
  readonly db: number;
  /** The id of the local connection that wrote the key, or 0. */
  readonly writer: number;
}

export interface BroadcastReceiver {
  /**
   * `all` is the shared invalidation for all keys of `changes`. A client that filters none of them sends it as it is.
   */
  receive(changes: readonly KeyChange[], all: Invalidation): void;
}

interface Prefix {
  readonly receivers: Set<BroadcastReceiver>;
  changes: KeyChange[];
}

export class PrefixTable {
  readonly #clock: Clock;
  readonly #prefixes = new Map<string, Prefix>();
  /** The number of prefixes of each length. A key needs one lookup for each length, however many prefixes there are. */
  readonly #lengths = new Map<number, number>();
  #changed: Prefix[] = [];
  #collectedBytes = 0;
  #isSendDue = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get size(): number {
    return this.#prefixes.size;
  }

  add(name: string, receiver: BroadcastReceiver): void {
    const prefix = this.#prefixes.get(name);
    if (prefix !== undefined) return void prefix.receivers.add(receiver);
    this.#prefixes.set(name, { receivers: new Set([receiver]), changes: [] });
    this.#countLength(name.length, 1);
  }

  remove(name: string, receiver: BroadcastReceiver): void {
    const prefix = this.#prefixes.get(name);
    if (prefix?.receivers.delete(receiver) !== true || prefix.receivers.size > 0) return;
    this.#prefixes.delete(name);
    this.#countLength(name.length, -1);
  }

  collect(change: KeyChange): void {
    const { key } = change;
    for (const length of this.#lengths.keys()) {
      const prefix = length <= key.length ? this.#prefixes.get(key.slice(0, length)) : undefined;
      if (prefix === undefined) continue;
      if (prefix.changes.push(change) === 1) this.#changed.push(prefix);
      this.#collectedBytes += key.length + CHANGE_OVERHEAD_BYTES;
    }
    if (this.#collectedBytes >= MAX_COLLECTED_BYTES) this.send();
    if (this.#isSendDue || this.#changed.length === 0) return;
    this.#isSendDue = true;
    this.#clock.onTurnEnd(() => {
      this.#isSendDue = false;
      this.send();
    });
  }

  /** Passes the collected keys to their receivers. */
  send(): void {
    const changed = this.#changed;
    if (changed.length === 0) return;
    this.#changed = [];
    this.#collectedBytes = 0;
    for (const prefix of changed) {
      const { changes, receivers } = prefix;
      prefix.changes = [];
      const all = invalidationOf(changes);
      for (const receiver of receivers) receiver.receive(changes, all);
    }
  }

  #countLength(length: number, change: 1 | -1): void {
    const count = (this.#lengths.get(length) ?? 0) + change;
    if (count === 0) this.#lengths.delete(length);
    else this.#lengths.set(length, count);
  }
}

/** Lists each changed key once, in sorted order, as Redis does. */
export function invalidationOf(changes: readonly KeyChange[]): Invalidation {
  return new Invalidation([...new Set(changes.map(({ key }) => key))].sort());
}
