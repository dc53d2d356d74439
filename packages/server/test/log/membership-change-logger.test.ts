/** Tests that each event of a membership change is logged once. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RingStats } from '@torc/control/ring-api';
import type { MembershipChangeStatus } from '@torc/ring/membership/change-results';
import { membershipChangeLogger } from '../../src/log/membership-change-logger.ts';

function change(id: number, state: MembershipChangeStatus['state']): MembershipChangeStatus {
  const sizes = { replicas: 3, replicasLeft: 0, bytes: 9, bytesLeft: 0 };
  const times = { beganMs: 10, endedMs: state === 'done' ? 25 : null };
  return {
    id,
    kind: 'replace',
    node: 'n2',
    replacement: 'n3',
    weight: null,
    state,
    by: 'n1',
    waitsFor: null,
    log: [],
    ...sizes,
    ...times,
  };
}

test('each step of a membership change is logged, unless the change ended before startup', () => {
  const told: string[] = [];
  const logChanges = membershipChangeLogger({
    emit: (event, fields) => void told.push(`${event} ${Object.values(fields).join()}`),
  });
  const members = (...actors: readonly number[]): { actor: number; node: string }[] =>
    actors.map((actor) => ({ actor, node: `n${actor}` }));
  const watch = (changes: readonly MembershipChangeStatus[], present: ReturnType<typeof members>): void =>
    logChanges({ changes, members: present } as unknown as RingStats, 0);
  const old = change(1, 'done');
  watch([old], members(1, 2));
  for (const state of ['running', 'running', 'paused', 'running'] as const)
    watch([old, change(2, state)], members(1, 2, 3));
  watch([old, change(2, 'done'), change(3, 'done')], members(1, 3));
  assert.deepEqual(told, [
    'member-added n3',
    'change-began 2,replace,n2,3,9',
    'change-steered 2,paused',
    'change-steered 2,running',
    'change-ended 2,done,15',
    'change-began 3,replace,n2,3,9',
    'change-ended 3,done,15',
    'member-removed n2',
  ]);
});
