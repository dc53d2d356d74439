/** A store over a node that is alone in this process. Every answer rests on what is durable. */
import { liveSiblings, type ConflictRule } from '@torc/base/record/fate';
import type { TorcRecord } from '@torc/base/record/record';
import { bufferOf } from '@torc/client/api/bytes';
import type { Call } from '@torc/client/api/call';
import { Context } from '@torc/client/api/context';
import type { Applied, Reading, Resolution, StoreDriver, WriteHow } from '@torc/client/api/driver';
import { TorcError } from '@torc/client/api/errors';
import { idOfText, idText } from '@torc/client/api/ids';
import type { AloneNode } from '@torc/node/alone/compose-alone';
import type { ScanPlace } from '@torc/node/node';
import { NextVersion } from '@torc/node/replica/views';
import { thrown } from './failures.ts';

/** Keys of a page of a scan. */
const PAGE_KEYS = 512;

/** What one seat can satisfy. */
const POSSIBLE: readonly (string | number)[] = [
  'one',
  'quorum',
  'strict',
  'all',
  'local_one',
  'local_quorum',
  'each_quorum',
  1,
];

export interface AloneBucket {
  readonly db: number;
  readonly conflict: ConflictRule;
}

/** Whoever opened the node. */
export interface AloneOwner {
  /** Throws a `TorcError` `closed` when the node was closed, or its directory is another process's. */
  requireOpen(): void;
  close(): Promise<void>;
}

export class AloneDriver implements StoreDriver {
  readonly #alone: AloneNode;
  readonly #bucket: AloneBucket;
  readonly #owner: AloneOwner;

  constructor(alone: AloneNode, bucket: AloneBucket, owner: AloneOwner) {
    this.#alone = alone;
    this.#bucket = bucket;
    this.#owner = owner;
  }

  async read(key: Uint8Array, call: Call): Promise<Reading> {
    const record = await this.#guarded(call, () => this.#record(key, call));
    return { values: this.#live(record), context: Context.of(record?.clock ?? []) };
  }

  write(key: Uint8Array, value: Uint8Array, how: WriteHow, call: Call): Promise<Applied> {
    const { expiresInMs, expiresAtMs = 0, context, id } = how;
    if (id !== undefined) call.id = idText(id);
    return this.#guarded(call, () => {
      const goesMs = expiresInMs === undefined ? expiresAtMs : this.#alone.node.wallMs() + expiresInMs;
      return this.#begin(key, () => new NextVersion().value(value, 0, value.length, goesMs).named(id), context, call);
    });
  }

  remove(key: Uint8Array, call: Call): Promise<boolean> {
    return this.#guarded(call, async () => {
      const record = await this.#record(key, call);
      if (record === undefined || this.#live(record).length === 0) return false;
      await this.#begin(key, () => new NextVersion().deletion(), Context.of(record.clock), call);
      return true;
    });
  }

  async *pages(prefix: Uint8Array, beginCall: () => Call): AsyncGenerator<readonly Uint8Array[], void, undefined> {
    const { node } = this.#alone;
    let place: ScanPlace | undefined;
    do {
      const keys: Uint8Array[] = [];
      const call = beginCall();
      const from = place;
      place = await call.run(() =>
        this.#guarded(call, () =>
          node.scan(this.#bucket.db, from, PAGE_KEYS, (bytes, start, end) => {
            if (beginsWith(bytes, start, end, prefix)) keys.push(bytes.slice(start, end));
          }),
        ),
      );
      if (keys.length > 0) yield keys;
    } while (place !== undefined);
  }

  resolve(key: Uint8Array, id: string, call: Call): Promise<Resolution> {
    return this.#guarded(call, async () => {
      const record = await this.#record(key, call);
      const wanted = bufferOf(idOfText(id));
      return record?.siblings.some((one) => one.id !== undefined && wanted.equals(one.id)) ? 'applied' : 'not-seen';
    });
  }

  close(): Promise<void> {
    return this.#owner.close();
  }

  #record(key: Uint8Array, call: Call): Promise<TorcRecord | undefined> {
    if (key.length > this.#alone.node.limits.keyBytes) return Promise.resolve(undefined);
    requirePossible(call);
    return this.#alone.store.read(this.#bucket.db, key);
  }

  async #begin(key: Uint8Array, next: () => NextVersion, context: Context | undefined, call: Call): Promise<Applied> {
    const { store } = this.#alone;
    requirePossible(call);
    const mayBegin = (): boolean => {
      if (call.isOver) return false;
      call.mayHaveBegun = true;
      return true;
    };
    const dot = await store.write(this.#bucket.db, key, { next: next(), context: context?.clock, mayBegin });
    if (dot === undefined) {
      call.check();
      throw new TorcError('timed-out', 'it came too late to be begun: nothing was written');
    }
    return { dot: `${dot.actor}:${dot.stamp}`, homes: [] };
  }

  #live(record: TorcRecord | undefined): readonly Buffer[] {
    if (record === undefined) return [];
    const live = liveSiblings(record, this.#bucket.conflict, this.#alone.node.wallMs());
    return live.map(({ value }) => bufferOf(value));
  }

  async #guarded<T>(call: Call, work: () => Promise<T>): Promise<T> {
    this.#owner.requireOpen();
    try {
      return await work();
    } catch (error) {
      throw thrown(error, call);
    }
  }
}

function requirePossible({ level }: Call): void {
  if (level === undefined || POSSIBLE.includes(level)) return;
  throw new TorcError('level-impossible', `a node that is alone has one copy of each key, and no level ${level}`);
}

function beginsWith(bytes: Uint8Array, start: number, end: number, prefix: Uint8Array): boolean {
  if (end - start < prefix.length) return false;
  for (let i = 0; i < prefix.length; i += 1) if (bytes[start + i] !== prefix[i]) return false;
  return true;
}
