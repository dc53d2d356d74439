/**
 * The keys that tracking clients have read, and that have not changed since. Keys are byte strings. As in Redis, their
 * database is ignored, because an invalidation cannot name it.
 *
 * Removing all entries of a client at once could block the event loop. The client is therefore only marked as
 * *forgotten*, and its entries are swept in the following turns.
 */
import type { Clock } from '@torc/base/ports/clock';

/** The estimated memory of one client's entry for one key, without the key's bytes. */
const ENTRY_OVERHEAD_BYTES = 128;

/** The maximum number of entries that are swept in one event-loop turn. */
const SWEEP_ENTRIES = 4096;

/** A client and the keys that it has read. A client that reads again after it was forgotten gets a new `Reader`. */
interface Reader<Client> {
  readonly client: Client;
  readonly keys: Set<string>;
  bytes: number;
  isForgotten: boolean;
}

export class KeyTable<Client> {
  /** The estimated memory of the entries, and their number. Both exclude forgotten clients. */
  bytes = 0;
  entryCount = 0;
  readonly #clock: Clock;
  /** Most keys have one reader, which needs no set. */
  readonly #byKey = new Map<string, Reader<Client> | Set<Reader<Client>>>();
  readonly #byClient = new Map<Client, Reader<Client>>();
  #forgotten: { readonly reader: Reader<Client>; readonly keys: Iterator<string, undefined> }[] = [];
  #isSweepDue = false;

  constructor(clock: Clock) {
    this.#clock = clock;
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
      reader = { client, keys: new Set(), bytes: 0, isForgotten: false };
      this.#byClient.set(client, reader);
    } else if (reader.keys.has(key)) return;
    // Sweep two entries for each new one, so that forgotten entries cannot accumulate faster than they are removed.
    if (this.#forgotten.length > 0) this.#sweep(2);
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
      if (reader.isForgotten || !visit(reader.client)) continue;
      reader.keys.delete(key);
      this.#count(reader, key, -1);
      this.#unlink(key, reader);
    }
  }

  /** Removes all entries of a client. */
  forget(client: Client): void {
    const reader = this.#byClient.get(client);
    if (reader === undefined) return;
    if (this.#byClient.size === 1) return this.clear();
    this.#byClient.delete(client);
    reader.isForgotten = true;
    this.bytes -= reader.bytes;
    this.entryCount -= reader.keys.size;
    this.#forgotten.push({ reader, keys: reader.keys.values() });
    this.#sweepLater();
  }

  clear(): void {
    this.#byKey.clear();
    this.#byClient.clear();
    this.#forgotten = [];
    this.bytes = 0;
    this.entryCount = 0;
  }

  #count(reader: Reader<Client>, key: string, change: 1 | -1): void {
    const bytes = change * (key.length + ENTRY_OVERHEAD_BYTES);
    reader.bytes += bytes;
    this.bytes += bytes;
    this.entryCount += change;
  }

  #unlink(key: string, reader: Reader<Client>): void {
    const readers = this.#byKey.get(key);
    if (readers instanceof Set) readers.delete(reader);
    if (readers instanceof Set ? readers.size === 0 : readers === reader) this.#byKey.delete(key);
  }

  #sweepLater(): void {
    if (this.#isSweepDue || this.#forgotten.length === 0) return;
    this.#isSweepDue = true;
    this.#clock.onTurnEnd(() => {
      this.#isSweepDue = false;
      this.#sweep(SWEEP_ENTRIES);
      this.#sweepLater();
    });
  }

  #sweep(maxEntries: number): void {
    for (let left = maxEntries; left > 0; left -= 1) {
      const last = this.#forgotten.at(-1);
      if (last === undefined) return;
      const key = last.keys.next().value;
      if (key === undefined) this.#forgotten.pop();
      else this.#unlink(key, last.reader);
    }
  }
}
