/** Tests that a ring can introduce, rotate and replace its peer credentials node by node, without any write failing. */
import assert from 'node:assert/strict';
import { copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { test } from 'node:test';
import { TestCertificateAuthority, tlsPortOf } from '@torc/testkit/processes/certificates';
import { freePorts } from '@torc/testkit/processes/free-ports';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { expectNodeStartFailure } from '@torc/testkit/processes/start-failure';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import {
  FEW_PARTITIONS,
  waitUntilJoined,
  waitUntilReplicasCaughtUp,
  TorcRing,
} from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';

const LIMIT_MS = 60_000;
const NAMES = ['n1', 'n2', 'n3'] as const;
const [FIRST, SECOND] = ['1'.repeat(32), '2'.repeat(32)];

async function says(node: TorcProcess, what: RegExp, from: number = 0): Promise<void> {
  await until(what.source, LIMIT_MS, () => what.test(node.output.slice(from)));
}

/** Sends INCRs to the node until `work` is done. They use level `strict`, so each needs a majority. */
async function whileCounting({ port }: TorcProcess, work: () => Promise<void>): Promise<void> {
  using client = await RawRespClient.connect(port);
  await client.command('TORC.LEVEL', 'WRITE', 'strict');
  const state = { isDone: false };
  const count = async (): Promise<void> => {
    for (let n = 0; !state.isDone; n += 1) {
      const reply = await client.command('INCR', `count:${n % 20}`);
      assert.equal(typeof reply, 'number', replyToText(reply));
      await sleep(10);
    }
  };
  await Promise.all([count(), work().finally(() => (state.isDone = true))]);
}

test('a running ring switches peer authentication from none to a secret, a new secret, TLS and a new CA', {
  skip: skipUnlessTorc,
}, async () => {
  using authority = await TestCertificateAuthority.make();
  using next = await TestCertificateAuthority.make();
  await using ring = await TorcRing.start({ layout: 'sharded', flags: FEW_PARTITIONS });
  const secretOf = (name: string): string => join(authority.folder, `${name}.secret`);
  const restart = async (at: number, flags: readonly string[]): Promise<void> => {
    const node = ring.node(at + 1);
    await whileCounting(ring.node(((at + 1) % 3) + 1), async () => {
      await node.restartWith('--node', `n${at + 1}`, '--peers', ring.peers, '--port', String(node.port), ...flags);
      await waitUntilJoined(node);
      await waitUntilReplicasCaughtUp(ring.nodes);
    });
  };
  const roll = async (flagsOf: (name: string, at: number) => readonly string[]): Promise<void> => {
    for (const [at, name] of NAMES.entries()) await restart(at, flagsOf(name, at));
  };
  const change = async (at: number, event: RegExp, write: () => unknown): Promise<void> => {
    const from = ring.node(at + 1).output.length;
    await write();
    await says(ring.node(at + 1), event, from);
  };
  const secret = (name: string): string[] => ['--peer-secret-file', secretOf(name)];
  for (const name of NAMES) writeFileSync(secretOf(name), FIRST);
  await roll((name) => [...secret(name), '--peer-auth', 'optional']);
  await roll(secret);

  // One node restarts in the middle of each change, so that connections are opened between nodes with different
  // credential files.
  await Promise.all(
    NAMES.map((name, at) => change(at, /secrets-read/, () => writeFileSync(secretOf(name), `${FIRST}\n${SECOND}\n`))),
  );
  writeFileSync(secretOf('n1'), SECOND);
  await restart(0, secret('n1'));

  const files = await Promise.all(NAMES.map((name) => authority.node(name)));
  const tls = (at: number): string[] => ['--tls-cluster', ...(files[at]?.flags ?? [])];
  await roll((name, at) => [...secret(name), ...tls(at)]);
  await roll((_, at) => tls(at));

  const trust = (text: string): Promise<unknown> =>
    Promise.all(NAMES.map((_, at) => change(at, /certificates-read/, () => writeFileSync(authority.caFile, text))));
  const renew = (at: number): Promise<void> =>
    change(at, /certificates-read/, async () => {
      const { certFile, keyFile } = await next.node(`n${at + 1}`);
      copyFileSync(certFile, files[at]?.certFile ?? '');
      copyFileSync(keyFile, files[at]?.keyFile ?? '');
    });
  await trust(authority.cert + next.cert);
  await renew(0);
  await restart(1, tls(1));
  await Promise.all([renew(1), renew(2)]);
  await trust(next.cert);
  await restart(2, tls(2));
});

test('nodes bootstrap a ring over their peer ports while clients need passwords and TLS', {
  skip: skipUnlessTorc,
}, async () => {
  using authority = await TestCertificateAuthority.make();
  const [one = 0, two = 0, three = 0, peerPort = 0] = await freePorts(4);
  const passwordFile = join(authority.folder, 'password');
  writeFileSync(passwordFile, 'sesame');
  const flags = async (name: string, port: number): Promise<string[]> => [
    ...`--node ${name} --port ${port} --tls-port 0 --tls-auth-clients no --tls-cluster`.split(' '),
    `--requirepass-file=${passwordFile}`,
    ...(await authority.node(name)).flags,
  ];
  const joins = ['--join', `localhost:${one}@${peerPort}`];
  await using n1 = await TorcProcess.begin(
    ...(await flags('n1', one)),
    '--bootstrap',
    '--expect',
    '2',
    '--peer-port',
    `${peerPort}`,
  );
  await says(n1, /^torc forming/m);
  const unauthenticated = await expectNodeStartFailure(
    join(authority.folder, 'data'),
    '--port',
    String(three),
    ...joins,
  );
  assert.match(unauthenticated, /this ring requires peer authentication/);
  await using n2 = await TorcProcess.start(...(await flags('n2', two)), ...joins);
  await Promise.all([waitUntilJoined(n1), waitUntilJoined(n2)]);

  const portsFor = async (client: RawRespClient): Promise<string> => {
    await client.command('AUTH', 'sesame');
    return [...replyToText(await client.command('CLUSTER', 'NODES')).matchAll(/:(\d+)@/g)]
      .map(([, port]) => port)
      .join();
  };
  using plain = await RawRespClient.connect(one);
  using secure = await RawRespClient.connectTls(tlsPortOf(n1), { ca: authority.cert });
  assert.equal(await portsFor(plain), `${one},${two}`);
  const tlsPorts = `${tlsPortOf(n1)},${tlsPortOf(n2)}`;
  await until('TLS ports are named', LIMIT_MS, async () => (await portsFor(secure)) === tlsPorts);

  // A node with a certificate becomes a member of the formed ring.
  await using n3 = await TorcProcess.start(...(await flags('n3', three)), ...joins);
  await waitUntilJoined(n3);
  await until('it is named', LIMIT_MS, async () => (await portsFor(plain)).includes(`${three}`));
});

test('loopback nodes with only a client password can form a ring', { skip: skipUnlessTorc }, async () => {
  using authority = await TestCertificateAuthority.make();
  const [one = 0, two = 0] = await freePorts(2);
  const password = ['--requirepass-file', authority.caFile];
  writeFileSync(authority.caFile, 'sesame');
  await using n1 = await TorcProcess.begin(...password, '--port', `${one}`, '--bootstrap', '--expect', '2');
  await using n2 = await TorcProcess.start(...password, '--port', `${two}`, '--join', `127.0.0.1:${one}`);
  await Promise.all([waitUntilJoined(n1), waitUntilJoined(n2)]);
});
