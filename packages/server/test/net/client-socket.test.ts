/** The progress of a client that reads one large reply must be visible, or the node would disconnect it as stalled. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { connect, createServer, type TLSSocket } from 'node:tls';
import { TestCertificateAuthority } from '@torc/testkit/processes/certificates';
import { queuedBytesOf } from '../../src/net/client-socket.ts';

const MIB = 1024 * 1024;

test('the queued bytes of a TLS socket fall during one large write', async (t) => {
  using authority = await TestCertificateAuthority.make();
  const { pem } = await authority.node('n1');
  const server = createServer(pem).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const client = connect({ host: '127.0.0.1', port: (server.address() as AddressInfo).port, ca: pem.ca });
  const [socket] = (await once(server, 'secureConnection')) as [TLSSocket];
  t.after(() => [socket.destroy(), client.destroy()]);
  socket.write(new Uint8Array(32 * MIB));
  let readBytes = 0;
  for await (const chunk of client.iterator({ destroyOnReturn: false })) {
    readBytes += (chunk as Buffer).length;
    if (readBytes >= 8 * MIB) break;
  }
  assert.ok(queuedBytesOf(socket) < 25 * MIB, `${queuedBytesOf(socket)} bytes are queued`);
});
