/**
 * The messages between the benchmark and a store's process, sent as JSON over Node's IPC channel. The process handles
 * one request at a time and answers each once, with a result or an error.
 */
import type { OpenOptions } from './store.ts';
import type { StoreName } from './stores/names.ts';
import type { WorkloadName } from './workloads.ts';

export interface Requests {
  open: { request: OpenOptions & { readonly store: StoreName }; result: undefined };
  /** Writes the keys in batches, with the first of the store's write APIs. */
  fill: { request: { readonly keys: number }; result: Measurement };
  /** Briefly tries each of the store's alternative APIs on a workload, and remembers the fastest. */
  warm: { request: WorkloadRequest; result: readonly Measurement[] };
  measure: { request: WorkloadRequest; result: Measurement };
  /** Fills an empty store, then closes and removes it. */
  measureFill: { request: FillRequest; result: FillMeasurement };
  /** Waits until the process has stopped writing to disk and using the CPU. */
  settle: { request: Record<string, never>; result: void };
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
}

/** The result of running one workload on one store. */
export interface Measurement {
  readonly way: string;
  readonly operations: number;
  readonly seconds: number;
  readonly opsPerSec: number;
  /** The longest stall of the event loop. Absent if the benchmark's own code blocks the loop in this workload. */
  readonly stallMs?: number;
}

export interface FillMeasurement extends Measurement {
  /** The growth of the process's memory from the empty store to the filled store. */
  readonly memoryBytes: number;
  /** Bytes written by this process according to the kernel, after background work has finished. */
  readonly writtenBytes: number;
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
