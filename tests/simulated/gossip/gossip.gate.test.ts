/**
 * Tests gossip alone: its guarantees under faults, its cost in small rings, and failure modes known from other systems.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runGossipSimulation } from '@torc/sim/gossip/gossip-run';
import { GossipWorld } from '@torc/sim/gossip/gossip-world';
import {
  measureCrashDetection,
  measureFalseFailureDetections,
  measureMassFailure,
} from '@torc/sim/gossip/measurements';

function warmWorld(nodes: number): { readonly world: GossipWorld; readonly changes: string[] } {
  const world = new GossipWorld({ seed: 1, nodes });
  const changes: string[] = [];
  world.pass(3000);
  world.onHealth = (at, { actor, health }) => void changes.push(`${at}: ${actor} ${health}`);
  return { world, changes };
}

test('under faults, gossip detects crashes, marks no reachable member down, and converges', () => {
  for (let seed = 0; seed < 10; seed += 1) assert.deepEqual(runGossipSimulation(seed), [], `seed ${seed}`);
});

test('all nodes detect a crash within 5 s, and gossip traffic per node is equal at 10 and 100 nodes', () => {
  const [tiny, small, large] = [
    measureCrashDetection(3, 1, 2),
    measureCrashDetection(10, 1, 2),
    measureCrashDetection(100, 1, 1),
  ];
  for (const { allMs } of [tiny, small, large]) assert.ok(allMs < 5000, `${allMs} ms`);
  assert.ok(large.rounds < Math.log2(100));
  assert.ok(large.bytesPerSecond < 1.1 * small.bytesPerSecond);
});

test('no member is suspected at 5 % message loss, or marked down for stalling 2 s out of every 10', () => {
  for (const nodes of [3, 30]) {
    assert.deepEqual(measureFalseFailureDetections(nodes, 1, 30_000, false), { suspected: 0, down: 0 });
    assert.equal(measureFalseFailureDetections(nodes, 1, 30_000, true).down, 0);
  }
});

test('when a quarter of the nodes crash at once, each survivor sends under 60 messages a second', () => {
  const { allMs, maxMessagesPerSecond, falselyDown } = measureMassFailure(60, 1);
  assert.ok(allMs < 10_000 && maxMessagesPerSecond < 60, `${allMs} ms, ${maxMessagesPerSecond} messages a second`);
  assert.equal(falselyDown, 0);
});

test('indirect probes prevent a member from being suspected when only one node cannot reach it', () => {
  const { world, changes } = warmWorld(60);
  const pinged = new Map<number, number>();
  let reports = 0;
  world.onSend = (from, to, { type }) => {
    if (from === 1 && type === 'ping') pinged.set(to, (pinged.get(to) ?? 0) + 1);
    if (to === 1 && type === 'report') reports += 1;
  };
  world.pass(2000);
  const [watched] = [...pinged].sort((a, b) => b[1] - a[1])[0] ?? [];
  world.isCut = (from, to) => (from === 1 && to === watched) || (to === 1 && from === watched);
  world.pass(10_000);
  assert.ok(reports > 0);
  assert.deepEqual(changes, []);
});

test('members that were marked down are marked alive again after restarting with a lower boot counter', () => {
  const { world } = warmWorld(10);
  const victims = world.nodes.slice(0, 5);
  for (const victim of victims) {
    victim.boot = 100;
    world.start(victim);
  }
  world.pass(3000);
  for (const victim of victims) world.crash(victim);
  assert.ok(world.until(() => world.allSeeAs(victims, 'down'), 20_000) < 20_000);
  for (const victim of victims) {
    victim.boot = 0;
    world.start(victim);
  }
  assert.ok(world.until(() => world.allSeeAs(victims, 'alive'), 2000) < 2000);
});

test('a node that receives no messages cannot make other nodes mark a member down', () => {
  const { world, changes } = warmWorld(20);
  // The node receives no messages, but its own are delivered.
  world.isCut = (_, to) => to === 1;
  world.pass(40_000);
  assert.ok(changes.some((change) => /^1: \d+ down/.test(change)));
  assert.deepEqual(
    changes.filter((change) => change.endsWith('down') && !change.startsWith('1:')),
    [],
  );
});

test('a node that resumes after a long pause suspects no other member', () => {
  const { world, changes } = warmWorld(10);
  world.stall(world.node(1), 60_000);
  world.pass(65_000);
  assert.deepEqual(
    changes.filter((change) => !change.includes(': 1 ')),
    [],
  );
  assert.ok(world.allSeeAs(world.nodes, 'alive'));
});

test('a change in the gossiped status of a member reaches all other members', () => {
  const { world } = warmWorld(30);
  const node = world.node(7);
  node.facts = { ...node.facts, freeMiB: 7 };
  const isKnown = (): boolean => world.nodes.every(({ gossip }) => gossip?.entryOf(7)?.facts.freeMiB === 7);
  assert.ok(world.until(isKnown, 5000) < 5000);
});
