/**
 * The messages between the benchmark and a store's process, sent as JSON over Node's IPC channel. The process handles
 * one request at a time and answers each once, with a result or an error.
 */
import type { OpenOptions } from './store.ts';
import type { EventLoopStalls } from './stalls.ts';
import type { StoreName } from './stores/names.ts';
import type { WorkloadName } from './workloads.ts';

export interface Requests {
  /**
   * Opens the store. If `probe` is given, also reads the key with that index, and measures the time until that first
   * read returns.
   */
  open: { request: OpenOptions & { readonly store: StoreName; readonly probe?: number }; result: OpenMeasurement };
  /**
   * Writes the keys with indexes from `from` up to `to`, in batches. It does not first search for the store's fastest
   * write API.
   */
  fill: { request: { readonly from: number; readonly to: number }; result: Measurement };
  /** Reads and checks every key with an index from `from` up to `to`. */
  verify: { request: { readonly from: number; readonly to: number }; result: number };
  /** Writes `count` random keys with indexes below `keys`, in batches. */
  overwrite: { request: { readonly keys: number; readonly count: number; readonly seed: number }; result: Measurement };
  /** Briefly tries each of the store's alternative APIs on a workload, and remembers the fastest. */
  warm: { request: WorkloadRequest; result: readonly Measurement[] };
  measure: { request: WorkloadRequest; result: Measurement };
  /** Fills an empty store, then closes and removes it. */
  measureFill: { request: FillRequest; result: FillMeasurement };
  /** Waits until the process has stopped writing to disk and using the CPU. */
  settle: { request: Record<string, never>; result: StoreStatistics };
  figures: { request: Record<string, never>; result: StoreStatistics };
  close: { request: Record<string, never>; result: StoreStatistics };
}

export type Operation = keyof Requests;

export interface WorkloadRequest {
  readonly row: WorkloadName;
  readonly keys: number;
  readonly seconds: number;
  readonly seed: number;
}

export interface FillRequest extends OpenOptions {
  readonly store: StoreName;
  readonly keys: number;
  /**
   * Whether to select the store's fastest batch write API before measuring. Each API is tried with a tenth of the keys.
   */
  readonly compare: boolean;
  /**
   * The number of equal stages in which the keys are written. After each stage, the benchmark waits for the store's
   * background work to finish.
   */
  readonly parts?: number;
}

export interface OpenMeasurement {
  readonly openMs: number;
  /** Time from the start of opening the store until the first get returns. */
  readonly firstGetMs: number;
}

/**
 * The result of running one workload on one store. The event-loop stall fields are absent if the benchmark's own code
 * blocks the event loop in that workload.
 */
export interface Measurement extends Partial<EventLoopStalls> {
  readonly way: string;
  readonly operations: number;
  readonly seconds: number;
  readonly opsPerSec: number;
}

export interface FillMeasurement extends Measurement {
  /** The growth of the process's memory from the empty store to the filled store. */
  readonly memoryBytes: number;
  /** Bytes written by this process according to the kernel, after background work has finished. */
  readonly writtenBytes: number;
  readonly diskBytes: number;
  /**
   * The CPU time in ms of each stage of filling the store, where every stage writes an equal share of the keys. It
   * includes the background work that the stage's writes caused.
   */
  readonly partCpuMs?: readonly number[];
}

export interface StoreStatistics {
  readonly rssBytes: number;
  /** Bytes that this process has written to disk since it started, according to the kernel. 0 if unavailable. */
  readonly writtenBytes: number;
  /** Bytes written to the folder's device by all processes (`usage.ts`). */
  readonly deviceWrittenBytes?: number;
  /** Bytes written according to the store's own statistics, if it has any. */
  readonly storeWrittenBytes?: number;
  /** Disk space used by the store's folder. */
  readonly diskBytes: number;
}

export interface RequestMessage {
  readonly id: number;
  readonly operation: Operation;
  readonly request: unknown;
}

export interface ReplyMessage {
  readonly id: number;
  readonly result?: unknown;
  readonly error?: string;
}
