/**
 * Tests consistency levels through RESP on three data centres, each with two nodes and one replica of every key: with
 * all data centres up, with one down, and after it returns.
 */
import assert from 'node:assert/strict';
import { before, describe, test } from 'node:test';
import { nodesInDc, type Pipeline, SimRing } from '@torc/testkit/sim-ring';
import { SHARDED } from '../../support/sharded-ring.ts';
import { isCaughtUp } from '../recovery/ring.ts';

const KEYS = 40;
const DCS = ['east', 'south', 'west'] as const;
const MEMBERS = DCS.flatMap((dc) => nodesInDc(dc, 2));
const WEST = ['west1', 'west2'];
const FAILOVER_MS = 5000;

async function setAll(ask: Pipeline, name: string, value: string): Promise<void> {
  for (let n = 0; n < KEYS; n += 1) assert.deepEqual(await ask(`SET ${name}:${n} ${value}`), ['OK'], `${name}:${n}`);
}

async function expectAll(ask: Pipeline, name: string, value: string): Promise<void> {
  for (let n = 0; n < KEYS; n += 1) assert.deepEqual(await ask(`GET ${name}:${n}`), [value], `${name}:${n}`);
}

describe('three data centres with one replica each', () => {
  let ring: SimRing;
  before(async () => {
    ring = await SimRing.start({ ...SHARDED, members: MEMBERS, partitionBits: 4, partitionsPerMember: 0 });
  });

  /** Opens a connection with the given read and write consistency levels. */
  async function at(id: string, read: string, write: string): Promise<Pipeline> {
    const ask = ring.pipeline(id);
    assert.deepEqual(await ask(`TORC.LEVEL READ ${read} WRITE ${write}`), [['read', read, 'write', write]]);
    return ask;
  }

  test('a write at each_quorum is readable from the local replica of every data centre', async () => {
    const ask = await at('east1', 'local_one', 'each_quorum');
    await setAll(ask, 'each', 'v');
    const [[, , , homes]] = (await ask('TORC.PUT each:0 v')) as [[string, string, string, string[]]];
    assert.deepEqual(homes.map((id) => id.slice(0, -1)).sort(), DCS);
    for (const { id } of MEMBERS) {
      for (const level of ['local_one', 'local_quorum']) await expectAll(await at(id, level, level), 'each', 'v');
    }
  });

  test('with one data centre down, local levels and quorum work, and each_quorum writes are rejected', async () => {
    for (const id of WEST) ring.sim(id).crash('process');
    const { peers } = ring.node('east1');
    await ring.world.until(() => WEST.every((id) => !peers.isConnected(ring.sim(id).actor)));
    const local = await at('east1', 'local_quorum', 'local_quorum');
    await setAll(local, 'local', 'east');
    // The other node in this data centre sees the writes too, because the data centre's single replica has them.
    await expectAll(await at('east2', 'local_quorum', 'local_one'), 'local', 'east');
    await expectAll(local, 'each', 'v');

    // Until the failover, a `quorum` write may be stored as a hint on two nodes of one data centre.
    await ring.world.pass(FAILOVER_MS);
    await setAll(await at('south1', 'quorum', 'quorum'), 'most', 'majority');
    await expectAll(await at('east2', 'local_one', 'quorum'), 'most', 'majority');
    const each = await at('south2', 'each_quorum', 'each_quorum');
    assert.match(String(await each('SET each:0 lost')), /^-UNAVAILABLE .*nothing was written/);
    // The leader has the newest value, whichever data centres are up.
    assert.deepEqual(await each('GET each:0'), ['v']);
    assert.deepEqual(await (await at('east1', 'quorum', 'quorum'))('GET each:0'), ['v']);
  });

  test('a data centre that returns catches up, and each_quorum writes succeed again', async () => {
    for (const id of WEST) await ring.startNode(id);
    await ring.world.until(() => isCaughtUp(ring) && WEST.every((id) => ring.node(id).leaders.overview.leads > 0));
    await expectAll(await at('west1', 'quorum', 'quorum'), 'most', 'majority');
    const each = await at('west2', 'each_quorum', 'each_quorum');
    await expectAll(each, 'local', 'east');
    await setAll(each, 'each', 'again');
    await expectAll(await at('south1', 'local_one', 'one'), 'each', 'again');
    // The data centre has caught up with the leaders, so the local replica alone has these writes.
    await expectAll(await at('west1', 'local_one', 'one'), 'local', 'east');
  });
});
