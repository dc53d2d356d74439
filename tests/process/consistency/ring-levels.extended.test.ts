/** Tests consistency levels on a ring of three processes: with all nodes up, with a majority, and with one node. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { ErrorReply } from '@torc/testkit/clients/reply-reader';
import { FEW_PARTITIONS, waitUntilJoined, TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';

const LIMIT_MS = 60_000;

async function ask(client: RawRespClient, line: string): Promise<string> {
  const reply = await client.command(...line.split(' '));
  return reply instanceof ErrorReply ? `-${reply.message}` : [reply].flat().map(String).join();
}

async function expect(
  client: RawRespClient,
  ...steps: readonly (readonly [line: string, reply: string])[]
): Promise<void> {
  for (const [line, reply] of steps) {
    const text = await ask(client, line);
    assert.equal(text.split(' ')[0], reply, `${line}: ${text}`);
  }
}

async function waitForReply(client: RawRespClient, line: string, reply: string): Promise<void> {
  await until(`${line} answers ${reply}`, LIMIT_MS, async () => (await ask(client, line)) === reply);
}

describe('a ring of three', { skip: skipUnlessTorc }, () => {
  let ring: TorcRing;
  before(async () => (ring = await TorcRing.start({ flags: FEW_PARTITIONS })));
  after(() => ring[Symbol.asyncDispose]());

  test('a write at consistency level ONE is immediately visible through the same node, also to INCR', async () => {
    for (const port of ring.ports) {
      using client = await RawRespClient.connect(port);
      await expect(
        client,
        ['TORC.LEVEL READ one WRITE one', 'read,one,write,one'],
        [`SET k ${port}`, 'OK'],
        ['WAIT 0 0', '0'],
        ['GET k', `${port}`],
        ['INCR k', `${port + 1}`],
        ['WAIT 0 0', '1'],
        ['SET k v EX nonsense', '-ERR'],
        ['TORC.LEVEL WRITE all', 'read,one,write,all'],
        ['SET k v', 'OK'],
        ['WAIT 0 0', '2'],
        ['TORC.PUT k v LEVEL 4', '-LEVEL'],
      );
    }
  });

  test('the only surviving node accepts unconditional writes, and keeps them across its own crash', async () => {
    using client = await RawRespClient.connect(ring.node(1).port);
    await expect(client, ['TORC.LEVEL WRITE all', 'read,quorum,write,all'], ['MSET kept 1 gone 2 changed 3', 'OK']);
    await ring.node(2).kill();
    await ring.waitForFailover();
    await expect(
      client,
      ['SET refused 1', '-UNAVAILABLE'],
      ['TORC.LEVEL WRITE quorum', 'read,quorum,write,quorum'],
      ['INCR n', '1'],
    );
    await ring.node(3).kill();
    await ring.waitForNodesUp(1, 1);
    await expect(
      client,
      ['GET kept', '1'],
      ['DEL gone never', '1'],
      ['MSET changed 4 {t}a 5 {t}b 6', 'OK'],
      ['SETEX timed 1000 seven', 'OK'],
      ['STRLEN timed', '5'],
      ['FLUSHDB', '-UNAVAILABLE'],
      ['INCR n', '-UNAVAILABLE'],
      ['SET refused 1 NX', '-UNAVAILABLE'],
      ['TORC.PUT refused 1 LEVEL strict', '-UNAVAILABLE'],
      ['TORC.GET kept LEVEL strict', '-UNAVAILABLE'],
    );
    const all = ['MGET kept gone changed {t}a {t}b timed n refused', '1,null,4,5,6,seven,1,null'] as const;
    await ring.node(1).kill();
    await ring.node(1).beginRestart();
    await ring.node(1).listening();
    using again = await RawRespClient.connect(ring.node(1).port);
    await waitForReply(again, ...all);
    await Promise.all([2, 3].map((number) => ring.node(number).restart()));
    await waitUntilJoined(ring.node(2));
    using other = await RawRespClient.connect(ring.node(2).port);
    await expect(other, ['TORC.LEVEL READ strict', 'read,strict,write,quorum']);
    await waitForReply(other, ...all);
    assert.ok(Number(await ask(other, 'TTL timed')) > 0);
  });
});

test('with --without-majority refuse, a minority serves only consistency ONE', { skip: skipUnlessTorc }, async () => {
  await using ring = await TorcRing.start({ flags: [...FEW_PARTITIONS, '--without-majority', 'refuse'] });
  using client = await RawRespClient.connect(ring.node(1).port);
  await Promise.all([2, 3].map((number) => ring.node(number).kill()));
  await ring.waitForNodesUp(1, 1);
  await expect(
    client,
    ['SET k 1', '-UNAVAILABLE'],
    ['GET k', '-UNAVAILABLE'],
    ['TORC.LEVEL READ one WRITE one', 'read,one,write,one'],
    ['GET k', 'null'],
    ['SET k 2', 'OK'],
    ['GET k', '2'],
  );
});
