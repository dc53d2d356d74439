/**
 * The state of a connection: whether it runs commands, and if not, why. `flow-control.ts` changes the state.
 *
 * | state           | the next command cannot run because                        | resumed when                       |
 * |-----------------|------------------------------------------------------------|------------------------------------|
 * | awaiting-work   | it waits for a disk read, a long run or a CLIENT PAUSE     | that wait ends                     |
 * | blocked         | a blocking command has no reply yet                        | it has one, via `awaiting-turn`    |
 * | awaiting-ring   | earlier commands are pending at other nodes                | one of them is answered            |
 * | awaiting-client | the client has too many unread replies                     | it reads them, or sends more input |
 * | awaiting-commit | too many writes, replies or messages wait for a commit     | a write batch commits or fails     |
 * | awaiting-memory | the node has no memory for more of its input               | other work frees some              |
 * | awaiting-turn   | commands have used up this event-loop turn's work budget   | the next turn begins               |
 * | closing         | the remaining input is rejected or discarded               | never                              |
 *
 * 1. If several reasons apply, the state is the first of them in this table.
 * 2. It is safe to resume a connection at any time, because it first looks for a reason to stay paused. A pause can
 *    therefore be followed by another without a command in between.
 */
import { InvariantError } from '@torc/base/assert';

export type PauseReason =
  | 'awaiting-work'
  | 'blocked'
  | 'awaiting-ring'
  | 'awaiting-client'
  | 'awaiting-commit'
  | 'awaiting-memory'
  | 'awaiting-turn';

/** A `running` connection runs each command as soon as it has arrived. */
export type ConnectionState = 'running' | PauseReason | 'closing';

/** The states that can follow a pause. They exclude the pauses that only an attempt to run a command can cause. */
const AFTER_PAUSE = [
  'running',
  'awaiting-ring',
  'awaiting-client',
  'awaiting-commit',
  'awaiting-memory',
  'closing',
] as const;

const TRANSITIONS: Readonly<Record<ConnectionState, readonly ConnectionState[]>> = {
  running: [
    'awaiting-turn',
    'awaiting-work',
    'blocked',
    'awaiting-ring',
    'awaiting-client',
    'awaiting-commit',
    'awaiting-memory',
    'closing',
  ],
  'awaiting-work': [...AFTER_PAUSE, 'awaiting-work'],
  // The reply may be written between two commands of another connection, where this one must not run any.
  blocked: ['blocked', 'awaiting-turn', 'closing'],
  'awaiting-ring': AFTER_PAUSE,
  'awaiting-client': AFTER_PAUSE,
  'awaiting-commit': AFTER_PAUSE,
  'awaiting-memory': AFTER_PAUSE,
  'awaiting-turn': AFTER_PAUSE,
  closing: ['closing'],
};

/** Returns `to`. A transition that is not in the table is a bug. */
export function checkedStateTransition(from: ConnectionState, to: ConnectionState): ConnectionState {
  if (!TRANSITIONS[from].includes(to)) throw new InvariantError(`a connection cannot go from ${from} to ${to}`);
  return to;
}
