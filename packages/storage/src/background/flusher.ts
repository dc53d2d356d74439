/**
 * Frozen memtables become tables, oldest first: written in the worker, named by the manifest, and only then let go, their
 * log with them. A flush that fails for want of room or a worker is tried again; the log still holds everything.
 */
import { DiskError } from '@torc/base/errors';
import type { Timer } from '@torc/base/ports/clock';
import { withKeptLog } from '../care/kept-log.ts';
import type { KnownKeys } from '../filter/known-keys.ts';
import type { FlushJob, FlushResult } from '../jobs/job-codec.ts';
import type { PlacedTable } from '../manifest/edit.ts';
import type { FrozenAt, HeldMemtable } from '../memtable/memtable-set.ts';
import { freeBytes, tableBytesFor } from './room.ts';
import { isStorageFailure, settingsOf, type TablesContext } from './tables-context.ts';

const RETRY_MS = 1000;

/** Before anything was measured. */
const FIRST_BYTES_PER_SECOND = 32 * 1024 * 1024;

/** Of a memtable: less than this says nothing about speed. */
const MEASURED_SHARE = 1 / 8;

export class Flusher {
  readonly #context: TablesContext;
  #running: Promise<void> | undefined;
  #retry: Timer | undefined;
  #bytesPerSecond = FIRST_BYTES_PER_SECOND;
  #flushedBytes = 0;
  #nextRank: number;

  /** Ranks from `nextRank` on are free. */
  constructor(context: TablesContext, nextRank: number) {
    this.#context = context;
    this.#nextRank = nextRank;
  }

  get bytesPerSecond(): number {
    return this.#bytesPerSecond;
  }

  /** Bytes of the tables written so far. */
  get flushedBytes(): number {
    return this.#flushedBytes;
  }

  /** Flushes what is frozen. Settles when nothing is left, or nothing more can be done now; never rejects for the disk. */
  wake(): Promise<void> {
    this.#running ??= Promise.resolve()
      .then(() => this.#flushAll())
      .finally(() => {
        this.#running = undefined;
      });
    return this.#running;
  }

  async #flushAll(): Promise<void> {
    const { memtables, isClosed, probe } = this.#context;
    for (let held = memtables.frozen.at(-1); held !== undefined && !isClosed(); held = memtables.frozen.at(-1)) {
      // A memtable is not flushed before its log is durable: this is called again then.
      if ((held.frozenAt as FrozenAt).logFloor > this.#context.logSegment()) return;
      try {
        await this.#flush(held);
      } catch (error) {
        // A table that was just written and does not open counts as a failed flush, too: the log still holds everything.
        if (!isStorageFailure(error)) throw error;
        if (isClosed()) return;
        this.#context.failed(error);
        probe.reached('flush-failed');
        if (error instanceof DiskError && error.code === 'full') this.#context.full();
        this.#retry?.cancel();
        this.#retry = this.#context.clock.setTimer(RETRY_MS, () => this.#context.aside(this.wake()));
        return;
      }
    }
  }

  /** The rank of a new run above all others, for tables that no flush wrote. */
  takeRank(): number {
    this.#nextRank += 1;
    return this.#nextRank - 1;
  }

  /** No retry begins any more. */
  stop(): void {
    this.#retry?.cancel();
  }

  /** Settles when what runs has ended. */
  async settle(): Promise<void> {
    await this.#running;
  }

  async #flush(held: HeldMemtable): Promise<void> {
    const { clock, control, manifest, memtables, shelf, probe } = this.#context;
    const at = held.frozenAt as FrozenAt;
    const beganMs = clock.monotonicMs();
    if (probe.planted('memtable-dropped-before-its-table')) {
      memtables.flushed(held, this.#nextRank);
      memtables.letKeptGo();
    }
    const known = shelf.forNextTable();
    const { metas } = await this.#write(held, known);
    const writeMs = clock.monotonicMs() - beganMs;
    await this.#archiveLog(at.logFloor);
    const put: PlacedTable[] = metas.map((meta) => ({ rank: this.#nextRank, meta, holes: [], damaged: [] }));
    if (metas.length > 0) {
      this.#nextRank += 1;
      this.#observe(held.memtable.usedBytes, writeMs);
      for (const { fileBytes } of metas) this.#flushedBytes += fileBytes;
    }
    const { logFloor } = at;
    const firstKept = this.#context.firstKept(logFloor);
    try {
      for (const { meta: written } of put) shelf.prepare(written.number, known);
      // The counts are those of its own moment: a compaction that counts later says so in an edit behind this one.
      await manifest.append(() => ({
        put,
        logFloor,
        state: withKeptLog(at.state, firstKept, logFloor),
        counts: new Map(at.counts),
        nextTable: control.nextTable,
      }));
    } catch (error) {
      shelf.discard(metas, error);
      throw error;
    }
    shelf.install(manifest.contents.tables.values());
    if (!probe.planted('memtable-dropped-before-its-table')) memtables.flushed(held, this.#nextRank - 1);
    if (probe.cruel('flushed-memtable-not-kept')) memtables.letKeptGo();
    probe.reached('memtable-flushed');
    this.#context.logFreed(firstKept);
    this.#context.changed();
  }

  /** A failure does not fail the flush: the segments stay until the next one. */
  async #archiveLog(floor: number): Promise<void> {
    try {
      await this.#context.archiveLog(floor);
    } catch (error) {
      if (!isStorageFailure(error)) throw error;
    }
  }

  #write({ memtable }: HeldMemtable, known: KnownKeys): Promise<FlushResult> {
    if (memtable.count === 0) return Promise.resolve({ metas: [] });
    const { control, disk, options, shelf } = this.#context;
    const { chunks } = memtable.arena;
    const targetBytes = tableBytesFor(freeBytes(disk), shelf.liveBytes, options.tableBytes);
    const isShort = targetBytes < options.tableBytes;
    const job: FlushJob = {
      // A table's file has at least that size, but the last.
      outputs: control.outputs(isShort ? 2 + 2 * Math.ceil(memtable.usedBytes / targetBytes) : 1),
      ...(isShort ? { targetBytes } : {}),
      settings: settingsOf(this.#context, false),
      entries: memtable.count,
      filled: chunks.map((_, chunk) => memtable.arena.filledBytes(chunk)),
    };
    const buffers = [known.buffer, ...chunks.map((chunk) => chunk.buffer)];
    return control.run<FlushResult>('flush', job, buffers, true);
  }

  #observe(bytes: number, tookMs: number): void {
    // A small one is mostly its syncs: taken for the speed of flushes it would slow writers to next to nothing.
    if (tookMs <= 0 || bytes < this.#context.options.memtableBytes * MEASURED_SHARE) return;
    this.#bytesPerSecond = 0.5 * this.#bytesPerSecond + 0.5 * ((bytes / tookMs) * 1000);
  }
}
