/**
 * Tests that a replication stream which ends at the follower also ends at the leader, when a new connection replaces
 * the old one.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Connection } from '@torc/base/ports/transport';
import { InboundConnections } from '../../src/peers/inbound-connections.ts';

test('a new connection from a peer closes its previous one, and the disconnect callback runs once', () => {
  const events: string[] = [];
  const connection = (name: string): Connection => ({
    kind: 'urgent',
    peer: undefined,
    queuedBytes: 0,
    send: () => 'sent',
    close: () => void events.push(`${name} closed`),
  });
  const [live, late] = [connection('live'), connection('late')];
  const inbound = new InboundConnections((actor) => void events.push(`${actor} left`));
  inbound.track(7, live);
  inbound.track(7, live);
  assert.equal(events.length, 0);
  inbound.track(7, late);
  inbound.onClosed(live);
  assert.deepEqual(events, ['live closed', '7 left']);
});
