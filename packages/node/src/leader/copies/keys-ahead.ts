/**
 * The keys of changes that are put in place, one after the other. A few are aimed at beforehand and their memory is
 * fetched side by side, across the entries of a frame: most entries have one record.
 */
import type { Changes } from '@torc/cluster/leader/changes';
import type { Engine } from '@torc/storage/engine';
import { EngineKey, KEY_PREFIX_BYTES } from '@torc/storage/key';
import { FETCH_KEYS } from '@torc/storage/memtable/memtable';
import { ChangeReader } from './change-list.ts';

type Entries = readonly { readonly changes: Changes }[];

const NONE: Entries = [];

export class KeysAhead {
  readonly #engine: Engine;
  readonly #keys = Array.from({ length: FETCH_KEYS }, () => new EngineKey());
  /** The keys from `#next` up to `#count` are aimed at. */
  #next = 0;
  #count = 0;
  #entries: Entries = NONE;
  /** The entry that was last looked into. */
  #entry = 0;

  constructor(engine: Engine) {
    this.#engine = engine;
  }

  foresee(entries: Entries): void {
    this.#entries = entries;
    this.#entry = 0;
  }

  /** The key at which the reader stands; it is valid until the next call. */
  at(reader: ChangeReader): EngineKey {
    const key = this.#next < this.#count ? this.#keys[this.#next] : undefined;
    if (key?.bytes !== reader.bytes || key.start !== reader.keyStart + KEY_PREFIX_BYTES) this.#fetchFrom(reader);
    this.#next += 1;
    return this.#keys[this.#next - 1] as EngineKey;
  }

  #fetchFrom({ bytes, end, keyEnd, keyStart }: ChangeReader): void {
    const entries = this.#entries;
    while (this.#entry < entries.length && entries[this.#entry]?.changes !== bytes) this.#entry += 1;
    (this.#keys[0] as EngineKey).aimAt(bytes, keyStart, keyEnd);
    const ahead = new ChangeReader(bytes);
    ahead.end = end;
    let count = 1;
    for (let entry = this.#entry + 1; count < FETCH_KEYS; ) {
      if (ahead.next()) (this.#keys[count++] as EngineKey).aimAt(ahead.bytes, ahead.keyStart, ahead.keyEnd);
      else if (entry < entries.length) ahead.begin((entries[entry++] as Entries[0]).changes);
      else break;
    }
    this.#next = 0;
    this.#count = count;
    if (count > 1) this.#engine.fetch(this.#keys, count);
  }
}
