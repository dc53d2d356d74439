/**
 * The simulated disk. It implements the `Disk` interface, injects faults and crashes, and tracks which data is durable.
 *
 * 1. A crash occurs before, during or after the n-th mutating operation, even inside a synchronous call, and is thrown
 *    as a `SimulatedCrash`. From then on this disk and its files are dead: synchronous calls throw the same
 *    `SimulatedCrash`, and asynchronous calls never settle, as in a process that has died. To avoid waiting forever, a
 *    test harness wraps a promise in `alive`, which rejects with the crash.
 * 2. `restart` returns a new disk with the data that survives the given mode of data loss. It does not modify the dead
 *    disk, so many different outcomes of one crash can be tested.
 * 3. Asynchronous calls (the methods whose names end in `Later`) take effect one at a time, in any order, after a
 *    random virtual delay. An asynchronous sync covers only the data written before it began.
 * 4. The same seed and the same calls produce the same disk, bit for bit.
 *
 * Caveat: the dead process's timers still run unless its clock is killed too: `disk.onCrash(() => clock.kill())`.
 */
import { DiskError } from '@torc/base/errors';
import type { Disk, DiskFile } from '@torc/base/ports/disk';
import type { SimClock } from '../clock.ts';
import { SimulatedCrash } from '../crash.ts';
import type { SimRandom } from '../random.ts';
import { type FaultRates, DiskFaultInjector, type SyncFailureMode } from './faults.ts';
import { SimDiskFile } from './file.ts';
import type { Inode } from './inode.ts';
import { type FileDurabilityState, flipBit, inspectVolume, volumeDigest } from './inspect.ts';
import { type UnsyncedDataLossMode, volumeAfterCrash } from './loss.ts';
import { type CrashPoint, type Operation, OperationLog } from './operations.ts';
import { checkPath } from '@torc/base/ports/disk-path';
import { Volume } from './volume.ts';

export interface SimDiskDependencies {
  readonly clock: SimClock;
  readonly random: SimRandom;
}

export interface SimDiskOptions {
  /** Maximum total size of all files. */
  readonly capacityBytes?: number;
  readonly faults?: Partial<FaultRates>;
  /** The initial contents of the disk, as a snapshot of another simulated disk. */
  readonly image?: DiskImage;
  /**
   * The state of the disk when the previous process on this machine died. Unlike the `image` option, this state can
   * have unsynced data, which is still in the page cache and which a power failure can lose.
   */
  readonly inherited?: DiskImage;
}

export interface RestartOptions {
  /**
   * Seeds the random choice of which unsynced data is lost. Restarting the same crashed disk with different labels
   * gives different losses.
   */
  readonly label?: string;
  /** The clock of the restarted process. */
  readonly clock?: SimClock;
}

/** An immutable snapshot of a disk's contents. Any number of disks may start from it. */
export class DiskImage {
  readonly volume: Volume;

  constructor(volume: Volume) {
    this.volume = volume;
  }
}

/**
 * The effects of an operation on the stored files in three cases: it completes, a crash interrupts it, or its sync
 * fails.
 */
export interface DiskOperationEffectsByOutcome<T> {
  whole(): T;
  partly?(random: SimRandom): void;
  syncFails?(how: SyncFailureMode): void;
}

export class SimDisk implements Disk {
  readonly faults: DiskFaultInjector;
  readonly clock: SimClock;
  capacityBytes: number;
  readonly #random: SimRandom;
  readonly #volume: Volume;
  readonly #log: OperationLog = new OperationLog();
  readonly #listeners: ((crash: SimulatedCrash) => void)[] = [];
  #crash: SimulatedCrash | undefined;

  constructor(ports: SimDiskDependencies, options: SimDiskOptions = {}) {
    this.clock = ports.clock;
    this.#random = ports.random;
    this.faults = new DiskFaultInjector(ports.random.fork('faults'), options.faults);
    this.capacityBytes = options.capacityBytes ?? Number.POSITIVE_INFINITY;
    this.#volume =
      options.inherited?.volume ??
      (options.image === undefined
        ? new Volume()
        : volumeAfterCrash(options.image.volume, 'kept', ports.random.fork('image')));
  }

  open(path: string): DiskFile {
    this.ask('open', checkPath(path));
    return new SimDiskFile(this, this.#volume, this.#volume.file(path), path);
  }

  create(path: string): DiskFile {
    return this.change({ kind: 'create', path: checkPath(path) }, true, {
      whole: () => {
        if (this.freeBytes() <= 0 && !this.#volume.names.has(path)) throw new DiskError('full', path, 'no space left');
        return new SimDiskFile(this, this.#volume, this.#volume.create(path), path);
      },
    });
  }

  list(directory: string): string[] {
    this.ask('list', checkPath(directory));
    return this.#volume.list(directory);
  }

  rename(from: string, to: string): void {
    checkPath(to);
    this.change({ kind: 'rename', path: checkPath(from) }, true, { whole: () => this.#volume.rename(from, to) });
  }

  link(from: string, to: string): void {
    checkPath(to);
    this.change({ kind: 'link', path: checkPath(from) }, true, {
      whole: () => {
        const { names } = this.#volume;
        if (this.freeBytes() <= 0 && names.has(from) && !names.has(to))
          throw new DiskError('full', to, 'no space left');
        this.#volume.link(from, to);
      },
    });
  }

  remove(path: string): void {
    this.change({ kind: 'remove', path: checkPath(path) }, true, { whole: () => this.#volume.remove(path) });
  }

  makeDirectory(path: string): void {
    this.change({ kind: 'makeDirectory', path: checkPath(path) }, true, {
      whole: () => this.#volume.makeDirectory(path),
    });
  }

  syncDirectory(path: string): void {
    this.change({ kind: 'syncDirectory', path: checkPath(path) }, true, {
      whole: () => this.#volume.syncDirectory(path),
      partly: (random) => this.#volume.syncDirectory(path, random.below(this.#volume.pending().length + 1)),
    });
  }

  syncDirectoryLater(path: string): Promise<void> {
    checkPath(path);
    // A sync guarantees only the directory changes made before it began. In half of the calls, persist only those. In
    // the other half, also persist the changes made while it runs.
    const only = this.faults.random.chance(0.5) ? new Set(this.#volume.pending()) : undefined;
    return this.later(() =>
      this.change({ kind: 'syncDirectory', path }, false, {
        whole: () => this.#volume.syncDirectory(path, Number.POSITIVE_INFINITY, only),
        partly: (random) => this.#volume.syncDirectory(path, random.below(this.#volume.pending().length + 1), only),
      }),
    );
  }

  /** Number of mutating operations so far. The crash points of a run are numbered from 1 to this. */
  get operations(): number {
    return this.#log.count();
  }

  /** The number of file syncs so far. */
  get syncs(): number {
    return this.#log.syncs;
  }

  /** Returns descriptions of the most recent disk operations, oldest first. */
  trace(): string[] {
    return this.#log.trace();
  }

  /** The crash that ended this disk, if any. */
  get crashed(): SimulatedCrash | undefined {
    return this.#crash;
  }

  /** Schedules a crash at a future operation. `undefined` cancels it. */
  armCrash(point: CrashPoint | undefined): void {
    this.#log.arm(point);
  }

  onCrash(listener: (crash: SimulatedCrash) => void): void {
    this.#listeners.push(listener);
  }

  /** Kills the process immediately, between two operations. Does not throw. */
  crash(reason: string = 'killed'): SimulatedCrash {
    if (this.#crash === undefined) {
      this.#crash = new SimulatedCrash(reason, this.trace());
      for (const listener of this.#listeners) listener(this.#crash);
    }
    return this.#crash;
  }

  /**
   * Returns a promise that settles like `work`, or rejects with the `SimulatedCrash` if the disk crashes first. Callers
   * may ignore that rejection without causing an unhandled-rejection error.
   */
  alive<T>(work: Promise<T>): Promise<T> {
    const watched = new Promise<T>((resolve, reject) => {
      work.then(resolve, reject);
      if (this.#crash !== undefined) reject(this.#crash);
      else this.onCrash(reject);
    });
    const unheard = (): void => void watched.catch(ignore);
    if (this.#crash === undefined) this.onCrash(unheard);
    else unheard();
    return watched;
  }

  /** Simulates a power failure, and returns a new disk with the data that survives `mode`. Faults do not carry over. */
  restart(mode: UnsyncedDataLossMode, options: RestartOptions = {}): SimDisk {
    this.crash('restarted');
    const { label = '', clock = this.clock } = options;
    const { capacityBytes } = this;
    const random = this.#random.fork(`restart ${mode} ${label}`);
    return new SimDisk({ clock, random }, { capacityBytes, image: this.snapshot(mode, label) });
  }

  /**
   * Simulates a process restart on the same machine. The returned disk shows all written data, but data that was not
   * synced can still be lost in a later power failure. Call this at most once per disk, because the old and the new
   * disk object share their storage.
   */
  restartProcess(options: RestartOptions = {}): SimDisk {
    this.crash('killed');
    const { label = '', clock = this.clock } = options;
    const random = this.#random.fork(`process ${label}`);
    return new SimDisk(
      { clock, random },
      { capacityBytes: this.capacityBytes, inherited: new DiskImage(this.#volume) },
    );
  }

  /** Copies the disk: by default all visible data, otherwise the data that would survive a crash in `mode`. */
  snapshot(mode: UnsyncedDataLossMode = 'kept', label: string = ''): DiskImage {
    return new DiskImage(volumeAfterCrash(this.#volume, mode, this.#random.fork(`loss ${mode} ${label}`)));
  }

  /** Describes every visible file, sorted by name. */
  inspect(): FileDurabilityState[] {
    return inspectVolume(this.#volume);
  }

  /** Returns a hash of the names, the visible bytes and the durable bytes of all files. */
  digest(): number {
    return volumeDigest(this.#volume);
  }

  usedBytes(): number {
    return this.#volume.usedBytes;
  }

  freeBytes(): number {
    return Math.max(0, this.capacityBytes - this.#volume.usedBytes);
  }

  /** Silently and durably flips one stored bit. */
  flipBit(path: string, offset: number, bit: number): void {
    flipBit(this.#volume.file(path), offset, bit);
  }

  /** Evicts from the page cache the sectors that failed syncs left unwritten, so that reads return the old bytes. */
  evictForgotten(): void {
    for (const inode of this.#volume.inodes()) inode.dropForgotten();
  }

  /** Simulates the latency and faults of a read-only call. Also used by `SimDiskFile`. */
  ask(kind: Operation['kind'], path: string, now: boolean = true): void {
    this.#refuseIfDead();
    if (now) this.clock.block(this.faults.rates.nowMs);
    this.faults.check(kind, path);
  }

  /**
   * Runs a disk operation that changes stored data. Applies the simulated latency, any injected fault, and any crash
   * that is scheduled for this operation. Also used by `SimDiskFile`.
   */
  change<T>(operation: Operation, now: boolean, effect: DiskOperationEffectsByOutcome<T>): T {
    this.#refuseIfDead();
    const moment = this.#log.enter(operation);
    const { nowMs, syncNowMs = 0 } = this.faults.rates;
    if (now) this.clock.block(operation.kind === 'sync' ? nowMs + syncNowMs : nowMs);
    if (moment === 'before') this.#die(moment);
    if (moment === 'during') {
      const random = this.#random.fork(`during ${this.operations}`);
      if (effect.partly !== undefined) effect.partly(random);
      else if (random.chance(0.5)) this.#tolerateFailure(() => effect.whole());
      this.#die(moment);
    }
    if (moment === 'after') {
      this.#tolerateFailure(() => this.#attempt(operation, effect));
      this.#die(moment);
    }
    return this.#attempt(operation, effect);
  }

  /** Runs `effect` after a random delay. Never settles once the disk has crashed. Also used by `SimDiskFile`. */
  later<T>(effect: () => T): Promise<T> {
    return new Promise((resolve, reject) => {
      if (this.#crash !== undefined) return;
      this.clock.setTimer(this.faults.laterDelayMs(), () => {
        if (this.#crash !== undefined) return;
        try {
          resolve(effect());
        } catch (error: unknown) {
          // After a crash the promise stays pending. Other errors go to the caller.
          if (!(error instanceof SimulatedCrash)) reject(error);
        }
      });
    });
  }

  /** Returns how many bytes of a write fit on the disk. Zero or less means that the disk is full. */
  room(inode: Inode, position: number, length: number): number {
    if (!inode.linked) return length;
    const growth = Math.max(0, position + length - inode.sizeBytes);
    return length - Math.max(0, growth - Math.max(0, this.freeBytes()));
  }

  #attempt<T>(operation: Operation, effect: DiskOperationEffectsByOutcome<T>): T {
    this.faults.check(operation.kind, operation.path, (how) => effect.syncFails?.(how));
    return effect.whole();
  }

  /**
   * Runs `effect` and ignores any `DiskError`. Used for the operation during which the process crashes, since the
   * process never learns its result.
   */
  #tolerateFailure(effect: () => unknown): void {
    try {
      effect();
    } catch (error: unknown) {
      if (!(error instanceof DiskError)) throw error;
    }
  }

  #refuseIfDead(): void {
    if (this.#crash !== undefined) throw this.#crash;
  }

  #die(moment: string): never {
    throw this.crash(`${moment} operation ${this.operations}`);
  }
}

function ignore(): void {}
