/**
 * Tests that a node starts on file systems without hard links, such as exFAT and the shared folders of virtual
 * machines.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { TorcServer } from '../src/server.ts';
import { RawRespClient } from '@torc/testkit/clients/raw-client';

test('on a file system without hard links, a node starts, stores data and restarts', async (context) => {
  const dataDirectory = fs.mkdtempSync(join(tmpdir(), 'torc-no-links-'));
  const refused = context.mock.method(fs, 'linkSync', (from: string) => {
    throw Object.assign(new Error(`EPERM: operation not permitted, link '${from}'`), { code: 'EPERM' });
  });
  syncBuiltinESMExports();
  context.after(() => {
    refused.mock.restore();
    syncBuiltinESMExports();
    fs.rmSync(dataDirectory, { recursive: true });
  });
  const options = { host: '127.0.0.1', port: 0, version: 'test', maxConnections: 10, dataDirectory };
  for (const keys of [0, 1]) {
    const server = await TorcServer.start(options);
    assert.equal(server.recovery.keys, keys);
    const client = await RawRespClient.connect(server.port);
    assert.equal(await client.command('SET', 'k', 'v'), 'OK');
    client.socket.destroy();
    await server.close();
  }
});
