/** `torc hints`: the hints of all members, and the members whose hints are not known. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AskError } from '@torc/server/net/ask-server';
import type { ClusterView } from '@torc/server/health/cluster-view';
import { hintListOf, hintsText } from '../../src/ring-text/hints-text.ts';

function viewOf(answers: Readonly<Record<string, object>>): ClusterView {
  const members = Object.keys(answers).map((node) => ({ node, gossip: { facts: { hints: 7 } } }));
  return { ring: { members }, answers: new Map(Object.entries(answers)) } as unknown as ClusterView;
}

test("torc hints lists each member's hints, or its last reported count if it cannot be queried", () => {
  const hints = [
    { leader: null, partitions: 3, hints: 40, bytes: 4096, oldestMs: 185_000 },
    { leader: 'n3', partitions: 1, hints: 1, bytes: 90, oldestMs: 4 },
  ];
  const view = viewOf({
    n1: { ring: { hints } },
    n2: new AskError('nothing is listening'),
  });
  const lines = hintsText(hintListOf(view)).replaceAll(/ +/g, ' ').split('\n');
  assert.deepEqual(lines, [
    'HOLDER WAITING FOR PARTITIONS HINTS BYTES OLDEST',
    'n1 a majority 3 40 4.0 KiB 3 min',
    'n1 n3 1 1 90 B 0 s',
    'The hints of n2 are not known (nothing is listening); it last reported 7 hints.',
    '',
  ]);
});

test('torc hints prints a notice if no member holds a hint', () => {
  assert.equal(hintsText(hintListOf(viewOf({ n1: { ring: { hints: [] } } }))), 'No member holds a hint.\n');
});
