/** Reads and writes of a lone node for a program that embeds it. Each settles only when its batch is durable. */
import { Refusal } from '@torc/base/errors';
import type { Clock as RecordClock } from '@torc/base/record/clock';
import type { Dot } from '@torc/base/record/dot';
import { decodeRecord } from '@torc/base/record/codec';
import type { TorcRecord } from '@torc/base/record/record';
import type { BatchWaits } from '@torc/storage/commit-log/batch-waits';
import { EngineKey } from '@torc/storage/key';
import { NeedsDisk } from '@torc/storage/read/needs-disk';
import { RecordView } from '@torc/storage/read/record-view';
import type { NodeParts } from '../node.ts';
import type { NextVersion } from '../replica/views.ts';

interface Write {
  readonly next: NextVersion;
  /** The versions that the writer had seen; a blind write without. */
  readonly context: RecordClock | undefined;
  /** Whether there is still time. Asked in the turn in which the write would be made. */
  readonly mayBegin: () => boolean;
}

export class DurableStore {
  readonly #parts: NodeParts;
  readonly #waits: BatchWaits;
  readonly #view = new RecordView();

  constructor(parts: NodeParts, waits: BatchWaits) {
    this.#parts = parts;
    this.#waits = waits;
  }

  read(bucket: number, key: Uint8Array): Promise<TorcRecord | undefined> {
    return this.#atKey(bucket, key, (at) => {
      const view = this.#view;
      if (!this.#parts.engine.read(at, view)) return undefined;
      const record = decodeRecord(view.bytes, view.start, view.end);
      // A record whose batch is taken back was never there.
      return this.#waits.wait(view.pendingBatch).then((isKept) => (isKept ? record : this.read(bucket, key)));
    });
  }

  /** `undefined`: it was too late, and nothing changed. Rejects with a `Refusal`. */
  write(bucket: number, key: Uint8Array, { next, context, mayBegin }: Write): Promise<Dot | undefined> {
    const { engine, identity, replica } = this.#parts;
    return this.#atKey(bucket, key, (at) => {
      if (!mayBegin()) return undefined;
      replica.prepare();
      if (context === undefined) replica.write(at, next);
      else replica.writeSeen(at, next, context);
      const dot = { actor: identity.actor, stamp: replica.lastStamp };
      return this.#waits.wait(engine.openBatch).then((isKept) => {
        if (!isKept) throw new Refusal('disk-full', 'the disk is full: nothing was written');
        return dot;
      });
    });
  }

  /** Runs `work` in one turn with the key in memory. It begins its wait in that turn, or would miss a refusal. */
  async #atKey<T>(bucket: number, key: Uint8Array, work: (at: EngineKey) => T | Promise<T>): Promise<T> {
    const { engine } = this.#parts;
    const at = new EngineKey().aim(bucket, key, 0, key.length);
    try {
      return await work(at);
    } catch (error) {
      if (!(error instanceof NeedsDisk)) throw error;
    }
    await engine.load([at], this.#view);
    return engine.withLoaded(() => work(at));
  }
}
