/**
 * Tests that leadership moves to a peer only if the load is heavy, sustained, and comes almost entirely from that peer.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LeaderColocation } from '../../src/balancing/leader-colocation.ts';

/**
 * Commands per second at node 1. `own` counts those from its own clients, of which it forwards `forwarded`. `from2` and
 * `from3` count those that it serves for nodes 2 and 3.
 */
type Second = readonly [own: number, forwarded: number, from2?: number, from3?: number];

function colocationNodeAfter(...phases: readonly (readonly [seconds: number, load: Second])[]): number | undefined {
  const gathering = new LeaderColocation(1);
  let totals = { own: 0, forwarded: 0 };
  for (const [seconds, [own, forwarded, from2 = 0, from3 = 0]] of phases) {
    for (let second = 0; second < seconds; second += 1) {
      gathering.served(2, from2);
      gathering.served(3, from3);
      totals = { own: totals.own + own, forwarded: totals.forwarded + forwarded };
      gathering.review(0, totals, true);
    }
  }
  return gathering.colocationNode;
}

test('partition leaders move to the node that has received nearly all client commands for three seconds', () => {
  assert.equal(colocationNodeAfter([3, [50, 0, 2000, 50]]), 2);
  assert.equal(colocationNodeAfter([2, [0, 0, 2000]], [2, [0, 0, 0, 2000]]), undefined, 'bursts');
  assert.equal(colocationNodeAfter([9, [0, 0, 190]]), undefined, 'little load');
  assert.equal(colocationNodeAfter([9, [9000, 6000, 3000, 3000]]), undefined, 'clients at all nodes');
});

test('leaders stay on the node that clients use until the clients go idle or also send commands to other nodes', () => {
  const gathered = [3, [3000, 2000]] as const;
  assert.equal(colocationNodeAfter(gathered, [60, [200, 0]], [9, [0, 0, 5]]), 1);
  assert.equal(colocationNodeAfter(gathered, [10, [0, 0]]), undefined, 'they have gone');
  assert.equal(colocationNodeAfter(gathered, [1, [1000, 0, 300, 300]]), undefined, 'others have come');
  assert.equal(colocationNodeAfter([9, [9000, 0]]), undefined, 'clients that find the leaders');
});
