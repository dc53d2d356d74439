/**
 * Freezes the active memtable, making it read-only and ready to flush, when it is full or the log has grown too much
 * since the last freeze. The log rolls over at the same time, so that no segment spans two memtables.
 */
import { DiskError, Refusal } from '@torc/base/errors';
import type { CommitLog } from '../commit-log/commit-log.ts';
import { logSegmentFileName, logSegmentNumbers } from '../commit-log/names.ts';
import type { EngineParts, EnginePorts } from '../engine-parts.ts';
import type { Memtable } from '../memtable/memtable.ts';
import type { RefCountedMemtable } from '../memtable/memtable-set.ts';
import type { EngineOptions } from '../options.ts';
import { runInBackground } from '../background-errors.ts';
import { freeDiskBytes } from './space-budget.ts';

/** Flush when there are more log segments than this, even if they are small. Every startup creates one. */
const MAX_SEGMENTS = 64;

/** The free space is checked this many times while a memtable fills. */
const SPACE_CHECKS = 8;

export interface MemtableFreezerHooks {
  /** Number of log segments when the engine opened. */
  readonly segments: number;
  /**
   * Size of the commit log that was replayed on startup. It counts as log growth: the memtable is frozen when the log
   * has grown by the `logBytes` option.
   */
  readonly recoveredBytes: number;
  mayFreeze(): boolean;
  /** Called with the new active memtable and the first log segment that can contain its writes. */
  frozen(active: Memtable, firstSegment: number): void;
}

export class MemtableFreezer {
  readonly #ports: EnginePorts;
  readonly #options: EngineOptions;
  readonly #parts: EngineParts;
  readonly #log: CommitLog;
  readonly #hooks: MemtableFreezerHooks;
  readonly #dropsLog: boolean;
  #freezing = false;
  /** The size of the active memtable when the free space was last checked. */
  #checkedBytes = 0;
  #frozenAtBytes: number;
  #segmentCount: number;

  constructor(
    ports: EnginePorts,
    options: EngineOptions,
    parts: EngineParts,
    log: CommitLog,
    hooks: MemtableFreezerHooks,
  ) {
    this.#ports = ports;
    this.#options = options;
    this.#parts = parts;
    this.#log = log;
    this.#hooks = hooks;
    this.#segmentCount = hooks.segments;
    this.#frozenAtBytes = -hooks.recoveredBytes;
    this.#dropsLog = ports.probe.planted('log-dropped-before-table-is-named');
    // A frozen memtable can be flushed once the log has rolled over. Wake the flusher at the end of the event-loop
    // turn, because a flush that is just finishing would miss an immediate wakeup.
    log.onRoll(() => ports.clock.onTurnEnd(() => void runInBackground(ports.clock, parts.flusher.wake())));
  }

  /** The size of the log since the active memtable was begun. */
  get activeLogBytes(): number {
    return this.#log.writtenBytes - this.#frozenAtBytes;
  }

  /**
   * Starts a freeze if the memtable or the log has reached its size limit. Called whenever a log batch becomes durable.
   */
  freezeIfDue(): void {
    if (this.#freezing || !this.#isDue() || !this.#hooks.mayFreeze()) return;
    // Freeze the memtable asynchronously, because the caller of this method may be the commit log itself.
    this.#freezing = true;
    void runInBackground(this.#ports.clock, this.#freezeSoon());
  }

  #isDue(): boolean {
    const { memtableBytes, logBytes } = this.#options;
    const { usedBytes } = this.#parts.memtables.active.memtable;
    if (usedBytes >= memtableBytes || this.#isOutgrowingDisk(usedBytes)) return true;
    return this.activeLogBytes >= logBytes || this.#segmentCount > MAX_SEGMENTS;
  }

  /** A memtable must still fit when the disk fills up, or its log could never be freed. */
  #isOutgrowingDisk(usedBytes: number): boolean {
    if (usedBytes < this.#checkedBytes + this.#options.memtableBytes / SPACE_CHECKS) return false;
    this.#checkedBytes = usedBytes;
    return 2 * usedBytes > Math.max(this.#parts.reserve.wantedBytes, freeDiskBytes(this.#ports.disk));
  }

  async #freezeSoon(): Promise<void> {
    await Promise.resolve();
    // Keep `#freezing` set until the memtable is frozen, to prevent a second, overlapping freeze. The freeze commits a
    // log batch, and that commit calls `freezeIfDue` again.
    if (this.#hooks.mayFreeze()) await this.freezeLater();
    this.#freezing = false;
    if (this.#hooks.mayFreeze()) await this.#parts.flusher.wake();
  }

  /**
   * Freezes the active memtable asynchronously, unless it is empty and nothing has been logged since the last freeze.
   * Resolves when the memtable is ready to be flushed, or when the freeze has failed.
   */
  async freezeLater(): Promise<void> {
    try {
      await this.#log.boundaryLater((logFloor) => {
        const hasLog = this.#segmentCount > 1 || this.#log.writtenBytes > this.#frozenAtBytes;
        if (this.#parts.memtables.active.memtable.count > 0 || hasLog) this.#freeze(logFloor);
      });
    } catch (error) {
      this.#failed(error);
    }
  }

  /**
   * Freezes the memtable synchronously, even if it is empty. Returns `undefined` if the commit log could not start a
   * new segment, which a freeze requires.
   */
  freezeNow(): RefCountedMemtable | undefined {
    try {
      return this.#freeze(this.#log.boundaryNow());
    } catch (error) {
      this.#failed(error);
      return undefined;
    }
  }

  #freeze(logFloor: number): RefCountedMemtable {
    const { memtables, state, counts, budget } = this.#parts;
    const held = memtables.freeze({ logFloor, state: new Map(state), counts: counts.all() });
    if (this.#dropsLog) this.#dropLog(logFloor);
    this.#frozenAtBytes = this.#log.writtenBytes;
    this.#segmentCount = 1;
    this.#checkedBytes = 0;
    this.#hooks.frozen(memtables.active.memtable, logFloor);
    budget.setMemtables(memtables.heldBytes);
    return held;
  }

  /**
   * Handles a failed freeze by postponing the next attempt until more has been written. No data is lost, and the log
   * reports fatal errors itself.
   */
  #failed(error: unknown): void {
    if (!(error instanceof DiskError || error instanceof Refusal)) throw error;
    this.#frozenAtBytes = this.#log.writtenBytes;
    this.#ports.probe.reached('freeze-failed');
  }

  /**
   * A deliberate bug, enabled only to test the simulator's checks. It deletes log segments before the manifest has
   * recorded the tables that hold their data.
   */
  #dropLog(floor: number): void {
    const { disk } = this.#ports;
    for (const number of logSegmentNumbers(disk.list(''))) if (number < floor) disk.remove(logSegmentFileName(number));
  }
}
