/**
 * Stores the pages of the collections that a long command creates, before it stores their heads. The result can
 * therefore be larger than one entry of the commit log.
 */
import type { Clock } from '@torc/base/ports/clock';
import type { Probe } from '@torc/base/ports/probe';
import type { Engine } from '@torc/storage/engine';
import { sleep } from '../time/sleep.ts';
import type { KeyHold } from './key-hold.ts';

/** Pages are stored in entries of about this size. */
const ENTRY_BYTES: number = 512 * 1024;

/** The part of a `TorcNode` that stores pages. */
export interface PageBuilderHost {
  readonly engine: Engine;
  readonly probe: Probe;
  readonly agreedBatch: number;
  writeAside(partition: number | undefined, work: () => void): boolean;
}

export class PageBuilder {
  readonly #node: PageBuilderHost;
  readonly #clock: Clock;
  readonly #hold: KeyHold;
  readonly #minBytes: number;
  readonly #setsHeadEarly: boolean;
  /** The commit log batch of the pages that were stored last. */
  #storedBatch = 0;

  /** The simulator sets `isTiny`, so that faults can fall between many entries. */
  constructor(node: PageBuilderHost, clock: Clock, hold: KeyHold, isTiny: boolean) {
    this.#node = node;
    this.#clock = clock;
    this.#hold = hold;
    this.#minBytes = isTiny ? 1 : ENTRY_BYTES;
    this.#setsHeadEarly = node.probe.planted('build-sets-head-early');
  }

  isEntryFull(): boolean {
    return this.#hold.keyspace.pendingBytes >= ENTRY_BYTES && this.#hold.storableBytes >= ENTRY_BYTES;
  }

  /**
   * Stores the buffered pages, if they are enough for an entry. It first waits until the previous entry is committed,
   * so that the command outruns neither the disk nor the followers.
   */
  async storePages(): Promise<void> {
    const hold = this.#hold;
    const node = this.#node;
    if (hold.storableBytes < this.#minBytes) return;
    while (
      hold.isValid &&
      (node.agreedBatch < this.#storedBatch || (node.engine.isMemoryFull && !node.engine.isFull))
    ) {
      await sleep(this.#clock, 1);
    }
    if (!hold.isValid) return;
    node.engine.admit(false);
    const { openBytes, openBatch } = node.engine;
    if (!node.writeAside(hold.partition, () => hold.storePages(this.#setsHeadEarly))) return hold.close('outdated');
    if (node.engine.openBatch === openBatch && node.engine.openBytes > openBytes) this.#storedBatch = openBatch;
    node.probe.reached('command: stores pages before its head');
  }
}
