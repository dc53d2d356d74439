/** Weights, new members with credentials, lost disks, and shrinking back to one node. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { TestCertificateAuthority } from '@torc/testkit/processes/certificates';
import { expectNodeStartFailure } from '@torc/testkit/processes/start-failure';
import {
  TorcRing,
  waitUntilJoined,
  waitUntilReplicasCaughtUp,
  fetchTorcProcessStatus,
} from '@torc/testkit/processes/torc-ring';

const LONG = { timeout: 480_000 };

test('a node that has joined can be given a greater weight, and restarts', LONG, async () => {
  await using ring = await TorcRing.start({ layout: 'sharded' });
  const n4 = await ring.join('n4');
  await ring.run('torc moves --wait && torc weight n4 2 --yes');
  const seats = (await fetchTorcProcessStatus(n4)).ring?.members.map((member) => member.seats) ?? [];
  assert.deepEqual([seats.length, seats.at(-1)], [4, 256]);
  await n4.stop();
  await n4.restart();
});

test('a node with a peer secret grows to three nodes, survives a lost disk, and shrinks to one', LONG, async () => {
  await using ring = new TorcRing();
  const secretOf = (name: string): readonly string[] => {
    writeFileSync(join(ring.place.folder, name), name.repeat(32));
    return ['--peer-secret-file', join(ring.place.folder, name)];
  };
  const standalone = await ring.startStandalone(...secretOf('a'));
  await ring.run('torc put kept 1');
  const unauthenticated = await ring.standby('stranger', ...secretOf('b'));
  assert.match((await ring.run(`torc add 127.0.0.1:${unauthenticated.port} --yes`, 1)).err, /wrong-secret/);
  ring.forget(unauthenticated);
  const n2 = await ring.standby('n2', ...secretOf('a'));
  await ring.run(`torc add 127.0.0.1:${n2.port} --yes`);
  await n2.ready();
  const n3 = await ring.join('n3', ...secretOf('a'));
  await ring.run('torc moves --wait');

  await n3.kill();
  await rm(n3.folder, { recursive: true });
  const asAnother = ['--port', String(n3.port), '--join', `127.0.0.1:${n2.port}`, '--node', 'n9', ...secretOf('a')];
  assert.match(await expectNodeStartFailure(n3.folder, ...asAnother), /address of the member n3.*--node n3/);
  await n3.restart();
  await waitUntilJoined(n3);
  await waitUntilReplicasCaughtUp(ring.nodes);

  const name = (await fetchTorcProcessStatus(standalone)).ring?.node;
  await ring.run(`torc remove ${name} --fewer-copies --yes`);
  await ring.waitUntilRemoved(standalone);
  assert.match(await expectNodeStartFailure(standalone.folder), /was removed from cluster/);
  await ring.run('torc remove n2 --fewer-copies --yes');
  await ring.waitUntilRemoved(n2);
  assert.equal((await ring.run('torc get kept --level strict')).text.trim(), '1');
});

test("a ring's founder is named after its TLS certificate, and new members require its password", LONG, async () => {
  using authority = await TestCertificateAuthority.make();
  await using ring = new TorcRing();
  writeFileSync(join(ring.place.folder, 'password'), 'sesame');
  const login = ['--requirepass-file', join(ring.place.folder, 'password')];
  const tls = async (name: string): Promise<string[]> => ['--tls-cluster', ...(await authority.node(name)).flags];
  await ring.startStandalone(...(await tls('first')), ...login);
  const n2 = await ring.standby('n2', ...(await tls('n2')));
  const torc = 'TORC_PASSWORD=sesame torc';
  assert.match(
    (await ring.run(`${torc} put kept 1 && ${torc} add 127.0.0.1:${n2.port} --yes`)).text,
    /^first +n2 +272/m,
  );
  await n2.ready();
  const n3 = await ring.join('n3', ...(await tls('n3')));
  await ring.run(`${torc} moves --wait`);
  assert.match((await ring.run(`torc get kept --port ${n3.port}`, 2)).err, /NOAUTH/);
  assert.equal((await ring.run(`${torc} get kept --port ${n3.port} --level all`)).text.trim(), '1');
});

test('a standalone node becomes a ring when three nodes join it at the same time', LONG, async () => {
  await using ring = new TorcRing();
  await ring.startStandalone();
  await ring.run('torc put kept 1');
  await Promise.all([ring.join('n2'), ring.join('n3'), ring.join('n4')]);
  await ring.run('torc moves --wait');
  await ring.waitForKeyCount(1);
});
