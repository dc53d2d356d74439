/** Tests a node's TLS port: client authentication, certificate status, and renewal while connections are open. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect as connectPlain, createServer, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { after, before, describe, test } from 'node:test';
import { connect, type ConnectionOptions, type TLSSocket } from 'node:tls';
import { MultiAddressListener } from '@torc/server/net/listen';
import { loadCertificates } from '@torc/server/tls/certificates';
import { TlsAcceptor } from '@torc/server/tls/tls-acceptor';
import {
  DAY_MS,
  TestCertificateAuthority,
  tlsPortOf,
  type IssuedCertificateFiles,
} from '@torc/testkit/processes/certificates';
import { freePorts } from '@torc/testkit/processes/free-ports';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { encodeCommandAsResp, RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { until } from '@torc/testkit/until';

const LIMIT_MS = 30_000;

async function ping(port: number, options: ConnectionOptions): Promise<string> {
  using client = await RawRespClient.connectTls(port, options);
  return replyToText(await client.command('PING'));
}

describe('the TLS port', { skip: skipUnlessTorc }, () => {
  let authority: TestCertificateAuthority;
  let other: TestCertificateAuthority;
  let own: IssuedCertificateFiles;
  let app: IssuedCertificateFiles;
  let node: TorcProcess;
  let port = 0;
  before(async () => {
    [authority, other] = await Promise.all([TestCertificateAuthority.make(), TestCertificateAuthority.make()]);
    [own, app] = await Promise.all([authority.node('n1'), authority.client('app')]);
    node = await TorcProcess.start('--tls-port', '0', '--metrics-port', '0', ...own.flags);
    port = tlsPortOf(node);
  });
  after(async () => {
    await node.remove();
    for (const one of [authority, other]) one[Symbol.dispose]();
  });

  test('works alongside the plain port, with TLS 1.2 and 1.3, large values and long pipelines', async () => {
    using plain = await RawRespClient.connect(node.port);
    for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const) {
      using client = await RawRespClient.connectTls(port, { ...app.pem, maxVersion });
      const value = randomBytes(300_000);
      assert.equal(replyToText(await client.command('SET', 'k', value)), 'OK');
      const replies = await client.sendMany(
        Buffer.concat(Array.from({ length: 40 }, () => encodeCommandAsResp(['GET', 'k']))),
        40,
      );
      for (const reply of [...replies, await plain.command('GET', 'k')]) assert.ok(value.equals(reply as Buffer));
    }
  });

  test('answers a client that has half-closed', async () => {
    using client = await RawRespClient.connectTls(port, app.pem);
    const reply = client.command('SET', 'last', 'word');
    client.socket.end();
    assert.equal(replyToText(await reply), 'OK');
  });

  test('rejects a client with no certificate, a foreign or expired one, or no TLS', async () => {
    const ca = authority.cert;
    const expired = await authority.client('old', { endsMs: Date.now() - DAY_MS });
    for (const options of [{ ca }, { ...(await other.client('app')).pem, ca }, expired.pem]) {
      await assert.rejects(ping(port, options));
    }
    using plain = await RawRespClient.connect(port);
    await assert.rejects(plain.command('PING'));
    using client = await RawRespClient.connectTls(port, app.pem);
    assert.match(replyToText(await client.command('INFO', 'torc')), /torc_tls_handshakes_failed:4\r/);
    await node.waitForOutput(
      /"event":"handshake-failed","client":"127.0.0.1","why":"the remote side sent no certificate"/,
    );
  });

  test('loads a renewed certificate without dropping connections, and reports the days until it expires', async () => {
    using open = await RawRespClient.connectTls(port, app.pem);
    assert.match(
      replyToText(await open.command('INFO')),
      /torc_tls_certificate_days:100\r\ntorc_tls_authority_days:1000\r/,
    );
    await authority.node('n1', { endsMs: Date.now() + 5.5 * DAY_MS });
    await until('it is read', LIMIT_MS, () => node.output.includes('"certificates-end","days":5'));
    assert.match(replyToText(await open.command('TORC.STATUS')), /"tls":\{"certificateDays":5,"authorityDays":1000\}/);
    using later = await RawRespClient.connectTls(port, app.pem);
    const [first, second] = [open, later].map(({ socket }) => (socket as TLSSocket).getPeerCertificate().serialNumber);
    assert.notEqual(first, second);
    const metrics = await fetch(/^torc metrics (\S+)/m.exec(node.output)?.[1] ?? '');
    assert.match(await metrics.text(), /^torc_tls_days_left\{of="certificate"\} 5$/m);
  });

  test('can replace the plain port, with optional client certificates', async () => {
    const [only = 0] = await freePorts(1);
    await using tlsOnly = await TorcProcess.start(
      '--tls-port',
      `${only}`,
      '--tls-auth-clients',
      'optional',
      ...own.flags,
    );
    const ca = authority.cert;
    assert.equal(tlsOnly.port, only);
    assert.deepEqual([await ping(only, { ca }), await ping(only, app.pem)], ['PONG', 'PONG']);
    await assert.rejects(ping(only, { ...(await other.client('app')).pem, ca }));
    using silent = await RawRespClient.connect(only);
    assert.equal(await tlsOnly.stop(), 0, 'a handshake that never comes does not hold up a stop');
    await silent.closed;
  });

  test('--tls-connection-rate delays the handshakes of simultaneous clients, and rejects none', async () => {
    await using paced = await TorcProcess.start('--tls-port', '0', '--tls-connection-rate', '4', ...own.flags);
    const beganMs = performance.now();
    const replies = await Promise.all(Array.from({ length: 9 }, () => ping(tlsPortOf(paced), app.pem)));
    const tookMs = performance.now() - beganMs;
    assert.deepEqual(new Set(replies), new Set(['PONG']));
    // A busy machine can only lengthen the eight intervals of 250 ms.
    assert.ok(tookMs > 1900, `nine handshakes took ${tookMs} ms`);
  });

  test('at the connection limit, a client from a known IP address evicts an idle unauthenticated one', async () => {
    await using small = await TorcProcess.start('--tls-port', '0', '--max-connections', '4', ...own.flags);
    const tlsPort = tlsPortOf(small);
    using first = await RawRespClient.connectTls(tlsPort, app.pem);
    const silent = [1, 2, 3].map(() =>
      connectPlain({ host: '127.0.0.1', port: tlsPort, localAddress: '127.0.0.2' }).on('error', () => {}),
    );
    await until('it is full', LIMIT_MS, async () => replyToText(await first.command('INFO')).includes('waiting:3'));
    await assert.rejects(
      ping(tlsPort, {
        ...app.pem,
        socket: connectPlain({ host: '127.0.0.1', port: tlsPort, localAddress: '127.0.0.3' }),
      }),
    );
    assert.equal(await ping(tlsPort, app.pem), 'PONG');
    for (const socket of silent) socket.destroy();
  });
});

test('a resumed TLS session counts as having a client certificate only if the original session had one', async () => {
  using authority = await TestCertificateAuthority.make();
  const acceptor = new TlsAcceptor(loadCertificates(await authority.node('n1')), 'optional', 'clients');
  const answer = async (socket: Socket): Promise<void> => {
    const outcome = await acceptor.accept(socket);
    if ('socket' in outcome) outcome.socket.end(`${outcome.socket.isSessionReused()} ${outcome.hasCertificate}`);
  };
  const listeners = new MultiAddressListener(() => createServer((socket) => void answer(socket)));
  const port = await listeners.listen(['127.0.0.1'], 0);
  const resumed = async (options: ConnectionOptions): Promise<string> => {
    const first = connect({ host: '127.0.0.1', port, ...options }).resume();
    const [session] = (await once(first, 'session')) as [Buffer];
    return text(connect({ host: '127.0.0.1', port, ca: options.ca, session }));
  };
  const outcomes = [await resumed((await authority.client('app')).pem), await resumed({ ca: authority.cert })];
  await listeners.close();
  assert.deepEqual(outcomes, ['true true', 'true false']);
});
