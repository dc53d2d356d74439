/** The states of a request on its coordinator, and the transitions between them (`docs/internals/request.md`). */
import { InvariantError } from '@torc/base/assert';

/**
 * - `ready`: the request follows no other, and is in no queue. It leaves this state within the event-loop turn.
 * - `following`: it waits for its predecessor in a chain (`request-chain.ts`).
 * - `held`: it waits in its partition's queue, for a leader or for this node's earlier hints.
 * - `awaiting-hints`: it crosses slots, and waits for hints of other partitions. If held, it would block its own.
 * - `deferred`: it has made way for newer requests (`request-withdrawal.ts`).
 * - `sent`: a leader has it, or it is on its way there.
 * - `answered`: its result has arrived, and waits for those of its predecessors.
 * - `leaderless`: it is being served from replicas and hints.
 * - `ended`: its outcome is decided.
 */
export type RequestState =
  'ready' | 'following' | 'held' | 'awaiting-hints' | 'deferred' | 'sent' | 'answered' | 'leaderless' | 'ended';

/**
 * The successors of each state. The type requires a row for every state, and that each row but the last allows the
 * request to end, because a deadline or a split can end it at any time.
 */
const TRANSITIONS: {
  readonly [State in RequestState]: State extends 'ended'
    ? readonly []
    : readonly ['ended', ...Exclude<RequestState, State | 'ended'>[]];
} = {
  ready: ['ended', 'sent', 'following', 'held', 'awaiting-hints', 'deferred', 'leaderless'],
  following: ['ended', 'sent', 'ready', 'leaderless'],
  held: ['ended', 'sent', 'leaderless'],
  'awaiting-hints': ['ended', 'ready'],
  deferred: ['ended', 'ready'],
  sent: ['ended', 'answered', 'ready', 'following'],
  answered: ['ended', 'following'],
  leaderless: ['ended'],
  ended: [],
};

export function enterState(request: { state: RequestState }, state: RequestState): void {
  const allowed: readonly RequestState[] = TRANSITIONS[request.state];
  if (!allowed.includes(state)) throw new InvariantError(`a request cannot go from ${request.state} to ${state}`);
  request.state = state;
}
