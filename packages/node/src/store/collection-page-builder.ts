/**
 * Stores the pages of the collections that a long command creates, before it stores their heads. The result can
 * therefore be larger than one entry of the commit log.
 */
import type { Clock } from '@torc/base/ports/clock';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import type { Engine } from '@torc/storage/engine';
import { sleep } from '../time/sleep.ts';
import type { KeyLock } from './key-lock.ts';

/** Pages are stored in entries of about this size. */
const ENTRY_BYTES: number = 512 * 1024;

/** The part of a `TorcNode` that stores pages. */
export interface CollectionPageBuilderHost {
  readonly engine: Engine;
  readonly probe: TestInstrumentationProbe;
  readonly agreedBatch: number;
  writeAside(partition: number | undefined, work: () => void): boolean;
}

export class CollectionPageBuilder {
  readonly #node: CollectionPageBuilderHost;
  readonly #clock: Clock;
  readonly #lock: KeyLock;
  readonly #minBytes: number;
  readonly #setsHeadEarly: boolean;
  /** The commit log batch of the pages that were stored last. */
  #storedBatch = 0;

  /** The simulator sets `isTiny`, so that faults can fall between many entries. */
  constructor(node: CollectionPageBuilderHost, clock: Clock, lock: KeyLock, isTiny: boolean) {
    this.#node = node;
    this.#clock = clock;
    this.#lock = lock;
    this.#minBytes = isTiny ? 1 : ENTRY_BYTES;
    this.#setsHeadEarly = node.probe.planted('build-sets-head-early');
  }

  isEntryFull(): boolean {
    return this.#lock.keyspace.pendingBytes >= ENTRY_BYTES && this.#lock.storableBytes >= ENTRY_BYTES;
  }

  /**
   * Stores the buffered pages, if they are enough for an entry. It first waits until the previous entry is committed,
   * so that the command outruns neither the disk nor the followers.
   */
  async storePages(): Promise<void> {
    const lock = this.#lock;
    const node = this.#node;
    if (lock.storableBytes < this.#minBytes) return;
    while (
      lock.isValid &&
      (node.agreedBatch < this.#storedBatch || (node.engine.isMemoryFull && !node.engine.isFull))
    ) {
      await sleep(this.#clock, 1);
    }
    if (!lock.isValid) return;
    node.engine.admit(false);
    const { openBytes, openBatch } = node.engine;
    if (!node.writeAside(lock.partition, () => lock.storePages(this.#setsHeadEarly))) return lock.close('outdated');
    if (node.engine.openBatch === openBatch && node.engine.openBytes > openBytes) this.#storedBatch = openBatch;
    node.probe.reached('command: stores pages before its head');
  }
}
