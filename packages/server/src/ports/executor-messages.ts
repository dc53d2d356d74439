/** The messages between the worker executor and its worker. */
import type { JobFailure } from '@torc/base/ports/executor';

export interface WorkerSettings {
  /** The module that exports `createJobs(settings)`. */
  readonly module: string;
  readonly settings: unknown;
}

export interface JobRequest {
  readonly id: number;
  readonly kind: string;
  readonly input: Uint8Array;
  readonly shared: readonly SharedArrayBuffer[] | undefined;
}

export type JobReply =
  { readonly id: number; readonly output: Uint8Array } | { readonly id: number; readonly failure: JobFailure };
