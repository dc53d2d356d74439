/**
 * A fixed-size Bloom filter of the source keys that have ever had an expiry. A false positive only causes an
 * unnecessary existence check or copy.
 */
import { hash32 } from '@torc/base/hash';
import type { RdbEvent, RdbKey } from '@torc/rdb/events';
import type { RdbEventBatches } from '../source/source.ts';
import type { SourceDbAndKey } from './change-plan.ts';

/** A hash with expiring fields is added as both `key` and `fields`, because it disappears with its last field. */
export type ExpiringPart = 'key' | 'fields';

const BIT_COUNT = 2 ** 26;

export class ExpiringKeys {
  readonly #bits = new Uint8Array(BIT_COUNT / 8);
  /** The key of the collection that is currently being read. */
  #open: RdbKey | undefined;

  add(key: SourceDbAndKey, part: ExpiringPart): void {
    const bit = bitOf(key, part);
    this.#bits[bit >>> 3] = (this.#bits[bit >>> 3] as number) | (1 << (bit & 7));
  }

  mayHave(key: SourceDbAndKey, part: ExpiringPart): boolean {
    const bit = bitOf(key, part);
    return ((this.#bits[bit >>> 3] as number) & (1 << (bit & 7))) !== 0;
  }

  /** Passes the events through unchanged, and records the keys that have an expiry. */
  async *watch(source: RdbEventBatches): RdbEventBatches {
    for await (const events of source) yield this.#watched(events);
  }

  *#watched(events: Iterable<RdbEvent>): Generator<RdbEvent> {
    for (const event of events) {
      if (event.kind === 'string' || event.kind === 'begin') {
        this.#open = event.key;
        if (event.key.expiresAtMs !== undefined) this.add(event.key, 'key');
      } else if (event.kind === 'fields' && event.fields.some(({ expiresAtMs }) => expiresAtMs !== undefined)) {
        for (const part of ['key', 'fields'] as const) this.add(this.#open as RdbKey, part);
      }
      yield event;
    }
  }
}

function bitOf({ db, name }: SourceDbAndKey, part: ExpiringPart): number {
  return hash32(name, 0, name.length, 2 * db + Number(part === 'fields')) & (BIT_COUNT - 1);
}
