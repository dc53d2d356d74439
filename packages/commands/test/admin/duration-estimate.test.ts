/** The estimated duration of a planned membership change. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberChangePlan, MembershipChangeStatus } from '@torc/ring/membership/change-results';
import { withDurationEstimate } from '../../src/admin/ring/duration-estimate.ts';

const GIB = 2 ** 30;

test('the transfer rate covers all nodes that were last added together', () => {
  const done = (beganMs: number, endedMs: number): MembershipChangeStatus =>
    ({ state: 'done', bytes: GIB, beganMs, endedMs }) as MembershipChangeStatus;
  const past = [done(0, 500), done(1000, 9000), done(1000, 7000)];
  assert.equal(withDurationEstimate({ replicas: 1, bytes: GIB } as MemberChangePlan, past).estimatedMs, 4000);
});
