import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type HealthSummary, healthHeadlineOf } from '../../../src/http/page/headline.ts';

type Node = HealthSummary['nodes'][number];

/** Returns the headline of a ring of n1, n2 and so on. Each argument after the first describes one node. */
function headline(more: Partial<HealthSummary>, ...changes: Partial<Node>[]): ReturnType<typeof healthHeadlineOf> {
  const nodes = changes.map(
    (change, at): Node => ({ name: `n${at + 1}`, state: 'up', silentMs: 0, missedWrites: 0, ...change }),
  );
  return healthHeadlineOf({ nodes, problems: [], ...more });
}

const DOWN = { state: 'down', silentMs: 40_900 } as const;
const CHANGE = { title: 'Change 2 (add n4)', done: 16, total: 204, waitsFor: null };
const FULL = 'n2 has a full disk: free some space; reads and deletes still work';
const BEHIND = 'n3 is behind its leader n1 in 4 partitions: wait for it to catch up';

test('the headline of a healthy ring says that all is well', () => {
  assert.deepEqual(headline({}, {}, {}, {}), {
    tone: 'ok',
    sentence: 'All is well.',
    advice: 'All 3 nodes are up. There is nothing to do.',
    more: [],
  });
  assert.equal(headline({}, {}).advice, 'The node is up. There is nothing to do.');
  assert.match(headline({ unchecked: ['n2'] }, {}, {}).more.join(), /^This page cannot check n2, /);
});

test('the headline names a node that is down, with its downtime and the writes that it lacks', () => {
  const { tone, sentence, advice } = headline({}, {}, {}, { ...DOWN, missedWrites: 1204 });
  assert.equal(sentence, 'n3 has been down for 40 s. Nothing is lost; it lacks at least 1,204 writes.');
  assert.equal(tone, 'warning');
  assert.match(advice, /^Start it again/);
  assert.equal(headline({}, {}, {}, DOWN).sentence, 'n3 has been down for 40 s. Nothing is lost.');
});

test('without a majority, the headline does not claim that nothing is lost', () => {
  const { tone, sentence } = headline({ withoutMajority: 256 }, {}, { ...DOWN, silentMs: 600_000 }, DOWN);
  assert.deepEqual(
    [tone, sentence],
    ['critical', 'n2 and n3 have been down for 40 s. 256 partitions have no majority.'],
  );
  assert.match(
    headline({ withoutMajority: 1 }, {}, DOWN, DOWN, DOWN, DOWN).sentence,
    /^4 nodes have .* 1 partition has no/,
  );
});

test('the headline prefers an outage to other problems, and a full disk to a lagging node', () => {
  assert.deepEqual(headline({ problems: [BEHIND, FULL] }, DOWN, {}, {}).more, [FULL, BEHIND]);
  assert.deepEqual(headline({ problems: [BEHIND, FULL] }, {}, {}, { state: 'catching up' }), {
    tone: 'warning',
    sentence: 'n2 has a full disk.',
    advice: 'Free some space; reads and deletes still work.',
    more: [BEHIND],
  });
  assert.equal(headline({ problems: ['the disk is full: free some space'] }, {}).sentence, 'The disk is full.');
});

test('a node that is catching up or rebuilding is shown as busy, not as a warning', () => {
  const late = headline({ problems: [BEHIND] }, {}, {}, { state: 'catching up', missedWrites: 1 });
  assert.deepEqual([late.tone, late.sentence], ['busy', 'n3 is catching up; it lacks at least 1 write.']);
  const rebuilding = headline(
    { problems: ['n1 is rebuilding 9 replicas: wait until it has copied them'] },
    { state: 'rebuilding' },
  );
  assert.deepEqual([rebuilding.tone, rebuilding.sentence], ['busy', 'n1 is rebuilding 9 replicas.']);
});

test('during a membership change, the headline shows its progress or what it waits for, not the lag', () => {
  const moving = headline({ changes: [CHANGE], problems: [BEHIND] }, {}, {}, { state: 'catching up' });
  assert.deepEqual(
    [moving.tone, moving.sentence, moving.more],
    ['busy', 'Change 2 (add n4) has moved 16 of 204 replicas.', []],
  );
  const { tone, sentence, advice } = headline({ changes: [CHANGE, { ...CHANGE, waitsFor: 'free disk space' }] }, {});
  assert.deepEqual(
    [tone, sentence, advice],
    ['warning', 'Change 2 (add n4) is waiting.', 'It waits for free disk space.'],
  );
});

test('the headline reports partitions without a leader as a problem only if the election drags on', () => {
  const problems = ['n1 has no leader for 16 partitions: an election needs a majority'];
  assert.equal(headline({ problems, leaderlessMs: 9000 }, {}).sentence, 'The nodes are electing leaders.');
  assert.equal(headline({ problems, leaderlessMs: 10_000 }, {}).sentence, 'n1 has no leader for 16 partitions.');
  assert.equal(headline({ problems, leaderlessMs: 10_000, changes: [CHANGE] }, {}).tone, 'busy');
  assert.equal(headline({ problems, leaderlessMs: 60_000, changes: [CHANGE] }, {}).tone, 'warning');
});

test('a risk of the placement replaces "All is well", but no other headline', () => {
  const risks = ['losing zone a would leave 4 partitions without a majority: add a node in a third zone'];
  const { tone, advice } = headline({ risks }, {});
  assert.deepEqual([tone, advice], ['warning', 'Add a node in a third zone.']);
  const moving = headline({ risks, changes: [CHANGE] }, {});
  assert.deepEqual([moving.tone, moving.more], ['busy', risks]);
});

test('writes that fail because a node is down are critical, although every partition has a majority', () => {
  const unmet = 'writes at the level all fail in database 1, because n3 is unavailable: start it';
  assert.deepEqual(headline({ problems: [unmet], unmetLevels: [unmet] }, {}, {}, DOWN), {
    tone: 'critical',
    sentence: 'n3 has been down for 40 s. Writes at the level all fail in database 1, because n3 is unavailable.',
    advice: 'Start it.',
    more: [],
  });
  assert.equal(headline({ problems: ['n1 has lost data: restore it'], hasLostData: true }, {}).tone, 'critical');
});
