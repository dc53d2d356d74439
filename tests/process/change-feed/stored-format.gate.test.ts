/** Opens a stored directory of version 5, which has a change feed and a name file. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { StandaloneNode } from '../../support/standalone-node.ts';

const FIXTURE = new URL('fixtures/change-feed-1', import.meta.url);
const NAME_FILE = 'names-0000000001-0';

function cursorOf(version: number): string {
  return readFileSync(new URL(`fixtures/change-feed-${version}.cursor`, import.meta.url), 'utf8').trim();
}

test('stored cursors continue, and the stored name file is used', async () => {
  await using node = await StandaloneNode.start({}, FIXTURE);
  // The entries are older than their retention.
  await node.server.node.feeds.close();
  using client = await RawRespClient.connect(node.port);
  const words = async (...command: string[]): Promise<string> =>
    (replyToText(await client.command(...command)).match(/[^\s[\],"]+/g) ?? []).slice(1).join(' ');
  assert.equal(await words('TORC.FEED', 'READ', cursorOf(1)), '1 write b write a write c delete b');
  assert.equal(await words('TORC.FEED', 'READ', cursorOf(1), 'PREFIX', 'c'), '1 write c');
  assert.equal(await words('TORC.FEED', 'READ', cursorOf(2), 'PREFIX', 'b'), '1 delete b');
  assert.match(await words('TORC.FEED', 'READ', cursorOf(2)), /another prefix/);
  assert.equal(await words('TORC.RANGE', '', 'NOWAIT'), 'a c');
  assert.ok(readdirSync(node.directory).includes(NAME_FILE));
  assert.deepEqual(
    readFileSync(join(node.directory, NAME_FILE)),
    readFileSync(new URL(`${FIXTURE.href}/${NAME_FILE}`)),
  );
});
