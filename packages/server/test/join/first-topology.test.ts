/**
 * A listed founder that has lost its disk computes its ring's id and first topology again, possibly under a later
 * release. Never update the expected values: if the planner or the choice of voters changes, `firstTopology` must keep
 * the old behaviour.
 */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { encodeTopology, firstTopology } from '@torc/ring/membership/first-topology';
import { initialShardingLayouts } from '../../src/settings/database-list.ts';
import { membershipFromPeerList, parsePeerList } from '../../src/settings/peer-list.ts';
import { parseReplicas } from '../../src/settings/replicas.ts';

const THREE = ['', '', ''];
const RACKS = ['/rack=a', '/rack=a', '/rack=a/weight=2', '/rack=b/host=x', '/rack=b/host=x', '/rack=b', '/rack=c'];
const DCS = ['/dc=east', '/dc=east', '/dc=east', '/dc=west', '/dc=west', '/dc=west', '/dc=west'];

const RINGS = [
  { factor: '1', founders: THREE, expected: 'torc-7c42080fe262b845 0a53f71a668fea91' },
  { factor: '5', founders: THREE, expected: 'torc-fffcd2bdd9cb4977 1235fc8040e48a00' },
  { factor: '5', founders: RACKS, expected: 'torc-d6c2600a1f3339ee be5d4e9cc81a3c05' },
  { factor: '2', founders: DCS, unsharded: [], expected: 'torc-8d061f27a5ffabff 358695a0c60890d6' },
  { factor: 'west=3,east=2', founders: DCS, expected: 'torc-d1287b2ca822113d 2060569ed42230c5' },
];

for (const { factor, founders, unsharded, expected } of RINGS) {
  test(`${founders.length} founders with --replicas ${factor} create the same ring in every release`, () => {
    const list = parsePeerList(founders.map((attributes, n) => `n${n}=h${n}:17379${attributes}`).join());
    const replicas = parseReplicas(factor);
    const layouts = initialShardingLayouts({ replicas, ...(unsharded && { unsharded }) }, list);
    const ring = membershipFromPeerList(list, 'n0', true, { ...layouts, replicas });
    const bytes = encodeTopology(firstTopology(ring.clusterId, ring.members, ring));
    assert.equal(`${ring.clusterId} ${createHash('sha256').update(bytes).digest('hex').slice(0, 16)}`, expected);
  });
}
