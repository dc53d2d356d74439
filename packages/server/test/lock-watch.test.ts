/**
 * Tests the liveness check for a lock holder whose process cannot be looked up. The holder counts as alive while its
 * lock file keeps changing. The check counts polls and uses no clock.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type LockHolderState, lockFileText, thisProcessAsHolder } from '../src/directory/lock-holder.ts';
import {
  POLLS_BEFORE_HOLDER_REPORTED_DEAD,
  POLLS_BEFORE_LOCK_TAKEOVER,
  probeLockHolderLiveness,
  type LockHolderLiveness,
} from '../src/directory/lock-watch.ts';

const HOLDER = thisProcessAsHolder('n');

/**
 * Runs `probeLockHolderLiveness` on a lock file whose content at poll number `look` is `texts(look)`. Returns the
 * verdict and the number of polls.
 */
async function sight(
  texts: (look: number) => string | undefined,
  { state = 'elsewhere', mayHarm = true }: { state?: LockHolderState; mayHarm?: boolean } = {},
): Promise<LockHolderLiveness & { looks: number }> {
  let looks = 0;
  const pause = (): Promise<void> => {
    looks += 1;
    return Promise.resolve();
  };
  const sighting = await probeLockHolderLiveness({ read: () => texts(looks), stateOf: () => state, pause }, mayHarm);
  return { ...sighting, looks };
}

test('a lock holder whose process is visible is found alive or dead without polling the lock file', async () => {
  const text = lockFileText(HOLDER);
  assert.deepEqual(await sight(() => text, { state: 'dead' }), { text, alive: undefined, looks: 0 });
  assert.deepEqual(await sight(() => text, { state: 'alive' }), { text, alive: HOLDER, looks: 0 });
  for (const none of [undefined, '', '{']) {
    assert.deepEqual(await sight(() => none), { text: none, alive: undefined, looks: 0 });
  }
});

test('a lock holder counts as alive if its lock file changes, even at the last poll before takeover', async () => {
  const beats = (look: number): string => lockFileText({ ...HOLDER, beat: look < POLLS_BEFORE_LOCK_TAKEOVER ? 7 : 8 });
  const { alive, looks } = await sight(beats);
  assert.deepEqual([alive?.beat, looks], [8, POLLS_BEFORE_LOCK_TAKEOVER]);
});

test('a holder counts as dead if its lock file stays unchanged or is removed', async () => {
  const text = lockFileText(HOLDER);
  assert.deepEqual(await sight(() => text), { text, alive: undefined, looks: POLLS_BEFORE_LOCK_TAKEOVER });
  assert.equal((await sight(() => text, { mayHarm: false })).looks, POLLS_BEFORE_HOLDER_REPORTED_DEAD);
  assert.deepEqual(await sight((look) => (look < 3 ? text : undefined)), {
    text: undefined,
    alive: undefined,
    looks: 3,
  });
});

test('the lock file has the same length for any value of its heartbeat counter', () => {
  assert.equal(new Set([0, 9, 10, 1e9].map((beat) => lockFileText({ ...HOLDER, beat }).length)).size, 1);
});
