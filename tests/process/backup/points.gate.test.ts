/** Follows a standalone node, and restores a stored location with recovery points. */
import assert from 'node:assert/strict';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import {
  assertSameContents,
  commandsForEveryType,
  readAllKeys,
  sendCommands,
} from '@torc/testkit/clients/store-contents';
import { FollowedLocation } from '../../support/followed-location.ts';
import { StandaloneNode } from '../../support/standalone-node.ts';

test('a recovery point has the writes before it, and not the flush after it', async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'torc-points-'));
  await using node = await StandaloneNode.start();
  await using location = new FollowedLocation(folder.path);
  await sendCommands(node.port, ...commandsForEveryType(200));
  await location.follow(node.port);
  await sendCommands(node.port, ['LSET', 'list', '100', 'x'], ['DEL', 'zset', 'small'], ['SET', 'new', '1']);
  const [expected, point] = [await readAllKeys(node.port), await location.nextPoint(node.port)];
  await location.restore(point.timeMs, node.port);
  assertSameContents(await readAllKeys(node.port), expected);
});

test('stored recovery points of format 1 are restored', async () => {
  await using node = await StandaloneNode.start();
  const location = new FollowedLocation(fileURLToPath(new URL('fixtures/points-1', import.meta.url)));
  await location.restore(Number.MAX_SAFE_INTEGER, node.port);
  const reads = ['LINDEX list 100', 'LLEN list', 'GETBIT bits 9', 'STRLEN bits', 'EXISTS gone', 'GET new', 'ACL USERS'];
  const replies = await sendCommands(node.port, ...reads.map((line) => line.split(' ')));
  assert.deepEqual(replies.flat().map(replyToText), ['x', '300', '1', '50001', '0', '1', 'app', 'default']);
});
