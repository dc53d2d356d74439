import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PeerIdentity } from '@torc/base/ports/transport';
import { firstTopology } from '../../src/membership/first-topology.ts';
import { actorIdHandshakeFeature, memberActorIdOf } from '../../src/peers/unknown-peers.ts';

const FIXED = firstTopology('c', [{ id: 'n1', host: 'h', rack: 'r', dc: 'd', weight: 100 }], { partitionBits: 0 });

function peer(node: string, ...features: string[]): PeerIdentity {
  return { clusterId: 'c', node, boot: 1, formatNumber: 4, features };
}

test('a peer is recognized as a member only if both its name and its numeric id match', () => {
  assert.equal(memberActorIdOf(FIXED, peer('n1', actorIdHandshakeFeature(1))), 1);
  assert.equal(memberActorIdOf(FIXED, peer('n1', actorIdHandshakeFeature(2))), undefined);
  assert.equal(memberActorIdOf(FIXED, peer('n1')), undefined);
  assert.equal(memberActorIdOf(FIXED, peer('n2', actorIdHandshakeFeature(1))), undefined);
});
