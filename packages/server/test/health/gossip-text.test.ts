/** Tests the problems that `torc status` reports from gossip state, such as members that are marked down. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { downMemberProblem } from '../../src/health/problems.ts';

type Member = Parameters<typeof downMemberProblem>[0];

function memberOf(gossip: object): Member {
  return {
    node: 'n2',
    gossip: { accusers: ['n1', 'n3'], silentMs: 185_000, ...gossip },
  } as unknown as Member;
}

test('the report of a down member says who marked it down, and how long it has been unreachable', () => {
  assert.match(
    downMemberProblem(memberOf({ health: 'down' })).join(),
    /^n2 has been unreachable for 3 min or more, and n1 and n3 marked it down/,
  );
});

test('no problem is reported for a member that is only suspected', () => {
  assert.deepEqual(downMemberProblem(memberOf({ health: 'suspect' })), []);
});
