/**
 * The keys that tracking clients have read, and that have not changed since. Keys are byte strings. As in Redis, their
 * database is ignored, because an invalidation cannot name it.
 *
 * Invalidating all keys of a client at once could block the event loop. They are therefore *released* to a backlog,
 * which is swept in the following turns. Until an entry is swept, a change of its key still finds it.
 */
import type { Clock } from '@torc/base/ports/clock';

/** The estimated memory of one client's entry for one key, without the key's bytes. */
const ENTRY_OVERHEAD_BYTES = 128;
const STRING_OVERHEAD_BYTES = 24;

/** The estimated memory of the entries that are swept in one event-loop turn. */
const SWEEP_BYTES = 256 * 1024;

/** A client and the keys that it has read. A client that reads again after a release gets a new `Reader`. */
interface Reader<Client> {
  readonly client: Client;
  readonly keys: Set<string>;
  bytes: number;
  isReleased: boolean;
}

interface Backlog<Client> {
  readonly client: Client;
  readonly keys: Iterator<string, undefined>;
  /** Absent if the keys were never in the table. */
  readonly reader?: Reader<Client>;
}

export class KeyTable<Client> {
  /** The estimated memory of the entries, and their number. Both exclude the backlog. */
  bytes = 0;
  entryCount = 0;
  /** The memory of the backlog's keys that were never in the table. */
  untrackedBytes = 0;
  readonly #clock: Clock;
  readonly #invalidate: (key: string, client: Client) => void;
  /** Most keys have one reader, which needs no set. */
  readonly #byKey = new Map<string, Reader<Client> | Set<Reader<Client>>>();
  readonly #byClient = new Map<Client, Reader<Client>>();
  #backlog: Backlog<Client>[] = [];
  #isSweepDue = false;

  constructor(clock: Clock, invalidate: (key: string, client: Client) => void) {
    this.#clock = clock;
    this.#invalidate = invalidate;
  }

  get keyCount(): number {
    return this.#byKey.size;
  }

  /** The client whose entries take the most memory. */
  get largest(): Client | undefined {
    let largest: Reader<Client> | undefined;
    for (const reader of this.#byClient.values()) if (reader.bytes > (largest?.bytes ?? 0)) largest = reader;
    return largest?.client;
  }

  add(key: string, client: Client): void {
    let reader = this.#byClient.get(client);
    if (reader === undefined) {
      reader = { client, keys: new Set(), bytes: 0, isReleased: false };
      this.#byClient.set(client, reader);
    } else if (reader.keys.has(key)) return;
    // Sweep twice as much as is added, so that the backlog cannot grow faster than it shrinks.
    if (this.#backlog.length > 0) this.#sweep(2 * entryBytes(key));
    reader.keys.add(key);
    this.#count(reader, key, 1);
    const others = this.#byKey.get(key);
    if (others instanceof Set) others.add(reader);
    else this.#byKey.set(key, others === undefined ? reader : new Set([others, reader]));
  }

  /** Calls `visit` for each client that has read the key. If it returns true, that client's entry is removed. */
  take(key: string, visit: (client: Client) => boolean): void {
    const readers = this.#byKey.get(key);
    if (readers === undefined) return;
    for (const reader of readers instanceof Set ? readers : [readers]) {
      if (!visit(reader.client)) continue;
      reader.keys.delete(key);
      if (!reader.isReleased) this.#count(reader, key, -1);
      this.#unlink(key, reader);
    }
  }

  /** Invalidates and removes all entries of a client. */
  release(client: Client): void {
    const reader = this.#byClient.get(client);
    if (reader === undefined) return;
    this.#byClient.delete(client);
    reader.isReleased = true;
    this.bytes -= reader.bytes;
    this.entryCount -= reader.keys.size;
    this.#enqueue({ client, keys: reader.keys.values(), reader });
  }

  /** Invalidates keys that the client has read without an entry. */
  releaseUntracked(client: Client, keys: readonly string[]): void {
    for (const key of keys) this.untrackedBytes += untrackedKeyBytes(key);
    this.#enqueue({ client, keys: keys.values() });
  }

  /** Removes all entries without invalidating them. */
  clear(): void {
    this.#byKey.clear();
    this.#byClient.clear();
    this.#backlog = [];
    this.untrackedBytes = 0;
    this.bytes = 0;
    this.entryCount = 0;
  }

  #count(reader: Reader<Client>, key: string, change: 1 | -1): void {
    const bytes = change * entryBytes(key);
    reader.bytes += bytes;
    this.bytes += bytes;
    this.entryCount += change;
  }

  #unlink(key: string, reader: Reader<Client>): void {
    const readers = this.#byKey.get(key);
    if (readers instanceof Set) readers.delete(reader);
    if (readers instanceof Set ? readers.size === 0 : readers === reader) this.#byKey.delete(key);
  }

  #enqueue(backlog: Backlog<Client>): void {
    this.#backlog.push(backlog);
    if (!this.#isSweepDue) this.#sweepTurn();
  }

  readonly #sweepTurn = (): void => {
    this.#isSweepDue = this.#backlog.length > 0;
    if (!this.#isSweepDue) return;
    this.#sweep(SWEEP_BYTES);
    this.#clock.onTurnEnd(this.#sweepTurn);
  };

  #sweep(maxBytes: number): void {
    for (let leftBytes = maxBytes; leftBytes > 0;) {
      const oldest = this.#backlog[0];
      if (oldest === undefined) return;
      const key = oldest.keys.next().value;
      if (key === undefined) {
        this.#backlog.shift();
        continue;
      }
      if (oldest.reader === undefined) this.untrackedBytes -= untrackedKeyBytes(key);
      else this.#unlink(key, oldest.reader);
      leftBytes -= entryBytes(key);
      this.#invalidate(key, oldest.client);
    }
  }
}

export function untrackedKeyBytes(key: string): number {
  return key.length + STRING_OVERHEAD_BYTES;
}

function entryBytes(key: string): number {
  return key.length + ENTRY_OVERHEAD_BYTES;
}
