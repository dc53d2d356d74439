/** Settings while a member is away, and the majorities of a fenced data centre, on a ring of processes. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import type { DatabaseStatus } from '@torc/control/status/database-status';
import { connectAndLogIn, sendCommandLine } from '@torc/testkit/clients/acl-client';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { FEW_PARTITIONS, TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import { InProcessCliSandbox } from '../../support/in-process-cli.ts';

const LIMIT_MS = 60_000;
const LIBRARY = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";
const [EAST, WEST] = [
  [1, 2, 3],
  [4, 5],
] as const;

describe('a ring whose east has most members, and half of the replicas', { skip: skipUnlessTorc }, () => {
  let ring: TorcRing;
  before(async () => {
    ring = await TorcRing.start({
      nodes: 5,
      flags: [...FEW_PARTITIONS, '--replicas', 'east=2,west=2'],
      attributesOf: ({ number }) => `/dc=${number <= EAST.length ? 'east' : 'west'}`,
      place: new InProcessCliSandbox(),
    });
  });
  after(() => ring[Symbol.asyncDispose]());

  async function ask(number: number, line: string): Promise<string> {
    using client = await connectAndLogIn(ring.node(number).port, 'default any');
    return await sendCommandLine(client, line);
  }

  test('changes are pending until an absent member has them', { timeout: 240_000 }, async () => {
    await ring.node(3).kill();
    const { text, err } = await ring.run('torc db levels 1 --write strict --json');
    assert.deepEqual((JSON.parse(text) as { databases: DatabaseStatus[] }).databases[1]?.pendingMembers, ['n3']);
    assert.match(err, /database 1 are pending on n3/);
    await ring.run('torc db cache 2 --max 1gb --timeout 100ms', 1);
    assert.equal(await ask(1, 'ACL SETUSER app on >secret'), 'OK');
    using client = await connectAndLogIn(ring.node(1).port, 'default any');
    await client.command('FUNCTION', 'LOAD', LIBRARY);
    assert.match((await ring.run('torc db', 0, ring.node(2))).text, /databases 1, 2 are pending on n3/);
    assert.match(
      (await ring.run('torc status', 1)).text.replaceAll(/\s+/g, ' '),
      /pending on n3, .* default levels, eviction settings, users and function libraries of n1/,
    );

    await Promise.all([ring.run('torc db levels 1 --read strict --timeout 2m'), ring.node(3).restart()]);
    await ring.run('torc converge --wait');
    await until('nothing is pending', LIMIT_MS, async () => {
      return !(await ring.place.sh('torc status', ring.node(1).port)).text.includes('pending on');
    });
  });

  test('the fenced east decides nothing, although it has not heard of the fence', { timeout: 240_000 }, async () => {
    await Promise.all(EAST.map((number) => ring.node(number).kill()));
    await ring.waitForNodesUp(4, WEST.length);
    await ring.run('torc dc fence east --yes', 0, ring.node(4));
    await until('a master', LIMIT_MS, async () => (await ask(4, 'SENTINEL ckquorum mymaster')).startsWith('OK'));
    await Promise.all(WEST.map((number) => ring.node(number).kill()));
    await Promise.all(EAST.map((number) => ring.node(number).restart()));
    await until('the east is connected', LIMIT_MS, async () =>
      /\b3 usable/.test(await ask(1, 'SENTINEL ckquorum mymaster')),
    );

    assert.match(await ask(1, 'SENTINEL ckquorum mymaster'), /^-NOQUORUM/);
    assert.match(await ask(1, 'SENTINEL get-master-addr-by-name mymaster'), /^-IDONTKNOW/);
    assert.match(await ask(1, 'TORC.AUTOSCALE LOOK'), /"coversMostReplicas":false/);
    assert.match(await ask(1, 'FUNCTION FLUSH'), /^-UNAVAILABLE/);
    assert.match(await ask(1, 'ACL DELUSER app'), /^-UNKNOWN/);
    assert.match((await ring.run('torc db levels 1 --write one', 1)).err, /nothing was changed/);
    assert.match((await ring.run('torc weight n2 200 --yes', 1)).err, /may have fenced this node/);
  });
});
