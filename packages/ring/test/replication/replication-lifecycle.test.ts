/** The lifecycle's rules, checked on every sequence of up to six events. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ReplicationLifecycle, type LifecycleEvent } from '../../src/replication/replication-lifecycle.ts';

const EVENTS: readonly LifecycleEvent[] = ['begin', 'rollBack', 'restart', 'close'];

function sequences(length: number): LifecycleEvent[][] {
  return length === 0 ? [[]] : sequences(length - 1).flatMap((head) => EVENTS.map((event) => [...head, event]));
}

test('a log rollback marks the replication state as out of sync with the disk until replication restarts', () => {
  for (const events of sequences(6)) {
    const lifecycle = new ReplicationLifecycle();
    let [hasBegun, isClosed, matchesDisk] = [false, false, true];
    for (const event of events) {
      assert.equal(lifecycle.allows('restart'), hasBegun && !isClosed, events.join());
      lifecycle.apply(event);
      if (event === 'begin') hasBegun = true;
      if (event === 'close') isClosed = true;
      if (event === 'rollBack') matchesDisk = false;
      if (event === 'restart' && hasBegun && !isClosed) matchesDisk = true;
      assert.deepEqual([lifecycle.matchesDisk, lifecycle.isClosed], [matchesDisk, isClosed], events.join());
    }
  }
});
