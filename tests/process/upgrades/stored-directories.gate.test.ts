/** Opens a data directory that each release left when it was killed. This needs neither git's history nor a network. */
import assert from 'node:assert/strict';
import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { TorcServer } from '@torc/server/server';
import { flatReplyText, sendCommandLine } from '@torc/testkit/clients/acl-client';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { contentsOf, RELEASE_COMMITS } from './stored-contents.ts';

const DATABASES = 16;

for (const release of Object.keys(RELEASE_COMMITS)) {
  test(`a directory of release ${release} opens, with exactly the contents of its table and its log`, async (t) => {
    const dataDirectory = await mkdtemp(join(tmpdir(), 'torc-test-'));
    await cp(new URL(`fixtures/release-${release}`, import.meta.url), dataDirectory, { recursive: true });
    const options = { dataDirectory, host: '127.0.0.1', port: 0, maxConnections: 10, version: '0.0.0' };
    const server = await TorcServer.start(options);
    t.after(async () => {
      await server.close();
      await rm(dataDirectory, { recursive: true });
    });
    using client = await RawRespClient.connect(server.port);
    for (let db = 0; db < DATABASES; db += 1) {
      const contents = contentsOf(release).filter((one) => one.db === db);
      await client.command('SELECT', `${db}`);
      const found = await client.command('KEYS', '*');
      assert.ok(Array.isArray(found));
      assert.deepEqual(found.map(flatReplyText).sort(), contents.flatMap(({ keys }) => keys).sort(), `database ${db}`);
      for (const [line, reply] of contents.flatMap(({ reads }) => reads)) {
        assert.equal(await sendCommandLine(client, line), reply, line);
      }
    }
  });
}
