/** Tests the logging of failure verdicts reached through gossip. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RingStats } from '@torc/control/ring-api';
import { gossipLogger } from '../../src/log/gossip-logger.ts';

test('gossip logs member-down, member-alive and a refuted failure report once each, but no mere suspicion', () => {
  const lines: unknown[] = [];
  const watch = gossipLogger({ emit: (event, fields) => void lines.push([event, fields]) });
  for (const [at, health] of ['alive', 'suspect', 'down', 'down', 'alive', 'alive'].entries()) {
    const gossip = { health, accusers: ['n1', 'n3'], silentMs: 4000 };
    const figures = { gossip: { denials: at < 4 ? 0 : 1 }, members: [{ actor: 2, node: 'n2', gossip }] };
    watch(figures as unknown as RingStats, 1000 * at);
  }
  assert.deepEqual(lines, [
    ['member-down', { peer: 'n2', accusers: 'n1,n3', silentMs: 4000 }],
    ['accusation-denied', { denials: 1 }],
    ['member-alive', { peer: 'n2', downMs: 2000 }],
  ]);
});
