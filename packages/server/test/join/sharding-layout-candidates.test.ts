import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  databaseListText,
  initialShardingLayouts,
  type OperatorPinnedShardingLayouts,
  parseDatabaseList,
} from '../../src/settings/database-list.ts';
import { shardingLayoutCandidates } from '@torc/server/join/sharding-layout-candidates';
import { parsePeerList } from '../../src/settings/peer-list.ts';
import { parseReplicas } from '../../src/settings/replicas.ts';

function candidatesOf(count: number, pins: OperatorPinnedShardingLayouts): string[] {
  const members = parsePeerList(Array.from({ length: count }, (_, n) => `n${n}=h${n}:17379`).join());
  const candidates = shardingLayoutCandidates(members, initialShardingLayouts(pins, members));
  assert.equal(new Set(candidates.map(({ clusterId }) => clusterId)).size, candidates.length);
  return candidates.map(({ settings }) => databaseListText(settings.unsharded ?? []));
}

test("a node without sharding flags can also join a ring that uses an earlier release's default sharding", () => {
  assert.deepEqual(candidatesOf(3, {}), ['0-15', '1-15', 'none']);
  assert.deepEqual(candidatesOf(5, {}), ['1-15', 'none']);
});

test('a joining node falls back on other sharding layouts in a fixed order, so two nodes never swap layouts', () => {
  assert.deepEqual(candidatesOf(3, { unsharded: parseDatabaseList('1-15') }), ['1-15', 'none']);
  assert.deepEqual(candidatesOf(3, { unsharded: [] }), ['none']);
  assert.deepEqual(candidatesOf(3, { sharded: [15] }), ['0-14', '0-15', '1-15', 'none']);
});

test('a node with --replicas can join a ring that was created without it, but not the reverse', () => {
  const members = parsePeerList('a=a:17379,b=b:17379,c=c:17379,d=d:17379');
  const idsOf = (text?: string): string[] => {
    const replicas = text === undefined ? undefined : parseReplicas(text);
    const settings = { ...initialShardingLayouts({ replicas }, members), replicas };
    return shardingLayoutCandidates(members, settings).map(({ clusterId }) => clusterId);
  };
  const usual = idsOf();
  assert.deepEqual(idsOf('3'), usual);
  for (const ids of [idsOf('1'), idsOf('5')]) {
    assert.deepEqual(ids.slice(-usual.length), usual);
    assert.ok(!usual.includes(ids[0] ?? ''));
  }
});
