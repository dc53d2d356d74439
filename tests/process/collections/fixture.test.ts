import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkCollections } from '@torc/node/collector/check-collections';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { sendCommandLine } from '@torc/testkit/clients/acl-client';
import { StandaloneNode } from '../../support/standalone-node.ts';
import { FIXTURE_COLLECTIONS, FIXTURE_JSON_DOCUMENTS, FIXTURE_PAGED_STRINGS } from './fixture-contents.ts';

test('a data directory with version 1 of the collection format opens, and has all five types', async () => {
  await using node = await StandaloneNode.start({}, new URL('fixtures/collections-1', import.meta.url));
  using client = await RawRespClient.connect(node.port);
  for (const [line, reply] of FIXTURE_COLLECTIONS.flatMap(({ reads }) => reads)) {
    assert.equal(await sendCommandLine(client, line), reply, line);
  }
  assert.equal(await client.command('DBSIZE'), FIXTURE_COLLECTIONS.length);
  const { broken, unreachable, pages } = checkCollections(node.server.node.engine);
  assert.deepEqual({ broken, unreachable }, { broken: [], unreachable: [] });
  assert.ok(pages > 30);
});

test('a data directory with version 1 of the format of paged strings opens, whatever its page size', async () => {
  await using node = await StandaloneNode.start({}, new URL('fixtures/paged-strings-1', import.meta.url));
  using client = await RawRespClient.connect(node.port);
  for (const [line, reply] of FIXTURE_PAGED_STRINGS.flatMap(({ reads }) => reads)) {
    assert.equal(await sendCommandLine(client, line), reply, line);
  }
  const { engine } = node.server.node;
  assert.deepEqual(checkCollections(engine), { collections: 2, pages: 10, broken: [], unreachable: [] });
  assert.equal(engine.formatVersion, 4);
});

test('a data directory with version 1 of the format of JSON documents opens', async () => {
  await using node = await StandaloneNode.start({}, new URL('fixtures/json-1', import.meta.url));
  using client = await RawRespClient.connect(node.port);
  for (const [line, reply] of FIXTURE_JSON_DOCUMENTS.flatMap(({ reads }) => reads)) {
    assert.equal(await sendCommandLine(client, line), reply, line);
  }
  const { engine } = node.server.node;
  assert.deepEqual(checkCollections(engine), { collections: 2, pages: 2, broken: [], unreachable: [] });
  assert.equal(engine.formatVersion, 6);
});
