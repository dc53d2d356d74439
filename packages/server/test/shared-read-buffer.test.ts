/** Tests, on the current runtime, that accepted connections read into one shared buffer and still end normally. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { test } from 'node:test';
import { withSharedReadBuffer } from '../src/net/shared-read-buffer.ts';

test('two connections read into one shared buffer, and still pause, resume and close normally', async () => {
  const server = createServer({ allowHalfOpen: true, pauseOnConnect: true });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const arrays = new Set<unknown>();
  const open = async (): Promise<[Socket, Socket, () => string]> => {
    const client = connect(port, '127.0.0.1');
    const [given] = (await once(server, 'connection')) as [Socket];
    const socket = withSharedReadBuffer(given);
    assert.notEqual(socket, given, 'the runtime has no such field any more: reads cost more');
    let text = '';
    socket.on('data', (bytes: Uint8Array, length: number) => {
      arrays.add(bytes);
      text += String.fromCharCode(...bytes.subarray(0, length));
    });
    return [client, socket, () => text];
  };
  const [a, atA, textOfA] = await open();
  const [b, atB, textOfB] = await open();

  a.write('first');
  await once(atA, 'data');
  atA.pause();
  a.write(' second');
  b.write('other');
  await once(atB, 'data');
  assert.equal(textOfA(), 'first');
  atA.resume();
  await once(atA, 'data');
  assert.deepEqual([textOfA(), textOfB(), arrays.size], ['first second', 'other', 1]);

  a.end();
  await once(atA, 'end');
  atA.end('answer');
  assert.equal(String((await once(a, 'data'))[0]), 'answer');
  if (!atA.closed) await once(atA, 'close');
  b.destroy();
  atB.end();
  if (!atB.closed) await once(atB, 'close');
  server.close();
  await once(server, 'close');
});
