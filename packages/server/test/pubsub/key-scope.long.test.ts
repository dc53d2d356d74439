/** With `--key-scope node`, PUBSUB and keyspace events cover one node, so that a cluster client can add them up. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { TorcRing } from '@torc/testkit/processes/torc-ring';
import { RespConnection } from '../differential/pair.ts';
import { formatReplyAsOneLine, type ReplyTree } from '@torc/testkit/clients/reply-tree';

test('each keyspace event is delivered on exactly one node, and a published message on all', {
  skip: skipUnlessTorc,
}, async () => {
  await using ring = await TorcRing.start({
    nodes: 2,
    layout: 'sharded',
    flags: ['--key-scope', 'node', '--notify-keyspace-events', 'E$'],
  });
  await ring.waitUntilBalanced();
  const subscribers = await Promise.all(ring.ports.map((port) => RespConnection.open(port)));
  for (const subscriber of subscribers) await subscriber.send([['SUBSCRIBE', '__keyevent@0__:set', 'end']], 2);
  const writer = await RespConnection.open(ring.node(1).port);
  assert.deepEqual((await writer.send([['PUBSUB', 'NUMSUB', 'end']])).map(formatReplyAsOneLine), ['*[$"end" :"1"]']);
  const keys = Array.from({ length: 40 }, (_, n) => `key${n}`);
  await writer.send([...keys.map((key) => ['SET', key, 'value']), ['PUBLISH', 'end', 'end']]);
  const heard: string[][] = [];
  for (const subscriber of subscribers) {
    const payloads: string[] = [];
    while (payloads.at(-1) !== 'end')
      payloads.push(((await subscriber.send([], 1))[0] as ReplyTree).parts[2]?.text ?? '');
    heard.push(payloads.slice(0, -1));
  }
  for (const { socket } of [writer, ...subscribers]) socket.destroy();
  assert.ok(heard.every(({ length }) => length > 0));
  assert.deepEqual(heard.flat().sort(), keys.sort());
});
