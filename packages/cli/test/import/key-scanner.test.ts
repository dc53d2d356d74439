/** Tests the scan of a source against a server that gives fixed replies. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { test, type TestContext } from 'node:test';
import type { RdbEvent } from '@torc/rdb/events';
import { ReplyDecoder } from '@torc/wire/resp/reply-decoder';
import { KeyScanner } from '../../src/import/source/scan/key-scanner.ts';
import { ServerConnection } from '../../src/import/source/server-connection.ts';

/** Reads the key `key`. A command that `replies` does not list is answered with OK. */
async function readKey(context: TestContext, replies: Record<string, string>): Promise<RdbEvent[]> {
  const server = createServer((socket) => {
    const decoder = new ReplyDecoder();
    socket.on('error', () => {});
    socket.on('data', (chunk: Buffer) => {
      decoder.push(chunk);
      for (let words = decoder.next(); words !== undefined; words = decoder.next()) {
        const command = (words as Uint8Array[]).map((word) => Buffer.from(word).toString()).join(' ');
        socket.write(`${replies[command] ?? '+OK'}\r\n`);
      }
    });
  }).listen(0, '127.0.0.1');
  context.after(() => server.close());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const connection = await ServerConnection.open({ host: '127.0.0.1', port, credentials: {} });
  context.after(() => connection.close());
  const scanner = await KeyScanner.open(connection, undefined, assert.fail);
  const events: RdbEvent[] = [];
  for await (const batch of scanner.read(connection, 0, [Buffer.from('key')])) events.push(...batch);
  return events;
}

test('a key is not imported without its expiry if the source is busy between two commands', async (context) => {
  const replies: Record<string, string> = {
    'PEXPIRETIME key': '-BUSY Redis is busy running a script',
    'DUMP key': `$13\r\n\0\x01v\x0a${'\0'.repeat(9)}`,
  };
  await assert.rejects(readKey(context, replies), /BUSY/);
});

test('a JSON document is read with JSON.GET if DUMP is forbidden', async (context) => {
  const [begin, document, ...rest] = await readKey(context, {
    'DUMP torc-import-probe': "-NOPERM this user has no permissions to run the 'dump' command",
    'TYPE key': '+ReJSON-RL',
    'PEXPIRETIME key': ':4102444800000',
    'JSON.GET key': '$5\r\n[1.0]',
  });
  const key = { db: 0, name: Buffer.from('key'), expiresAtMs: 4_102_444_800_000 };
  assert.deepEqual([begin, ...rest], [{ kind: 'begin', key, type: 'json' }, { kind: 'end' }]);
  assert.ok(document?.kind === 'document' && !document.isCbor);
  assert.equal(Buffer.from(document.bytes).toString(), '[1.0]');
});
