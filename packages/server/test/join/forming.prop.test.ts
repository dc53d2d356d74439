/**
 * Tests bootstrapping and joining with lost replies, crashes and restarts at any step, and duplicate node names. There
 * is never more than one member list, and every member has that list once the faults end.
 */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import * as fc from 'fast-check';
import { memberText } from '../../src/settings/peer-list.ts';
import { BootstrapSimulation, type BootstrapNodeModel, type NodePlan } from './bootstrap-simulation.ts';

type Step = readonly ['start' | 'kill' | 'act' | 'lose', number] | readonly ['pass', number];

const number = fc.nat(5);
const step: fc.Arbitrary<Step> = fc.oneof(
  { weight: 8, arbitrary: fc.tuple(fc.constant('act' as const), number) },
  { weight: 3, arbitrary: fc.tuple(fc.constant('lose' as const), number) },
  { weight: 3, arbitrary: fc.tuple(fc.constant('start' as const), number) },
  { weight: 2, arbitrary: fc.tuple(fc.constant('kill' as const), number) },
  { weight: 2, arbitrary: fc.tuple(fc.constant('pass' as const), fc.nat(5000)) },
);
const steps = fc.array(step, { maxLength: 120 });

function run(world: BootstrapSimulation, plan: readonly Step[], check: () => void): void {
  for (const [what, value] of plan) {
    if (what === 'start') world.start(value);
    else if (what === 'kill') world.kill(value);
    else if (what === 'pass') world.nowMs += value;
    else world.act(value, what === 'lose');
    check();
  }
}

/** Starts the selected nodes, except refused ones, and runs all nodes for a while without losing messages. */
function settle(world: BootstrapSimulation, which: (number: number) => boolean = () => true): void {
  for (let round = 0; round < 60; round += 1) {
    for (let node = 0; node < world.nodes.length; node += 1) {
      if (which(node) && world.nodes[node]?.refusal === undefined) world.start(node);
      world.act(node);
    }
    world.nowMs += 250;
  }
}

function listOf({ stored }: BootstrapNodeModel): string | undefined {
  return stored?.map(memberText).join();
}

function lists(world: BootstrapSimulation): string[] {
  return [...new Set(world.nodes.map(listOf).filter((list) => list !== undefined))];
}

/** Five nodes. n1 bootstraps, n2 and n5 join through n1, n3 joins through n2, and n4 joins through n3. */
const FIVE: readonly NodePlan[] = [
  { name: 'n1', expect: 5 },
  { name: 'n2', join: 0 },
  { name: 'n3', join: 1 },
  { name: 'n4', join: 2 },
  { name: 'n5', join: 0 },
];

/** Steps that complete the cluster before n3 starts. n3 is the only contact that n4 was given. */
const ENDS_WITHOUT_THE_THIRD: Step[] = [
  ['start', 4],
  ['start', 0],
  ['start', 1],
  ['act', 1],
  ['act', 4],
];

describe('bootstrapping and joining a cluster', () => {
  test('two nodes form one cluster if exactly one bootstraps, and none if both or neither do', async () => {
    const pairs: readonly (readonly [lists: number, plans: readonly NodePlan[]])[] = [
      [
        1,
        [
          { name: 'n1', expect: 2 },
          { name: 'n2', join: 0 },
        ],
      ],
      [
        0,
        [
          { name: 'n1', join: 1 },
          { name: 'n2', join: 0 },
        ],
      ],
      // Both nodes are told to bootstrap, so each waits for the other to join.
      [
        0,
        [
          { name: 'n1', expect: 2 },
          { name: 'n2', expect: 2 },
        ],
      ],
    ];
    await fc.assert(
      fc.property(fc.constantFrom(...pairs), steps, ([count, plans], drawn) => {
        const world = new BootstrapSimulation(plans);
        const plan = drawn.map(([what, value]): Step => [what, what === 'pass' ? value : value % 2]);
        run(world, plan, () => assert.ok(lists(world).length <= count));
        settle(world);
        assert.equal(lists(world).length, count);
      }),
      { numRuns: 300 },
    );
  });

  test('under any order of events, nodes never store different member lists, and all get one in the end', async () => {
    await fc.assert(
      fc.property(steps, (plan) => {
        const world = new BootstrapSimulation(FIVE);
        run(world, plan, () => assert.ok(lists(world).length <= 1));
        settle(world);
        assert.equal(lists(world).length, 1);
        assert.ok(world.nodes.every(({ stored }) => stored?.length === 5));
      }),
      { numRuns: 500 },
    );
  });

  test('a node gets the member list from any member when the founder and its join target are gone', () => {
    const world = new BootstrapSimulation(FIVE);
    for (let node = 0; node < 5; node += 1) world.start(node);
    // Run until all nodes have contacted the founder and n5 has the member list. Then kill the founder and n3.
    for (let round = 0; world.nodes[0]?.stored === undefined; round += 1) {
      assert.ok(round < 10);
      for (const node of [1, 2, 3, 4, 0]) world.act(node);
    }
    world.act(4);
    assert.ok(world.nodes[4]?.stored !== undefined && world.nodes[3]?.stored === undefined);
    for (const gone of [0, 2]) world.kill(gone);
    settle(world, (node) => node !== 0 && node !== 2);
    assert.deepEqual(
      world.nodes.map(({ stored }) => stored?.length),
      [5, 5, undefined, 5, 5],
    );
  });

  test('a cluster bootstrapped for three nodes admits three of five, and rejects the other two', async () => {
    await fc.assert(
      fc.property(steps, (plan) => {
        const world = new BootstrapSimulation(
          FIVE.map((node) => (node.expect === undefined ? node : { ...node, expect: 3 })),
        );
        run(world, plan, () => assert.ok(lists(world).length <= 1));
        settle(world);
        const others = world.nodes.filter(({ stored }) => stored === undefined);
        assert.equal(others.length, 2);
        for (const { refusal, plan: own } of others) {
          // A node gets no answer if its only contact was refused and has exited.
          const isToldNothing = refusal === undefined && world.nodes[own.join ?? 0]?.refusal !== undefined;
          if (!isToldNothing) assert.match(refusal?.message ?? '', /not one of the members n1, /);
        }
      }),
      { numRuns: 300, examples: [[ENDS_WITHOUT_THE_THIRD]] },
    );
  });

  test('a second node with the same name is refused, unless the first has died', () => {
    const plans = [
      { name: 'n1', expect: 3 },
      { name: 'n2', join: 0 },
      { name: 'n2', join: 0 },
      { name: 'n3', join: 0 },
    ];
    const world = new BootstrapSimulation(plans);
    settle(world, (node) => node < 3);
    assert.match(
      world.nodes[2]?.refusal?.message ?? '',
      /n2 is already used by the node at 127\.0\.0\.1:7001: choose another --node/,
    );
    world.kill(1);
    settle(world, (node) => node === 0);
    world.nodes[2]?.start();
    settle(world, (node) => node !== 1);
    assert.deepEqual(
      world.nodes.map(({ stored }) => stored?.map(({ respPort }) => respPort)),
      [[7000, 7002, 7003], undefined, [7000, 7002, 7003], [7000, 7002, 7003]],
    );
    // The first node named n2 restarts. It is refused, because that name now belongs to a member at another address.
    settle(world, (node) => node === 1);
    assert.match(world.nodes[1]?.refusal?.message ?? '', /n2 is registered as n2=127\.0\.0\.1:17002/);
  });

  test('two clusters that are bootstrapped side by side stay separate', async () => {
    const plans = [
      { name: 'a1', expect: 3 },
      { name: 'b1', expect: 3 },
      { name: 'n1', join: 0 },
      { name: 'n2', join: 1 },
      { name: 'n3', join: 2 },
      { name: 'n4', join: 3 },
    ];
    await fc.assert(
      fc.property(steps, (plan) => {
        const world = new BootstrapSimulation(plans);
        run(world, plan, () => assert.ok(lists(world).length <= 2));
        settle(world);
        const names = world.nodes.map(({ stored }) => stored?.map(({ node }) => node).join());
        assert.deepEqual(names, ['a1,n1,n3', 'b1,n2,n4', 'a1,n1,n3', 'b1,n2,n4', 'a1,n1,n3', 'b1,n2,n4']);
      }),
      { numRuns: 300 },
    );
  });
});
