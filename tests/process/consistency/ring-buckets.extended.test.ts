/** Tests ring databases that keep concurrent values as siblings, configured with `--bucket db1:siblings`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { waitUntilJoined, TorcRing } from '@torc/testkit/processes/torc-ring';

test('concurrent writes are kept as siblings only in a siblings database, also after a restart', {
  skip: skipUnlessTorc,
}, async () => {
  await using ring = await TorcRing.start({ nodes: 2, flags: ['--bucket', 'db1:siblings'] });
  const node = ring.node(1);
  const answered = new Map<number, number>();
  {
    using client = await RawRespClient.connect(node.port);
    for (const db of [0, 1]) {
      await client.command('SELECT', String(db));
      assert.equal(await client.command('SET', 'cart', 'bread'), 'OK');
      const [context] = (await client.command('TORC.GET', 'cart')) as readonly unknown[];
      for (const value of ['bread milk', 'bread eggs']) {
        await client.command('TORC.PUT', 'cart', value, 'CONTEXT', replyToText(context as never));
      }
      answered.set(db, ((await client.command('TORC.GET', 'cart')) as readonly unknown[]).length - 1);
    }
  }
  assert.deepEqual(
    [...answered],
    [
      [0, 1],
      [1, 2],
    ],
  );
  await node.stop();
  await node.restart();
  await waitUntilJoined(node);
  using client = await RawRespClient.connect(node.port);
  await client.command('SELECT', '1');
  assert.equal(((await client.command('TORC.GET', 'cart', 'LEVEL', 'one')) as readonly unknown[]).length - 1, 2);
});
