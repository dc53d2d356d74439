/** The limits and intervals of commands across slots. They are listed in `docs/internals/transactions.md`. */
import type { Advice } from '@torc/base/advice';
import { Refusal } from '@torc/base/errors';

/** Each fetch repeats the command. This is reached only in a collection that is too large to be fetched whole. */
export const MAX_FETCHES_PER_COMMAND = 2048;

/** A read of more keys takes locks. The keys of a partition form one step, which its leader serves in one turn. */
export const MAX_UNLOCKED_KEYS = 1024;

/** Further commands wait until one of these has ended. */
export const MAX_RUNNING_COMMANDS = 1024;

/** Maximum number of running commands per key. Only the first `MAX_ADMITTED_KEYS` keys of a command count. */
export const MAX_COMPETITORS_PER_KEY = 4;
export const MAX_ADMITTED_KEYS = 64;

/**
 * Further commands that would wait for the same key, or for the node, are refused. The queue would otherwise grow
 * without bound if clients give up and reconnect. This is above the default connection limit of three nodes.
 */
export const MAX_WAITERS = 32_768;

/** The times after which an unused turn on a watched key lapses, and after which a loser stops waiting for one. */
export const WATCH_TURN_MS = { unused: 100, awaited: 1000 } as const;

/** A command with more data than this gets the long deadline, and counts as work memory. */
export const LARGE_BYTES: number = 256 * 1024;

/** Small slices keep a leader's turns short. With two in flight, one is served while the other is being committed. */
export const MAX_SLICE_STEPS = 256;
export const MAX_SLICE_BYTES: number = 256 * 1024;
export const MAX_SLICES_PER_LEADER = 2;

/** A command that has not committed by then is aborted. `long` applies to long runs and large values. */
export const DEADLINE_MS = { short: 3000, long: 60_000 } as const;

/** The interval at which a node checks deadlines, and asks for the outcome of old locks and intents. */
export const CHECK_INTERVAL_MS = 50;

export function limitExceeded(advice: Advice, db: number, what: string): Refusal {
  const remedy = `send less per command or transaction, or keep its keys in one database and give them the same hash tag or use ${advice.unshard(db)}`;
  return new Refusal('value-too-long', `a command across slots may ${what}: ${remedy}; nothing was written`);
}
