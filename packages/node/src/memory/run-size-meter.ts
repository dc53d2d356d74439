/**
 * Measures the bytes that the current command reads and writes, because its request does not show them. When the
 * command turns out to be large and `WorkMemory` has no room, the command is abandoned with a `Restart`. It
 * waits for a reservation of the measured size, and then runs again.
 *
 * 1. A command is abandoned only before its first write has been stored.
 * 2. With a reservation, a command may use twice the reserved size. If that is too little, it waits again at the front
 *    of the queue. Its reservation thus at least doubles each time, and it cannot starve.
 * 3. A reservation lasts for one event-loop turn, and during the command's disk reads. It cannot leak if the command's
 *    client has left.
 * 4. A command that overtakes others in a full stage is admitted only for the size that it has reached so far,
 *    or has reserved. It is checked again after every further `largeBytes`.
 */
import type { Clock } from '@torc/base/ports/clock';
import type { Engine } from '@torc/storage/engine';
import { Restart } from '../scheduling/restart.ts';
import type { MemoryHolding } from './stage-memory.ts';
import type { LargeWork, WorkMemory } from './work-memory.ts';

/** The largest integer that V8 stores without a heap allocation. */
const UNLIMITED_BYTES: number = 2 ** 30 - 1;

/** Uncommitted changes are in the log batch, and in the queues to followers. */
const COPIES_OF_CHANGES = 2;

export class Reservation {
  readonly #clock: Clock;
  readonly #holding: MemoryHolding;
  readonly #isOvertaking: boolean;
  #pendingCount = 1;

  constructor(clock: Clock, holding: MemoryHolding, isOvertaking: boolean) {
    this.#isOvertaking = isOvertaking;
    this.#clock = clock;
    this.#holding = holding;
    this.#endAtTurnEnd();
  }

  get heldBytes(): number {
    return this.#holding.bytes;
  }

  /** The size that the command may use, or 0 once the reservation has ended. */
  get usableBytes(): number {
    return (this.#isOvertaking ? 1 : 2) * this.#holding.bytes;
  }

  /** Keeps the reservation until the end of the event-loop turn in which `work` settles. */
  keepDuring<T>(work: Promise<T>): Promise<T> {
    this.#pendingCount += 1;
    return work.finally(() => this.#endAtTurnEnd());
  }

  release(): void {
    this.#holding.release();
  }

  #endAtTurnEnd(): void {
    this.#clock.onTurnEnd(() => {
      this.#pendingCount -= 1;
      if (this.#pendingCount === 0) this.release();
    });
  }
}

export class RunSizeMeter {
  /** The reservation of the current command. It may already have expired. */
  reservation: Reservation | undefined = undefined;
  readonly #clock: Clock;
  readonly #engine: Engine;
  readonly #memory: WorkMemory;
  #mayWrite = false;
  #bytes = 0;
  #writtenBytes = 0;
  #limitBytes = UNLIMITED_BYTES;
  #publishedRecordsAtStart = 0;

  constructor(clock: Clock, engine: Engine, memory: WorkMemory) {
    this.#clock = clock;
    this.#engine = engine;
    this.#memory = memory;
  }

  /** Starts to measure a command, which may use `exemptBytes` more than a small one. `end` must follow. */
  begin(mayWrite: boolean, exemptBytes: number, reservation: Reservation | undefined): void {
    this.#mayWrite = mayWrite;
    this.#bytes = 0;
    this.#writtenBytes = 0;
    this.#limitBytes =
      this.#memory.largeBytes + exemptBytes + (reservation === undefined ? 0 : reservation.usableBytes);
    this.#publishedRecordsAtStart = this.#engine.publishedRecords;
    if (this.reservation !== reservation) this.reservation = reservation;
  }

  /** Call when the current command can no longer be abandoned. */
  exempt(): void {
    this.#limitBytes = UNLIMITED_BYTES;
  }

  /** Counts bytes that are about to be used. Throws a `Restart`. */
  add(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes > this.#limitBytes) this.#onLimit();
  }

  /** Raises the count to the size of the reply, which can repeat bytes that were read once. Throws a `Restart`. */
  cover(replyBytes: number): void {
    if (replyBytes > this.#bytes) this.add(replyBytes - this.#bytes);
  }

  /** Like `add`, for bytes that are stored, and so do not enlarge the reply. */
  addWritten(bytes: number): void {
    if (this.#limitBytes !== UNLIMITED_BYTES) this.#writtenBytes += bytes;
    this.add(bytes);
  }

  /** Like `add`, for bytes that will be counted piece by piece. A command then waits once, and for its full size. */
  expect(bytes: number): void {
    if (this.#bytes + bytes <= this.#limitBytes || this.#limitBytes === UNLIMITED_BYTES) return;
    this.add(bytes);
    this.#bytes -= bytes;
  }

  /** Ends a command. If it has not completed, it is waiting, and its reservation is left to expire. */
  end(isComplete: boolean): void {
    this.#limitBytes = UNLIMITED_BYTES;
    if (!isComplete) return;
    if (this.#bytes > this.#memory.largeBytes) this.#countLargeCommand();
    this.reservation?.release();
  }

  /** Waits for a reservation for the command that has just been abandoned. */
  reserve(): Promise<Reservation> {
    const sizeBytes = Math.max(this.#bytes, 2 * (this.reservation?.heldBytes ?? 0));
    this.reservation?.release();
    return new Promise((resolve) => {
      const wake = (holding: MemoryHolding): void =>
        resolve(new Reservation(this.#clock, holding, this.#isOvertaking(holding.bytes)));
      this.#memory.reserve(this.#work(sizeBytes), sizeBytes, wake);
    });
  }

  #onLimit(): void {
    // Background work calls `add` outside any command. Its bytes are dropped here, before the count grows too large.
    if (this.#limitBytes === UNLIMITED_BYTES) this.#bytes = 0;
    else if (this.#hasWritten) this.exempt();
    else if (!this.#memory.admits(this.#work(this.#bytes))) throw new Restart({ kind: 'memory' });
    else if (this.#isOvertaking(0)) this.#limitBytes = this.#bytes + this.#memory.largeBytes;
    else this.exempt();
  }

  /** Whether a stage was full before `reservedBytes` were reserved. */
  #isOvertaking(reservedBytes: number): boolean {
    const { execution, output } = this.#memory;
    return execution.excessBytes >= reservedBytes || output.isFull;
  }

  /** Describes the command at `sizeBytes`, assuming that it keeps its ratio of reads to writes. */
  #work(sizeBytes: number): LargeWork {
    return {
      stage: this.#memory.execution,
      mayWrite: this.#mayWrite,
      hasWaited: this.reservation !== undefined,
      sizeBytes,
      writtenBytes: this.#writtenBytes * (sizeBytes / this.#bytes),
      heldBytes: this.reservation?.heldBytes ?? 0,
    };
  }

  get #hasWritten(): boolean {
    return this.#engine.publishedRecords !== this.#publishedRecordsAtStart;
  }

  #countLargeCommand(): void {
    const { openBatch, openBytes } = this.#engine;
    this.#memory.countWork(this.#bytes);
    if (this.#hasWritten && openBytes > 0)
      this.#memory.holdUntilCommitted(COPIES_OF_CHANGES * Math.min(this.#bytes, openBytes), openBatch);
  }
}
