/** The warnings about members that share a machine under different host labels. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterView } from '../../src/health/cluster-view.ts';
import { ringWarnings } from '../../src/health/problems.ts';
import { singleMachineNotes } from '../../src/health/shared-machines.ts';
import { hostLabelNotes } from '../../src/join/membership-change-handler.ts';
import { parseMember, parsePeerList } from '../../src/settings/peer-list.ts';

/** Each member is `label@machine`, or only a label if it reports no machine. */
function viewOf(text: string): ClusterView {
  const members = text.split(' ').map((one, at) => {
    const [host, machineId] = one.split('@');
    return { node: `n${at + 1}`, host, machineId, gossip: {} };
  });
  const others = { engine: {}, space: { freeBytes: null, largest: [] }, saves: { redisFiles: [], lastError: null } };
  const answers = new Map(members.map(({ node, machineId }) => [node, { ...others, machineId, ring: { node } }]));
  return { ring: { members }, answers } as unknown as ClusterView;
}

for (const [name, members, warnings, notes] of [
  ['members that share their label and their machine are fine', 'a@1 a@1 b@2 b@2', [], []],
  ['one label may cover several machines', 'a@1 a@2 b@3', [], []],
  ['each machine with several labels gets a warning', 'a@1 a@1 b@1 c@2 d@2 e@3', ['n1, n2 and n3', 'n4 and n5'], []],
  ['a ring on one machine gets only a note', 'a@1 b@1 c@1', [], ['n1, n2 and n3']],
  ['members that report no machine are not compared', 'a b c@1', [], []],
] as const) {
  test(name, () => {
    const namesIn = (lines: readonly string[]): unknown[] => lines.map((line) => line.split(' run on one machine')[0]);
    assert.deepEqual([ringWarnings(viewOf(members)), singleMachineNotes(viewOf(members))].map(namesIn), [
      warnings,
      notes,
    ]);
  });
}

test("the plan warns of a new node that has a member's address but another label, except on loopback", () => {
  const members = parsePeerList('a=db1:17379/host=db1,b=127.0.0.1:17379');
  assert.match(hostLabelNotes(parseMember('c=db1:17380'), members).join(), /^c and a are both at db1 /);
  for (const fine of ['c=db1:17380/host=db1', 'c=db2:17379', 'c=127.0.0.1:17380'])
    assert.deepEqual(hostLabelNotes(parseMember(fine), members), []);
});
