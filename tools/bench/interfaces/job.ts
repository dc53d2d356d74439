/** The work that `npm run bench -- interfaces` does through two interfaces. */
import type { Redis } from 'ioredis';

export interface Job {
  readonly name: string;
  /** The number of keys that one run reads or writes. */
  readonly operations: number;
  /** Precedes each run, and is not timed. */
  readonly prepare?: () => Promise<unknown>;
  readonly other: () => Promise<unknown>;
  readonly resp: () => Promise<unknown>;
}

/** Throws the first error among the replies. */
export async function runPipeline(client: Redis, commands: string[][]): Promise<void> {
  for (const [error] of (await client.pipeline(commands).exec()) ?? []) if (error !== null) throw error;
}
