/** Tests that the transitions which would break a promise are refused. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InvariantError } from '@torc/base/assert';
import { enterState, type RequestState } from '../../src/routing/request-state.ts';

for (const [claim, from, to] of [
  ['a request ends once', 'ended', 'ended'],
  ['an ended request is not sent', 'ended', 'sent'],
  ['a request is at one leader at a time', 'sent', 'sent'],
  ['a request that is at a leader does not become a hint', 'sent', 'leaderless'],
  ['a request that may have become a hint is not sent', 'leaderless', 'sent'],
  ['a request has one place in its queue', 'held', 'held'],
  ['only the first request of a chain is held', 'following', 'held'],
] as const) {
  test(claim, () => assert.throws(() => enterState({ state: from }, to), InvariantError));
}

test('a request can be returned, wait, and be sent again', () => {
  const request: { state: RequestState } = { state: 'ready' };
  for (const state of ['sent', 'ready', 'held', 'sent', 'ended'] as const) enterState(request, state);
  assert.equal(request.state, 'ended');
});
