/**
 * One file, as two images: the one visible to the running process (`bytes`, `sizeBytes`), and the one that survives any
 * crash (`durable`, `durableSize`).
 *
 * 1. A sector in neither `unsynced` nor `forgotten` is the same in both images.
 * 2. Bytes at and past `sizeBytes` are zeros in the visible image, so an extended file reads as zeros. The durable
 *    image may hold anything there; it is truncated when a new file is created from it.
 * 3. `sizes` lists the sizes that the file has had since its last sync, ending with the current one. A crash may leave
 *    any of them.
 * 4. A sync makes durable all data written before it began. Data written while it runs may or may not become durable.
 *
 * `forgotten` sectors come from a failed sync. They are visible but marked clean, so no later sync writes them
 * (PostgreSQL's "fsyncgate"). Every crash loses them, however many syncs have succeeded since.
 */
import { CopyOnWritePages } from './pages.ts';
import { SectorSet } from './sector-set.ts';

/**
 * The most recent write to the file. It is recorded so that a simulated crash can keep only a prefix of the write and
 * undo the rest.
 */
export interface LastWriteUndoRecord {
  readonly order: number;
  readonly position: number;
  readonly length: number;
  /** The bytes that the write overwrote. If the write extended the file, they stop at the file's old end. */
  readonly before: Uint8Array;
  readonly sizeBefore: number;
}

/** A sync in progress, with the state that it has to make durable. */
export interface PendingSync {
  readonly frozen: readonly FrozenPage[];
  readonly sizeBytes: number;
  readonly sizesSeen: number;
  readonly lastWrite: LastWriteUndoRecord | undefined;
  /** The sectors written since the sync began. */
  readonly since: SectorSet;
  done: boolean;
}

interface FrozenPage {
  readonly index: number;
  readonly mask: number;
  readonly bytes: Uint8Array | undefined;
}

const MAX_SIZES = 64;

export class Inode {
  readonly bytes: CopyOnWritePages;
  readonly durable: CopyOnWritePages;
  readonly unsynced: SectorSet = new SectorSet();
  readonly forgotten: SectorSet = new SectorSet();
  sizeBytes: number;
  durableSize: number;
  sizes: number[] = [];
  lastWrite: LastWriteUndoRecord | undefined;
  /**
   * Number of hard links to the file, including unsynced ones. At zero, the file no longer counts against the disk's
   * capacity.
   */
  links = 1;
  #tickets: PendingSync[] = [];

  /** Creates a file whose contents are all durable; by default an empty one. */
  constructor(durable: CopyOnWritePages = new CopyOnWritePages(), sizeBytes: number = 0) {
    this.durable = durable;
    this.bytes = durable.clone();
    this.bytes.cut(sizeBytes);
    this.sizeBytes = sizeBytes;
    this.durableSize = sizeBytes;
  }

  get linked(): boolean {
    return this.links > 0;
  }

  read(into: Uint8Array, start: number, length: number, position: number): number {
    const reach = Math.max(0, Math.min(length, this.sizeBytes - position));
    this.bytes.read(into, start, reach, position);
    return reach;
  }

  write(from: Uint8Array, start: number, length: number, position: number, order: number): void {
    const before = new Uint8Array(Math.max(0, Math.min(length, this.sizeBytes - position)));
    this.bytes.read(before, 0, before.length, position);
    this.lastWrite = { order, position, length, before, sizeBefore: this.sizeBytes };
    this.bytes.write(from, start, length, position);
    this.#touch(position, length);
    if (position + length > this.sizeBytes) this.#resize(position + length);
  }

  truncate(sizeBytes: number): void {
    if (sizeBytes < this.sizeBytes) {
      this.bytes.cut(sizeBytes);
      this.#touch(sizeBytes, this.sizeBytes - sizeBytes);
    }
    this.lastWrite = undefined;
    if (sizeBytes !== this.sizeBytes) this.#resize(sizeBytes);
  }

  /**
   * Makes all written data durable, except the sectors that an earlier failed sync marked as clean without writing
   * them.
   */
  sync(): void {
    for (const [page, mask] of this.unsynced.entries()) this.#persist(page, mask);
    this.unsynced.clear();
    this.durableSize = this.sizeBytes;
    this.sizes = [];
    this.lastWrite = undefined;
    for (const ticket of this.#tickets) ticket.done = true;
    this.#tickets = [];
  }

  /** Starts an asynchronous sync, which covers only the data written so far. */
  beginSync(): PendingSync {
    const frozen: FrozenPage[] = [];
    for (const [index, mask] of this.unsynced.entries()) frozen.push({ index, mask, bytes: this.bytes.share(index) });
    const { sizeBytes, lastWrite } = this;
    const sizesSeen = this.sizes.length;
    const ticket = { frozen, sizeBytes, sizesSeen, lastWrite, since: new SectorSet(), done: false };
    this.#tickets.push(ticket);
    return ticket;
  }

  /** Completes a sync and all syncs that began before it. Only the data that it covers becomes durable. */
  endSync(ticket: PendingSync): void {
    if (ticket.done) return;
    for (const { index, mask, bytes } of ticket.frozen) {
      this.durable.copySectors(index, mask, bytes);
      this.unsynced.remove(index, mask & ~ticket.since.mask(index));
    }
    this.durableSize = ticket.sizeBytes;
    this.sizes = this.sizes.slice(ticket.sizesSeen);
    if (this.lastWrite === ticket.lastWrite) this.lastWrite = undefined;
    const place = this.#tickets.indexOf(ticket);
    for (const older of this.#tickets.splice(0, place + 1)) older.done = true;
    for (const younger of this.#tickets) rebase(younger, ticket.sizesSeen);
  }

  /**
   * Whether an asynchronous sync is in progress. That sync persists the sectors as they were when it began, which may
   * differ from their current contents.
   */
  isSyncing(): boolean {
    return this.#tickets.length > 0;
  }

  /**
   * Makes these sectors durable without a sync. Must not be called while `isSyncing`, unless the disk is about to
   * crash.
   */
  writeBack(page: number, mask: number): void {
    this.#persist(page, mask & this.unsynced.mask(page));
    this.unsynced.remove(page, mask);
  }

  /** Simulates a failed sync that marks the unsynced sectors as clean without writing them to disk. */
  forgetUnsynced(): void {
    for (const [page, mask] of this.unsynced.entries()) this.forgotten.add(page, mask);
    this.unsynced.clear();
    this.lastWrite = undefined;
    for (const ticket of this.#tickets) ticket.done = true;
    this.#tickets = [];
  }

  /**
   * Evicts from the page cache the sectors that a failed sync left unwritten, so that the process sees the old bytes
   * again.
   */
  dropForgotten(): void {
    for (const [page, mask] of this.forgotten.entries()) this.bytes.copySectors(page, mask, this.durable.page(page));
    this.forgotten.clear();
    const { sizeBytes } = this;
    this.bytes.cut(sizeBytes);
  }

  #persist(page: number, mask: number): void {
    if (mask === 0) return;
    // `mask` selects the sectors of this page to make durable. If the page's other sectors are durable already, the
    // visible and the durable copy of the page will be identical. They can then share one buffer, and no sectors need
    // copying.
    const agrees = this.forgotten.mask(page) === 0 && (this.unsynced.mask(page) & ~mask) === 0;
    if (agrees) this.durable.adopt(page, this.bytes.share(page));
    else this.durable.copySectors(page, mask, this.bytes.page(page));
  }

  #touch(position: number, length: number): void {
    this.unsynced.addRange(position, length);
    this.forgotten.removeRange(position, length);
    for (const ticket of this.#tickets) ticket.since.addRange(position, length);
  }

  #resize(sizeBytes: number): void {
    this.sizeBytes = sizeBytes;
    this.sizes.push(sizeBytes);
    // Bound the list by dropping the oldest sizes, but not during a sync, because pending syncs hold indexes into the
    // list.
    if (this.sizes.length > MAX_SIZES && this.#tickets.length === 0) this.sizes.splice(0, MAX_SIZES / 2);
  }
}

function rebase(ticket: PendingSync, dropped: number): void {
  (ticket as { sizesSeen: number }).sizesSeen -= dropped;
}
