/** Tests the peer port over real sockets, with valid, wrong and missing credentials, and with misbehaving peers. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { pseudoRandomBytes } from '@torc/testkit/conformance/suite';
import { DialerHandshake } from '../../src/peer-auth/handshake.ts';
import {
  type PeerAuthOptions,
  loadPeerCredentials,
  type PeerCredentials,
} from '../../src/peer-auth/peer-credentials.ts';
import { PeerDialer } from '../../src/peer-auth/peer-dialer.ts';
import { SystemClock } from '../../src/ports/clock-system.ts';
import { PeerPort, tcpTransport } from '../../src/ports/transport-tcp.ts';
import { type CertificatePaths, loadCertificates } from '../../src/tls/certificates.ts';
import { DAY_MS, TestCertificateAuthority } from '@torc/testkit/processes/certificates';
import { until } from '@torc/testkit/until';
import { identityOf } from '../transport/conformance-fixtures.ts';
import { helloFrame, RawPeer } from '@torc/testkit/clients/raw-peer';

const LIMIT_MS = 30_000;
const [authority, foreign] = await Promise.all([TestCertificateAuthority.make(), TestCertificateAuthority.make()]);
after(() => {
  for (const one of [authority, foreign]) one[Symbol.dispose]();
});

let files = 0;
function withSecrets(text: string | Buffer, more: PeerAuthOptions = {}): PeerCredentials {
  const peerSecretFile = join(authority.folder, `secret-${(files += 1)}`);
  writeFileSync(peerSecretFile, text);
  return loadPeerCredentials({ peerSecretFile, ...more }, undefined);
}

function withTls(paths: CertificatePaths, more: PeerAuthOptions = {}): PeerCredentials {
  return loadPeerCredentials(
    { tlsCluster: true, ...more },
    loadCertificates({ ...paths, peerCaFile: authority.caFile }),
  );
}

const SECRET = 's'.repeat(32);
const NONE = loadPeerCredentials({}, undefined);
const secret = withSecrets(SECRET);
const [tls1, tls2] = [withTls(await authority.node('n1')), withTls(await authority.node('n2'))];

/** A member that echoes every message. `helloName` makes it claim a false name in its hello. */
class Member implements AsyncDisposable {
  readonly refusals: string[] = [];
  readonly port: PeerPort;
  readonly dialer: PeerDialer;
  taken = 0;
  readonly #clock = new SystemClock();
  readonly #transport: ReturnType<typeof tcpTransport>;
  #target = 0;

  constructor(node: string, credentials: PeerCredentials, helloName: string = node) {
    const refused = (peer: string, why: string): void => void this.refusals.push(`${peer} ${why}`);
    this.port = new PeerPort({ host: '127.0.0.1', port: 0 }, { node, credentials, refused });
    this.port.authenticator.onRequest = (from, question) => `${from} asks ${question}`;
    this.dialer = new PeerDialer(node, credentials);
    this.#transport = tcpTransport({
      clock: this.#clock,
      identity: identityOf(helloName),
      address: node,
      port: this.port,
      dialer: this.dialer,
      book: (name) => ({ host: 'localhost', port: this.#target, node: name }),
      onAuthFailure: refused,
    });
    this.#transport.listen((connection) => {
      this.taken += 1;
      const received = (bytes: Uint8Array, start: number, end: number): void => void connection.send(bytes, start, end);
      return { opened: () => {}, received, drained: () => {}, closed: () => {} };
    });
  }

  /**
   * Sends a large message to `other`. Returns `echo` if the message comes back intact, `pseudoRandomBytes` if it
   * differs, or else the reason why the connection ended.
   */
  async reach(other: Member): Promise<string> {
    this.#target = await other.port.bound;
    const message = pseudoRandomBytes(300_000);
    return new Promise((resolve) => {
      const connection = this.#transport.connect('n2', 'urgent', {
        opened: () => void connection.send(message, 0, message.length),
        received: (bytes, start, end) =>
          resolve(Buffer.from(message).equals(bytes.subarray(start, end)) ? 'echo' : 'noise'),
        drained: () => {},
        closed: resolve,
      });
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#transport.close();
    this.#clock.close();
  }
}

test('members connect only if they have an authentication method in common', async () => {
  const both = (tls: PeerCredentials): PeerCredentials => ({ ...secret, ...tls, methods: ['tls', 'secret'] });
  const optional = (one: PeerCredentials): PeerCredentials => ({ ...one, methods: [...one.methods, 'none'] });
  const kinds = (tls: PeerCredentials): PeerCredentials[] => [
    NONE,
    secret,
    tls,
    both(tls),
    optional(secret),
    optional(tls),
  ];
  for (const ours of kinds(tls1)) {
    for (const theirs of kinds(tls2)) {
      await using n1 = new Member('n1', ours);
      await using n2 = new Member('n2', theirs);
      const isCommon = ours.methods.some((method) => theirs.methods.includes(method));
      const place = { host: '127.0.0.1', port: await n2.port.bound };
      const asked = await n1.dialer.ask(place, 'why', AbortSignal.timeout(LIMIT_MS)).catch(() => undefined);
      assert.deepEqual(
        [await n1.reach(n2), n2.taken, asked],
        isCommon ? ['echo', 1, { node: 'n2', answer: 'n1 asks why' }] : ['refused', 0, undefined],
        `${ours.methods.join()} to ${theirs.methods.join()}`,
      );
    }
  }
});

test('a node with a wrong certificate fails the handshake, on either side', async () => {
  const wrong = async (name: string): Promise<readonly (readonly [PeerCredentials, RegExp])[]> => [
    [withTls(await foreign.node(name)), /not signed by a CA/],
    [withTls(await authority.node(name, { endsMs: Date.now() - DAY_MS })), /has expired/],
    [withTls(await authority.node('n3')), /wrong-certificate/],
    [withTls(await authority.client(name)), /wrong-certificate|lacks the required key usage/],
  ];
  for (const [credentials, why] of await wrong('n1')) {
    await using n1 = new Member('n1', credentials);
    await using n2 = new Member('n2', tls2);
    assert.deepEqual([await n1.reach(n2), n2.taken], ['refused', 0]);
    assert.match(n2.refusals.join(), why);
  }
  for (const [credentials, why] of await wrong('n2')) {
    await using n1 = new Member('n1', tls1);
    await using n2 = new Member('n2', credentials);
    assert.deepEqual([await n1.reach(n2), n2.taken], ['refused', 0]);
    assert.match(n1.refusals.join(), why);
  }
});

test('a node with a valid certificate is refused if it claims another name', async () => {
  await using n2 = new Member('n2', tls2);
  await using liar = new Member('n1', tls1, 'n3');
  assert.deepEqual([await liar.reach(n2), n2.taken], ['wrong-peer', 0]);
});

test('a handshake that was recorded on the wire is refused when it is replayed', async () => {
  await using n2 = new Member('n2', secret);
  const port = await n2.port.bound;
  const sent: string[] = [];
  const opening = { purpose: 'frames', method: 'secret', from: 'n1', to: 'n2', nonce: 'a'.repeat(32) } as const;
  const handshake = new DialerHandshake(opening, { secrets: [SECRET] });
  const lastLine = async (second: (challenge: string) => string): Promise<string> => {
    const raw = await RawPeer.connect(port);
    const line = (number: number): Promise<string> =>
      until('a line', LIMIT_MS, () => Buffer.from(raw.heard).toString().split('\n').slice(0, -1)[number]);
    raw.socket.write(`${handshake.firstLine}\n`);
    sent.push(second(await line(0)));
    raw.socket.write(`${sent.at(-1)}\n`);
    return line(1).finally(() => raw.socket.destroy());
  };
  assert.match(await lastLine((challenge) => handshake.receive(challenge).say ?? ''), /^WELCOME n2 /);
  assert.equal(await lastLine(() => sent[0] ?? ''), 'REFUSED wrong-secret');
});

test('garbage, oversized input and silence close only their own connections, while members connect', async () => {
  const credentials = { ...secret, ...tls2, methods: ['tls', 'secret'] } as const;
  await using n1 = new Member('n1', tls1);
  await using n2 = new Member('n2', credentials);
  const port = await n2.port.bound;
  const opening = `TORCAUTH 1 frames secret n1 n2 ${'0'.repeat(32)}\n`;
  const beginnings = ['', 'T', 'TORC', opening, '\x16\x03\x01', '\x16\x03\x01\x00\x20'].map((text) =>
    Buffer.from(text, 'latin1'),
  );
  const said = beginnings.flatMap((beginning) => [
    beginning,
    Buffer.concat([beginning, Buffer.alloc(1_000_000, 'a')]),
    ...Array.from({ length: 30 }, (_, seed) => Buffer.concat([beginning, pseudoRandomBytes(1 + seed * 7, seed + 1)])),
  ]);
  const unknownPeers = await Promise.all(
    [...said, helloFrame(identityOf('n1')), ...Array.from({ length: 200 }, () => Buffer.alloc(0))].map(
      async (bytes) => {
        const raw = await RawPeer.connect(port);
        raw.socket.write(bytes);
        return raw;
      },
    ),
  );
  assert.equal(await n1.reach(n2), 'echo');
  await Promise.all(unknownPeers.map((raw) => raw.ended));
  assert.equal(n2.taken, 1);
});

test('a secrets file may have comments, CRLF or UTF-16, and an invalid one gives a specific error', () => {
  const written = `\uFEFF# of the ring\r\n\r\n  ${SECRET} \r\n`;
  for (const bytes of [written, Buffer.from(written, 'utf16le')]) {
    assert.deepEqual(withSecrets(bytes).secrets?.value, [SECRET]);
  }
  assert.throws(() => withSecrets('\n'), /contains no secret/);
  assert.throws(
    () => withSecrets(`${SECRET}\nhunter2`),
    /line 2: a secret must have at least 32 characters;(?!.*hunter2)/,
  );
  assert.throws(() => withSecrets(`${SECRET}\n`.repeat(5)), /the maximum is 4/);
});
