/** Tests repeated failovers in which a leader crashes right after another node has restarted. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LATEST, nodesOf, Story } from '../cluster/story.ts';

function ring(): Promise<Story> {
  return Story.start({ seed: 1, members: nodesOf('a', 3), copies: 3 });
}

test('peers reconnect to a restarted node at once, even after a long downtime', async () => {
  const story = await ring();
  const away = story.sim('a3');
  away.crash('process');
  await story.world.pass(30_000);
  await story.world.settle(away.start());
  await story.until(() => ['a1', 'a2'].every((id) => story.node(id).peers.isConnected(away.actor)), 150);
});

test('increments in flight get their replies through 24 consecutive leader crashes', async () => {
  const story = await ring();
  const increment = { kind: 'increment', db: LATEST, key: 'n', level: 'strict', isPlain: false } as const;
  for (let kills = 0; kills < 24; kills += 1) {
    await story.world.pass(500);
    const others = story.world.members.filter(({ id }) => id !== story.leader('n'));
    for (const other of others) await story.world.settle(other.ask(increment));
    const leader = story.sim(story.leader('n') as string);
    const answers = Promise.all(others.map((other) => other.ask(increment)));
    leader.crash('process');
    for (const { outcome } of await story.world.settle(answers)) assert.equal(outcome, 'applied', `kill ${kills}`);
    await story.world.settle(leader.start());
  }
});
