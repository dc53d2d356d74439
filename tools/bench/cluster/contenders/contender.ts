/** The interface between the bench of clusters and a store that takes part. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ServerProcess } from '../../server-process.ts';
import type { LoadTarget } from '../load.ts';

export interface ContenderOptions {
  readonly torcMain: string;
  readonly profileFolder: string | undefined;
  readonly commit: string;
  readonly cassandraJars: string;
}

export interface Cluster extends LoadTarget {
  readonly servers: readonly ServerProcess[];
}

export interface Contender {
  /** For the help. */
  readonly meaning: string;
  /** Operations of each row before it is measured. A runtime that compiles as it runs needs many. */
  readonly warmOperations: number;
  /** Its name and version, or the reason why it cannot run here, with the cure. */
  find(options: ContenderOptions): { readonly software: string } | { readonly missing: string };
  /** Resolves when all three nodes serve. */
  start(folder: string, options: ContenderOptions): Promise<Cluster>;
}

const WAIT_MS = 120_000;

export async function until(condition: string, holds: () => Promise<boolean>): Promise<void> {
  const deadline = performance.now() + WAIT_MS;
  while (!(await holds())) {
    if (performance.now() > deadline) throw new Error(`gave up after ${WAIT_MS} ms of waiting until ${condition}`);
    await sleep(250);
  }
}
