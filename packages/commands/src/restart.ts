/** The ways in which an execution is abandoned without side effects, and the ways in which it starts again. */
import type { Preparation } from './command.ts';

/** The exceptions below. Lua code cannot catch them, and a transaction survives them. */
export class RestartSignal extends Error {}

/** Thrown if a command, transaction or script must continue over many event-loop turns (`slicing/long-run.ts`). */
export const RESTART_IN_SLICES: RestartSignal = new RestartSignal('the command must run again in slices');

/** Thrown if earlier commands have used up this event-loop turn. */
export const RESTART_NEXT_TURN: RestartSignal = new RestartSignal('the command must run again in a later turn');

/** Thrown if a script would write a key that a long command has locked. */
export const RESTART_KEY_HELD: RestartSignal = new RestartSignal('a long command has locked a key of the script');

/** Says that the command has only waited, and must be executed from the start. */
export const RETRY: Preparation = {};

/** Says that the command runs long, and has waited to open its lock. */
export const RETRY_IN_SLICES: Preparation = {};

/** Says that a script or command on the fast path runs long. It has changed nothing, and must be forwarded instead. */
export const MUST_FORWARD: Preparation = {};
