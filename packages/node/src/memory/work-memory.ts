/**
 * The node's memory budget for work in progress (`docs/internals/work-memory.md`). A command passes through up to five
 * stages, each of which has a share of the budget:
 *
 * | stage      | holds                                                                                       |
 * |------------|---------------------------------------------------------------------------------------------|
 * | queued     | pipelined commands and transactions that have not started                                   |
 * | receiving  | the buffers of large commands, from their first part until they have started                |
 * | forwarding | commands that were sent to a leader, and replies that wait for those of other leaders       |
 * | execution  | the writes and replies of long runs, uncommitted changes, and replies on their way to peers |
 * | output     | replies that clients have not read, and room for those that leaders are sending             |
 *
 * Commands across slots use the stage `transactions` in place of `execution`, and wait for it in their admission queue.
 *
 * 1. Large work enters a stage only while the stage has room, in the order of arrival. Small work never waits.
 *    Work of a known size may overtake much larger work and slow uploads (`StageMemory.mayOvertake`).
 * 2. Work never waits for memory of an earlier stage, on this node or on another, so the waits cannot form a cycle.
 * 3. Work of any size may enter, and the oldest work may always grow. Everything within the limits can thus finish.
 * 4. The large commands of one event-loop turn move about `turnBytes`. Further ones wait, and the next turn is left to
 *    small commands and to the follow-up work, such as replication.
 * 5. Large writes also wait while the memtables are filling faster than they are flushed, here or at a leader.
 */
import type { Clock } from '@torc/base/ports/clock';
import { type MemoryHolding, StageMemory } from './stage-memory.ts';

/** Published in `docs/reference/limits.md`. */
export interface WorkMemoryLimits {
  /** Work that reads, writes or holds more than this is large. */
  readonly largeBytes: number;
  readonly turnBytes: number;
  readonly queuedBytes: number;
  readonly receivingBytes: number;
  readonly forwardingBytes: number;
  readonly executionBytes: number;
  readonly transactionsBytes: number;
  readonly outputBytes: number;
}

const MIB = 1024 * 1024;

/** `memoryBytes` is the storage engine's memory, which this budget comes on top of. */
export function workMemoryLimitsOf(memoryBytes: number): WorkMemoryLimits {
  return {
    largeBytes: MIB / 4,
    turnBytes: 8 * MIB,
    queuedBytes: Math.min(Math.max(memoryBytes / 2, 64 * MIB), 256 * MIB),
    receivingBytes: 32 * MIB,
    // These two keep large commands and their changes within the send queue to a peer.
    forwardingBytes: 16 * MIB,
    executionBytes: 32 * MIB,
    transactionsBytes: memoryBytes / 4,
    outputBytes: 48 * MIB,
  };
}

/** With the simulator's scarce budget, most commands are large, and only one of them fits into a stage. */
export const SCARCE_WORK_MEMORY = { largeBytes: 32, turnBytes: 64, forwardingBytes: 64, executionBytes: 64 } as const;

/** Polling interval while large writes wait for memtables to be flushed. */
const FLUSH_CHECK_MS = 10;

/** Large work that wants to enter a stage. */
export interface LargeWork {
  readonly stage: StageMemory;
  readonly mayWrite: boolean;
  /** Work that has waited before keeps its place at the front of the queue. */
  readonly hasWaited: boolean;
  /** Work without a size never overtakes. */
  readonly sizeBytes?: number | undefined;
  /** The part of a command's size that it writes, which needs no room in `output`. */
  readonly writtenBytes?: number;
  /** The part of the size that is already reserved in the stage. */
  readonly heldBytes?: number;
}

interface Waiter extends Omit<LargeWork, 'hasWaited'> {
  readonly ticket: number;
  /** For new work, the number of bytes to reserve. For work in progress, its holding. */
  readonly need: number | MemoryHolding;
  readonly wake: (holding: MemoryHolding) => void;
}

export class WorkMemory {
  readonly largeBytes: number;
  readonly queued: StageMemory;
  readonly receiving: StageMemory;
  readonly forwarding: StageMemory;
  readonly execution: StageMemory;
  readonly transactions: StageMemory;
  readonly output: StageMemory;
  readonly #clock: Clock;
  readonly #maxTurnBytes: number;
  readonly #writeIntervalMs: () => number;
  /** Ordered by ticket. */
  #waiters: Waiter[] = [];
  /** Memory that is released when the given log batch commits, oldest first. */
  readonly #uncommitted: { readonly batch: number; readonly holding: MemoryHolding }[] = [];
  /** The pause that a leader has requested. An expired one blocks new pauses until a large write is forwarded. */
  #pause: { readonly leader: number; readonly untilMs: number } | undefined;
  #lastTicket = 0;
  #turnBytes = 0;
  /** Whether the current turn follows one that has used up its budget. */
  #isPausing = false;
  #isWakeSet = false;
  #isFlushCheckSet = false;
  #lastWriteMs = 0;

  /** `writeIntervalMs` returns the current minimum time between two large writes. */
  constructor(clock: Clock, limits: WorkMemoryLimits, writeIntervalMs: () => number) {
    const { largeBytes } = limits;
    const onFreed = (): void => {
      if (this.#waiters.length > 0) this.#wakeAtTurnEnd();
    };
    const deps = { clock, largeBytes, nextTicket: () => this.#nextTicket(), onFreed };
    this.#clock = clock;
    this.#maxTurnBytes = limits.turnBytes;
    this.#writeIntervalMs = writeIntervalMs;
    this.largeBytes = largeBytes;
    this.queued = new StageMemory(limits.queuedBytes, deps);
    this.receiving = new StageMemory(limits.receivingBytes, deps);
    this.forwarding = new StageMemory(limits.forwardingBytes, deps);
    this.execution = new StageMemory(limits.executionBytes, deps);
    this.transactions = new StageMemory(limits.transactionsBytes, deps);
    this.output = new StageMemory(limits.outputBytes, deps);
  }

  get waiterCount(): number {
    return this.#waiters.length;
  }

  /** Whether the work may start now. */
  admits(work: LargeWork): boolean {
    const { stage, hasWaited } = work;
    if (!hasWaited && (stage.waiterCount > 0 || this.#waitsForFlush(work))) return false;
    return this.#hasRoom(work) && (stage !== this.execution || this.#turnBytes < this.#maxTurnBytes);
  }

  /**
   * Waits for room in the stage, and then calls `wake` with a holding of `bytes`, which the caller must release. It is
   * called at the end of an event-loop turn.
   */
  reserve({ hasWaited, ...work }: LargeWork, bytes: number, wake: (holding: MemoryHolding) => void): void {
    this.#enqueue({ ...work, ticket: hasWaited ? 0 : this.#nextTicket(), need: bytes, wake });
  }

  /** Waits for room in the stage without keeping it. Ask `admits` again afterwards, with `hasWaited`. */
  async waitForRoom(work: LargeWork, bytes: number): Promise<void> {
    const holding = await new Promise<MemoryHolding>((resolve) => this.reserve(work, bytes, resolve));
    holding.release();
  }

  /** Calls `wake` once the holding may grow. Releasing the holding also ends the wait. */
  whenMayGrow(holding: MemoryHolding, wake: () => void): void {
    this.#enqueue({ stage: holding.stage, mayWrite: false, ticket: holding.ticket, need: holding, wake });
  }

  /** Counts the bytes that a large command has read and written in this event-loop turn. */
  countWork(bytes: number): void {
    this.#turnBytes += bytes;
    this.#wakeAtTurnEnd();
  }

  /**
   * Keeps large writes out of the `forwarding` stage. A duration of 0 ends this leader's pause. A pause is never
   * extended, because requests that it does not stop could then starve the waiting writes.
   */
  pauseForwardedWrites(leader: number, durationMs: number): void {
    if (durationMs > 0) this.#pause ??= { leader, untilMs: this.#clock.monotonicMs() + durationMs };
    else if (this.#pause?.leader === leader) this.#pause = undefined;
  }

  holdUntilCommitted(bytes: number, batch: number): void {
    this.#uncommitted.push({ batch, holding: this.execution.hold(bytes) });
  }

  /** Call when the log batches up to `batch` are committed. Failed batches are reported in the same way. */
  committed(batch: number): void {
    const uncommitted = this.#uncommitted;
    while (uncommitted.length > 0 && (uncommitted[0]?.batch ?? 0) <= batch) uncommitted.shift()?.holding.release();
  }

  /** A command's reply may end up in `output`, so executing it needs room there too. */
  #hasRoom(work: Omit<LargeWork, 'hasWaited'>): boolean {
    const { stage, sizeBytes = Number.POSITIVE_INFINITY, writtenBytes = 0, heldBytes } = work;
    if (stage.isFull && !stage.mayOvertake(sizeBytes, heldBytes)) return false;
    if (stage !== this.execution || !this.output.isFull) return true;
    const replyBytes = sizeBytes - writtenBytes;
    return replyBytes <= this.largeBytes || this.output.mayOvertake(replyBytes);
  }

  #waitsForFlush({ mayWrite, stage }: Pick<LargeWork, 'mayWrite' | 'stage'>): boolean {
    if (!mayWrite) return false;
    const nowMs = this.#clock.monotonicMs();
    const isPaused = stage === this.forwarding && this.#pause !== undefined && nowMs < this.#pause.untilMs;
    if (isPaused || nowMs - this.#lastWriteMs < this.#writeIntervalMs()) {
      this.#checkFlushLater();
      return true;
    }
    this.#lastWriteMs = nowMs;
    if (stage === this.forwarding) this.#pause = undefined;
    return false;
  }

  #checkFlushLater(): void {
    if (this.#isFlushCheckSet) return;
    this.#isFlushCheckSet = true;
    this.#clock.setTimer(FLUSH_CHECK_MS, () => {
      this.#isFlushCheckSet = false;
      this.#wakeAtTurnEnd();
    });
  }

  #nextTicket(): number {
    this.#lastTicket += 1;
    return this.#lastTicket;
  }

  #enqueue(waiter: Waiter): void {
    const waiters = this.#waiters;
    waiters.splice(waiters.findLastIndex(({ ticket }) => ticket <= waiter.ticket) + 1, 0, waiter);
    this.#countWaiter(waiter, 1);
    this.#wakeAtTurnEnd();
  }

  #countWaiter({ stage }: Waiter, change: 1 | -1): void {
    stage.waiterCount += change;
    if (stage === this.execution) this.output.waiterCount += change;
  }

  #wakeAtTurnEnd(): void {
    if (this.#isWakeSet) return;
    this.#isWakeSet = true;
    this.#clock.onTurnEnd(this.#wakeWaiters);
  }

  readonly #wakeWaiters = (): void => {
    this.#isWakeSet = false;
    this.#isPausing = !this.#isPausing && this.#turnBytes >= this.#maxTurnBytes;
    if (!this.#isPausing) this.#turnBytes = 0;
    let grantedBytes = this.#turnBytes;
    const woken = new Set<Waiter>();
    // A woken waiter may add another, so the loop runs over a copy.
    for (const waiter of this.#waiters.slice()) {
      const { need, stage } = waiter;
      const isNew = typeof need === 'number';
      if (isNew ? !this.#hasRoom(waiter) : !need.mayGrow) continue;
      const isExecution = isNew && stage === this.execution;
      if ((isExecution && grantedBytes >= this.#maxTurnBytes) || this.#waitsForFlush(waiter)) continue;
      if (isExecution) grantedBytes += need;
      woken.add(waiter);
      this.#countWaiter(waiter, -1);
      waiter.wake(isNew ? stage.hold(need) : need);
    }
    if (woken.size > 0) this.#waiters = this.#waiters.filter((waiter) => !woken.has(waiter));
    if (grantedBytes >= this.#maxTurnBytes) this.#wakeAtTurnEnd();
  };
}
