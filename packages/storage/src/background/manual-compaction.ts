/**
 * Runs a compaction that an operator has requested with `torc compact`. It flushes the data in the commit log to
 * tables, and merges all tables into the bottom level. It runs in the background, with the same rate limit as any other
 * compaction. Callers poll `status` for its progress.
 */
import type { Compactor } from './compactor.ts';
import type { FullCompactionOutcome } from './pending-full-compaction.ts';
import type { SpaceReclaimer } from './space-reclaimer.ts';
import { isStorageFailure, type BackgroundContext } from './background-context.ts';

export interface CompactionStatus {
  /** The state of the latest manual compaction, or `idle` if none has been requested since the engine opened. */
  readonly state: 'idle' | 'running' | FullCompactionOutcome;
  /** Size of the tables and the commit log when the compaction began; 0 while idle. */
  readonly bytesBefore: number;
  /** Current size of the tables and the commit log. */
  readonly bytes: number;
  /** Approximate size of the data that still has to be merged. */
  readonly remainingBytes: number;
}

export class ManualCompaction {
  readonly #context: BackgroundContext;
  readonly #compactor: Compactor;
  readonly #reclaimer: SpaceReclaimer;
  #state: CompactionStatus['state'] = 'idle';
  #bytesBefore = 0;
  #isRequested = false;

  constructor(context: BackgroundContext, compactor: Compactor, reclaimer: SpaceReclaimer) {
    this.#context = context;
    this.#compactor = compactor;
    this.#reclaimer = reclaimer;
  }

  /** Compacts everything written so far. If a compaction is running, another pass follows it. */
  start(): void {
    this.#isRequested = true;
    if (this.#state === 'running') return;
    this.#bytesBefore = this.#storedBytes();
    this.#state = 'running';
    this.#context.inBackground(this.#run());
  }

  status(): CompactionStatus {
    const bytes = this.#storedBytes();
    // Until the compactor has planned the first compaction step, it has no estimate, so report all data as still to be
    // merged.
    const remainingBytes = this.#state === 'running' ? this.#compactor.requestedBytes || bytes : 0;
    return { state: this.#state, bytesBefore: this.#bytesBefore, bytes, remainingBytes };
  }

  async #run(): Promise<void> {
    let outcome: FullCompactionOutcome = 'done';
    while (this.#isRequested) {
      this.#isRequested = false;
      outcome = await this.#pass();
    }
    this.#state = outcome;
  }

  async #pass(): Promise<FullCompactionOutcome> {
    const { memtables, isFull } = this.#context;
    const unflushed = [memtables.active, ...memtables.frozen].filter(({ memtable }) => memtable.count > 0);
    try {
      await this.#reclaimer.emptyLog();
    } catch (error) {
      if (!isStorageFailure(error)) throw error;
      return 'failed';
    }
    // Note whether every memtable was flushed. The compaction below runs either way, because it may still free space.
    const isFlushed = unflushed.every(({ rank }) => rank >= 0);
    const flushOutcome = isFlushed ? 'done' : isFull() ? 'no-space' : 'failed';
    const outcome = await this.#compactor.compactFully({ rewritesBottom: true });
    return outcome === 'done' ? flushOutcome : outcome;
  }

  #storedBytes(): number {
    return this.#context.versionSet.liveBytes + this.#reclaimer.logFileBytes();
  }
}
