/**
 * Counts the steps and the memory of one run, and gives the host control at regular intervals.
 *
 * 1. Work that a script can make arbitrarily long spends steps in proportion. A step is roughly 10 to 100 ns.
 * 2. Memory is counted before it is allocated, unless its size is bounded by memory that is counted already.
 * 3. The memory count includes garbage, because JavaScript does not report what its collector frees. If the host can
 *    measure the heap, the count is replaced by a measurement whenever it reaches the limit.
 * 4. While the heap is measured, every new string is a flat copy (`materialize`). V8 otherwise represents a
 *    concatenation by links to its parts, which a measurement would miss although the string can expand at any time,
 *    and a substring by a link to its parent, which a measurement would count although the script has dropped it.
 */
import { printsAsInteger } from '../numbers/format.ts';
import { ResourceLimitError } from './errors.ts';

/** The limits of one run. */
export interface ResourceBudget {
  /** Default: unlimited, for a host that ends runs in `onCheckpoint`. */
  readonly maxSteps?: number;
  /** The maximum memory that one run may use. Default: 64 MiB. */
  readonly maxMemoryBytes?: number;
  /**
   * Collects garbage, and returns the heap bytes still in use. Set it only in a worker thread, where the heap holds
   * nothing but the script's data.
   */
  readonly measureHeap?: () => number;
  /** A monotonic clock for `os.clock`. Default: an estimate from the steps, which is deterministic. */
  readonly readClockMs?: () => number;
  /** The limit on `Frame.depth`. The default suits a stack of 1 MB, and allows about 400 calls of a simple function. */
  readonly maxDepth?: number;
  /** Called every `checkpointSteps`. It may throw to end the run, and must not use the machine. */
  readonly onCheckpoint?: () => void;
  /** Default: 10,000. */
  readonly checkpointSteps?: number;
}

const DEFAULT_MAX_MEMORY_BYTES = 64 * 1024 * 1024;
const DEFAULT_CHECKPOINT_STEPS = 10_000;
const STRING_HEADER_BYTES = 24;
/** V8 never represents a shorter string by links. */
const MIN_LINKED_LENGTH = 13;
/** A run may allocate this share of the limit between two measurements, so that they stay rare near the limit. */
const MEASUREMENT_SHARE = 1 / 8;
const STEPS_PER_MS = 20_000;
const FORMAT_STEPS = 30;

export class ResourceMeter {
  #budget: ResourceBudget = {};
  #maxMemoryBytes = DEFAULT_MAX_MEMORY_BYTES;
  #allocatedBytes = 0;
  /** The count beyond which the heap is measured, or the run ends. */
  #thresholdBytes = DEFAULT_MAX_MEMORY_BYTES;
  #isMeasured = false;
  /** The value of `steps` at which the next checkpoint is due. */
  #checkpointAt = 0;
  #stepsToCheckpoint = 0;

  get steps(): number {
    return this.#checkpointAt - this.#stepsToCheckpoint;
  }

  get allocatedBytes(): number {
    return this.#allocatedBytes;
  }

  get clockMs(): number {
    return this.#budget.readClockMs?.() ?? this.steps / STEPS_PER_MS;
  }

  start(budget: ResourceBudget): void {
    this.#budget = budget;
    this.#maxMemoryBytes = budget.maxMemoryBytes ?? DEFAULT_MAX_MEMORY_BYTES;
    this.#allocatedBytes = 0;
    this.#thresholdBytes = this.#maxMemoryBytes;
    this.#isMeasured = budget.measureHeap !== undefined;
    this.#scheduleCheckpoint(0);
  }

  spend(steps: number): void {
    this.#stepsToCheckpoint -= steps;
    if (this.#stepsToCheckpoint < 0) this.#checkpoint();
  }

  /** Spends the steps for comparing, hashing or searching a value, which takes long only for a long string. */
  spendOnScan(value: unknown): void {
    if (typeof value === 'string' && value.length > 32) this.spend(value.length >>> 4);
  }

  /** Spends the steps for converting a number to text, which is quick only for an integer of moderate size. */
  spendOnFormat(value: number): void {
    if (!printsAsInteger(value)) this.spend(FORMAT_STEPS);
  }

  /** Counts an allocation, and spends the steps for filling it. */
  allocate(bytes: number): void {
    this.checkFits(bytes);
    this.#allocatedBytes += bytes;
    this.spend(bytes >>> 5);
  }

  allocateString(length: number): void {
    this.allocate(STRING_HEADER_BYTES + length);
  }

  /** Counts a string that was just created, and returns the string to keep in its place. */
  counted(text: string): string {
    this.allocateString(text.length);
    return this.materialize(text);
  }

  /** Returns a string whose size on the heap is its length, if the heap is measured. It must have been counted. */
  materialize(text: string): string {
    // `join` always writes its result into new memory.
    return this.#isMeasured && text.length >= MIN_LINKED_LENGTH ? [text.slice(0, 1), text.slice(1)].join('') : text;
  }

  /** Throws if an allocation of this size would exceed the limit. */
  checkFits(bytes: number): void {
    if (this.#allocatedBytes + bytes > this.#thresholdBytes) this.#makeRoom(bytes);
  }

  #makeRoom(bytes: number): void {
    const maxBytes = this.#maxMemoryBytes;
    if (bytes <= maxBytes) this.#allocatedBytes = this.#budget.measureHeap?.() ?? this.#allocatedBytes;
    const neededBytes = this.#allocatedBytes + bytes;
    if (neededBytes > maxBytes) {
      throw new ResourceLimitError('memory', `the script needs more than ${maxBytes} bytes of memory`);
    }
    this.#thresholdBytes = Math.max(maxBytes, neededBytes + maxBytes * MEASUREMENT_SHARE);
  }

  #checkpoint(): void {
    const { maxSteps, onCheckpoint } = this.#budget;
    if (maxSteps !== undefined && this.steps > maxSteps) {
      throw new ResourceLimitError('steps', `the script ran for more than ${maxSteps} steps`);
    }
    this.#scheduleCheckpoint(this.steps);
    onCheckpoint?.();
  }

  #scheduleCheckpoint(steps: number): void {
    const { maxSteps = Number.POSITIVE_INFINITY, checkpointSteps = DEFAULT_CHECKPOINT_STEPS } = this.#budget;
    this.#stepsToCheckpoint = Math.min(checkpointSteps, maxSteps - steps);
    this.#checkpointAt = steps + this.#stepsToCheckpoint;
  }
}
