/**
 * An open file on a simulated disk. It becomes unusable when its disk crashes.
 *
 * 1. The caller's buffer is read or filled only at the moment when the call takes effect. An asynchronous call, such as
 *    `writeLater`, takes effect after a delay, so changes made to the buffer during that delay are written too.
 * 2. A write is first cut down to the free disk space, and an injected short-write fault may shorten it further. If no
 *    byte fits, the write fails with `full`.
 */
import { assert } from '@torc/base/assert';
import { DiskError } from '@torc/base/errors';
import type { DiskFile } from '@torc/base/ports/disk';
import type { SimRandom } from '../random.ts';
import type { SimDisk } from './disk.ts';
import type { SyncFailureMode } from './faults.ts';
import type { Inode, PendingSync } from './inode.ts';
import { SECTORS_PER_PAGE } from './pages.ts';
import type { Volume } from './volume.ts';

export class SimDiskFile implements DiskFile {
  readonly path: string;
  readonly #disk: SimDisk;
  readonly #volume: Volume;
  readonly #inode: Inode;
  #closed = false;

  constructor(disk: SimDisk, volume: Volume, inode: Inode, path: string) {
    this.#disk = disk;
    this.#volume = volume;
    this.#inode = inode;
    this.path = path;
  }

  sizeBytes(): number {
    this.#needOpen();
    this.#disk.ask('size', this.path);
    return this.#inode.sizeBytes;
  }

  linkCount(): number {
    this.#needOpen();
    return this.#inode.links;
  }

  readNow(into: Uint8Array, start: number, length: number, position: number): number {
    this.#needRange(into, start, length, position, 0);
    this.#disk.ask('read', this.path);
    return this.#inode.read(into, start, length, position);
  }

  readLater(into: Uint8Array, start: number, length: number, position: number): Promise<number> {
    this.#needRange(into, start, length, position, 0);
    return this.#disk.later(() => {
      this.#disk.ask('read', this.path, false);
      return this.#inode.read(into, start, length, position);
    });
  }

  writeNow(from: Uint8Array, start: number, length: number, position: number): number {
    this.#needRange(from, start, length, position, 1);
    return this.#write(from, start, length, position, true);
  }

  writeLater(from: Uint8Array, start: number, length: number, position: number): Promise<number> {
    this.#needRange(from, start, length, position, 1);
    return this.#disk.later(() => this.#write(from, start, length, position, false));
  }

  syncNow(): void {
    this.#needOpen();
    this.#sync(undefined, true);
  }

  syncLater(): Promise<void> {
    this.#needOpen();
    // A sync guarantees only the data written before it began. In half of the calls, persist only that data. In the
    // other half, also persist the data written while it runs.
    const ticket = this.#disk.faults.random.chance(0.5) ? this.#inode.beginSync() : undefined;
    return this.#disk.later(() => this.#sync(ticket, false));
  }

  truncate(sizeBytes: number): void {
    this.#needOpen();
    assert(Number.isSafeInteger(sizeBytes) && sizeBytes >= 0, `${this.path}: truncate to a whole size`);
    this.#disk.change({ kind: 'truncate', path: this.path, position: sizeBytes }, true, {
      whole: () => {
        const growth = sizeBytes - this.#inode.sizeBytes;
        if (this.#inode.linked && growth > 0 && growth > this.#disk.freeBytes()) {
          throw new DiskError('full', this.path, 'no space left');
        }
        this.#resizing(() => this.#inode.truncate(sizeBytes));
      },
    });
  }

  close(): void {
    this.#closed = true;
  }

  #write(from: Uint8Array, start: number, length: number, position: number, now: boolean): number {
    const put = (bytes: number): void => {
      this.#resizing(() => this.#inode.write(from, start, bytes, position, this.#disk.operations));
    };
    return this.#disk.change({ kind: 'write', path: this.path, position, length }, now, {
      whole: () => {
        const fits = this.#disk.room(this.#inode, position, length);
        if (fits <= 0) throw new DiskError('full', this.path, 'no space left');
        const written = this.#disk.faults.writeLength(fits);
        put(written);
        this.#writeBackOne();
        return written;
      },
      partly: (random) => {
        const fits = Math.min(random.below(length), this.#disk.room(this.#inode, position, length));
        if (fits > 0) put(fits);
      },
    });
  }

  #sync(ticket: PendingSync | undefined, now: boolean): void {
    this.#disk.change({ kind: 'sync', path: this.path }, now, {
      whole: () => {
        if (ticket === undefined) this.#inode.sync();
        else this.#inode.endSync(ticket);
      },
      partly: (random) => persistSome(this.#inode, random),
      syncFails: (how) => failSync(this.#inode, how, this.#disk.faults.random),
    });
  }

  /** Runs a change that may resize the file, and updates the volume's count of used bytes. */
  #resizing(change: () => void): void {
    const before = this.#inode.sizeBytes;
    change();
    if (this.#inode.linked) this.#volume.usedBytes += this.#inode.sizeBytes - before;
  }

  #writeBackOne(): void {
    const { faults } = this.#disk;
    if (!faults.random.chance(faults.rates.writeBack) || this.#inode.isSyncing()) return;
    const entries = [...this.#inode.unsynced.entries()];
    const [page] = faults.random.pick(entries);
    this.#inode.writeBack(page, 1 << faults.random.below(SECTORS_PER_PAGE));
  }

  #needOpen(): void {
    assert(!this.#closed, `${this.path}: used after close`);
  }

  #needRange(buffer: Uint8Array, start: number, length: number, position: number, least: number): void {
    this.#needOpen();
    assert(
      start >= 0 &&
        length >= least &&
        start + length <= buffer.length &&
        Number.isSafeInteger(position) &&
        position >= 0,
      `${this.path}: not a range: ${start}+${length} of ${buffer.length} at ${position}`,
    );
  }
}

/** Simulates an interrupted sync: some sectors become durable, and possibly the file size. */
function persistSome(inode: Inode, random: SimRandom): void {
  for (const [page, mask] of inode.unsynced.copy().entries()) inode.writeBack(page, mask & random.uint32());
  if (random.chance(0.5)) inode.durableSize = inode.sizeBytes;
}

function failSync(inode: Inode, how: SyncFailureMode, random: SimRandom): void {
  if (random.chance(0.5) && !inode.isSyncing()) persistSome(inode, random);
  if (how === 'dirty') return;
  inode.forgetUnsynced();
  if (how === 'dropped') inode.dropForgotten();
}
