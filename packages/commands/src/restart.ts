/** The ways in which an execution is abandoned without side effects, and the ways in which it starts again. */
import type { Call } from './call.ts';
import type { CommandPreparationResult } from './command.ts';

/** The exceptions below. Lua code cannot catch them, and a transaction survives them. */
export class CommandRestartSignal extends Error {}

/**
 * Thrown if a command, transaction or script must continue over many event-loop turns
 * (`slicing/long-running-command.ts`).
 */
export const RESTART_AS_LONG_RUNNING_SIGNAL: CommandRestartSignal = new CommandRestartSignal(
  'the command must run again in slices',
);

/** Thrown if earlier commands have used up this event-loop turn. */
export const RESTART_NEXT_EVENT_LOOP_TURN_SIGNAL: CommandRestartSignal = new CommandRestartSignal(
  'the command must run again in a later turn',
);

/** Thrown if a script would write a key that a long command has locked. */
export const RESTART_ON_LOCKED_KEY_SIGNAL: CommandRestartSignal = new CommandRestartSignal(
  'a long command has locked a key of the script',
);

/** Thrown if a script or a pattern uses another slot, and the ring can run commands across slots. */
export const RESTART_ACROSS_SLOTS_SIGNAL: CommandRestartSignal = new CommandRestartSignal(
  'the command must run again across slots',
);

/** Thrown if a command would write a new stored form, and the ring is about to allow that. */
export const RESTART_AFTER_FORMAT_UPGRADE_SIGNAL: CommandRestartSignal = new CommandRestartSignal(
  'the command must run again when the ring has agreed on a new format',
);

/** Says that the command has only waited, and must be executed from the start. */
export const RETRY_COMMAND_AFTER_WAIT: CommandPreparationResult = {};

/** Retries a long-running command that has waited to acquire its key lock. */
export const RETRY_AS_LONG_RUNNING: CommandPreparationResult = {};

/** Starts a long-running command that has waited for memory, and whose turn has come. */
export const START_AS_LONG_RUNNING: CommandPreparationResult = {};

/** Says that a script or command cannot finish on the fast path. It has changed nothing, and must be forwarded. */
export const MUST_FORWARD_TO_LEADER: CommandPreparationResult = {};

/** These say that a forwarded command has changed nothing, and must be returned to its sender. */
export const MUST_RUN_ACROSS_SLOTS: CommandPreparationResult = {};
export const KEY_IS_IN_DOUBT: CommandPreparationResult = {};

/**
 * Resolves to `next` after a wait that any number of commands may share. Only a few of them continue in each event-loop
 * turn. Calls of the embedded library continue at once, because later calls would overtake them.
 */
export function resumeAfter(
  { node, origin }: Call,
  wait: Promise<void>,
  next: CommandPreparationResult,
  opensLock: boolean = next === RETRY_AS_LONG_RUNNING,
): Promise<CommandPreparationResult> {
  if (origin.isEmbedded) return wait.then(() => next);
  const { keyLocks } = node;
  return wait
    .then(() => (opensLock ? keyLocks.yieldToShortCommands() : keyLocks.resumeShortCommand()))
    .then(() => next);
}
