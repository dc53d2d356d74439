/** The path of a SET stays short. The runtime counts the calls; work that is done once a turn does not count. */
import assert from 'node:assert/strict';
import { Session } from 'node:inspector/promises';
import { test } from 'node:test';
import { positionOf } from '@torc/base/position';
import { LedRing } from '../support/led-ring.ts';
import { encode, RawClient } from '../support/raw-client.ts';
import { until } from '../support/until.ts';

const SETS = 3000;

const AT_LEADER = [
  'server/src/resp/connection.ts',
  'node/src/time/turn-work.ts',
  'server/src/resp/dispatch.ts',
  'server/src/resp/table/command-table.ts',
  'node/src/routing/local-commands.ts',
  'node/src/leader/partitions.ts',
  'server/src/resp/ring/recent-writes.ts',
  'server/src/resp/commands/strings/set.ts',
  'server/src/resp/key-access.ts',
  'node/src/replica/views.ts',
  'node/src/replica/keyspace.ts',
  'node/src/replica/record-store.ts',
  'node/src/time/stamp-source.ts',
  'node/src/replica/running-command.ts',
  'server/src/resp/info/command-stats.ts',
  'server/src/resp/connection/held-replies.ts',
];
const AT_FOLLOWERS = ['node/src/leader/copies/change-list.ts', 'node/src/replica/record-putter.ts'];

/** The files with a function that was called for each SET. */
async function filesPassed(session: Session): Promise<string[]> {
  const { result } = await session.post('Profiler.takePreciseCoverage');
  return result
    .filter(({ functions }) => functions.some(({ ranges }) => (ranges[0]?.count ?? 0) >= SETS))
    .flatMap(({ url }) => /(node\/src|server\/src\/resp)\/.*/.exec(url)?.[0] ?? [])
    .sort();
}

test('a SET passes 16 files of the node and the RESP server at its leader', async (t) => {
  const session = new Session();
  session.connect();
  t.after(() => session.disconnect());
  await session.post('Profiler.enable');
  await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });
  await using ring = await LedRing.start();
  const position = positionOf(Buffer.from('tag'), 0, 3);
  const sets = Buffer.concat(Array.from({ length: SETS }, (_, n) => encode(['SET', `{tag}${n}`, 'value'])));
  const expected = [...AT_LEADER, ...AT_FOLLOWERS].sort();
  let passed: string[] = [];
  // Commands take the long way while leaders move, or while followers have not answered lately.
  await until('a pipeline takes the short way', 60_000, async () => {
    const leader = ring.nodes.find(({ leaders }) => leaders.leads(leaders.partitionAt(0, position) ?? 0));
    if (leader === undefined) return undefined;
    leader.leaders.stepAside();
    using client = await RawClient.connect(leader.port);
    await filesPassed(session);
    await client.command('SET', '{tag}', 'first');
    await client.sendMany(sets, SETS);
    passed = await filesPassed(session);
    return passed.join() === expected.join() || undefined;
  }).finally(() => assert.deepEqual(passed, expected));
});
