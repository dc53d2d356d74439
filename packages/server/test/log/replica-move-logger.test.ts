/**
 * Tests that the use of spares is logged for a member that is down, but not for replicas that a membership change
 * moves.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RingStats } from '@torc/control/ring-api';
import { replicaMoveLogger } from '../../src/log/replica-move-logger.ts';

function eventsOf(isUp: boolean, changes: readonly Partial<RingStats['changes'][number]>[]): string[] {
  const events: string[] = [];
  const watch = replicaMoveLogger({ emit: (event: string) => void events.push(event) });
  for (const displaced of [{ n2: 5 }, {}]) {
    watch({ changes, members: [{ node: 'n2', isUp }], moves: { displaced } } as unknown as RingStats, 0);
  }
  return events;
}

test('no replicas-displaced event is logged when a membership change moves replicas off a live member', () => {
  const both = ['replicas-displaced', 'replicas-returned'];
  assert.deepEqual(eventsOf(true, [{ endedMs: null }]), []);
  assert.deepEqual(eventsOf(false, [{ endedMs: null }]), both);
  assert.deepEqual(eventsOf(true, [{ endedMs: 1 }]), both);
});

test('no replicas-displaced event is logged for a member that is down while it is being added', () => {
  assert.deepEqual(eventsOf(false, [{ endedMs: null, kind: 'add', node: 'n2' }]), []);
  assert.deepEqual(eventsOf(false, [{ endedMs: null, kind: 'replace', node: 'n1', replacement: 'n2' }]), []);
});
