/** The other ways into a ring that has only a password, and the members that must keep their way in. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { cpSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { protocolFeatures } from '@torc/base/protocol';
import { PEER_PORT_OFFSET } from '@torc/server/settings/peer-list';
import type { NodeStatus } from '@torc/server/status';
import { canLogIn, connectAndLogIn, sendCommandLine, TempSecretFiles } from '@torc/testkit/clients/acl-client';
import { freePorts } from '@torc/testkit/processes/free-ports';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { installEarlierRelease } from '@torc/testkit/processes/release';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { FEW_PARTITIONS, planRing, TorcRing, waitUntilJoined } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import { FRAME_KIND_BYE, FRAME_KIND_HELLO, HEADER_BYTES, writeFrame } from '@torc/wire/frame/frame';
import { FrameReader } from '@torc/wire/frame/frame-reader';
import { encodeHello } from '@torc/wire/frame/hello';

const OPTIONS = { skip: skipUnlessTorc, timeout: 300_000 };
const LIMIT_MS = 60_000;
const PASSWORD = ['--requirepass', 'sesame'];
const REFUSAL = /the ring has a password, and this node lacks it/;

async function ask({ port }: TorcProcess, login: string, line: string): Promise<string> {
  using client = await connectAndLogIn(port, login);
  return await sendCommandLine(client, line);
}

async function assertRefused(...flags: readonly string[]): Promise<void> {
  await using node = await TorcProcess.begin(...flags);
  await assert.rejects(node.ready(), REFUSAL);
}

async function joinFlags({ port: seed }: TorcProcess, name: string, port?: number): Promise<string[]> {
  return ['--node', name, '--port', `${port ?? (await freePorts(1))[0]}`, '--join', `127.0.0.1:${seed}`];
}

function writesToAll(node: TorcProcess, login: string): Promise<unknown> {
  return until('all replicas take a write', LIMIT_MS, async () => {
    using client = await connectAndLogIn(node.port, login);
    await sendCommandLine(client, 'TORC.LEVEL WRITE all');
    return (await sendCommandLine(client, 'SET key value')) === 'OK';
  });
}

/** Sends bytes to a node's peer port, and returns the first bytes of the answer. */
async function answerOfPeerPort({ port }: TorcProcess, bytes: Uint8Array | string): Promise<Buffer> {
  const socket = connect(port + PEER_PORT_OFFSET, '127.0.0.1');
  socket.write(bytes);
  const [answer] = (await once(socket, 'data')) as [Buffer];
  socket.destroy();
  return answer;
}

/** Copies a member's checkpoint as the manual describes, and returns the directory of the copy. */
async function backUp(ring: TorcRing, node: TorcProcess, login: string): Promise<string> {
  assert.equal(await ask(node, login, 'SAVE'), 'OK');
  const copy = join(ring.place.folder, `copy-${node.name}`);
  const [checkpoint = ''] = readdirSync(join(node.folder, 'checkpoints'));
  cpSync(join(node.folder, 'checkpoints', checkpoint), copy, { recursive: true });
  for (const name of ['identity', 'cluster']) cpSync(join(node.folder, name), join(copy, name), { recursive: true });
  return copy;
}

/** Stops a member, and replaces its directory. */
async function restore(node: TorcProcess, copy: string): Promise<void> {
  await node.stop();
  rmSync(node.folder, { recursive: true });
  cpSync(copy, node.folder, { recursive: true });
}

async function changePassword(ring: TorcRing, from: string, to: string): Promise<void> {
  assert.equal(await ask(ring.node(1), from, `CONFIG SET requirepass ${to}`), 'OK');
  await waitForPassword(ring, to);
}

/** Waits until every member has this password, and takes writes. */
async function waitForPassword({ nodes }: TorcRing, password: string): Promise<void> {
  for (const node of nodes) {
    const hasIt = async (): Promise<boolean> =>
      (await canLogIn(node.port, password)) && !(await canLogIn(node.port, 'x'));
    await until(`${node.name} has the password`, LIMIT_MS, hasIt);
    await writesToAll(node, password);
  }
}

function helloFrame(clusterId: string, node: string, protocol: number): Uint8Array {
  const identity = { clusterId, node, boot: 9, formatNumber: 1, features: protocolFeatures(protocol) };
  const hello = encodeHello({ kind: 'urgent', identity });
  const frame = new Uint8Array(HEADER_BYTES + hello.length);
  writeFrame(frame, 0, FRAME_KIND_HELLO, 0, hello, 0, hello.length);
  return frame;
}

test('a password that is set later keeps out every new node, and no member that was down', OPTIONS, async () => {
  await using ring = await TorcRing.start({ flags: FEW_PARTITIONS });
  const [n1, n3] = [ring.node(1), ring.node(3)];
  await until(
    'n3 has a write',
    LIMIT_MS,
    async () => (await ring.place.sh('torc put a 1 --level all', n1.port)).code === 0,
  );
  await n3.kill();
  await ring.run('redis-cli -p $TORC_PORT config set requirepass first');
  assert.equal(await ask(n1, 'first', 'ACL SETUSER app on >app-secret ~* +@all -@admin'), 'OK');
  await Promise.all([n1.restartWith(...n1.flags), n3.restart()]);
  await writesToAll(n1, 'first');

  await n3.kill();
  assert.equal(await ask(n1, 'first', 'ACL SETUSER default resetpass >sesame'), 'OK');
  await n3.restart();
  await writesToAll(n1, 'sesame');
  await until('n3 has the new password', LIMIT_MS, () => canLogIn(n3.port, 'sesame'));

  for (const flags of [[], ['--requirepass', 'first'], ['--requirepass', 'app-secret']])
    await assertRefused(...(await joinFlags(n1, 'n4')), ...flags);
  const standby = await ring.standby('n4');
  for (const change of ['add', 'replace n3']) {
    const line = `TORC_PASSWORD=sesame torc ${change} 127.0.0.1:${standby.port} --yes`;
    assert.match((await ring.place.sh(line, n1.port)).err, /lacks the ring's password.*--requirepass-file/s);
  }
  assert.equal(await ask(n1, 'sesame', 'TORC.MOVES'), '[]');

  const { ring: status } = JSON.parse(await ask(n1, 'sesame', 'TORC.STATUS')) as NodeStatus;
  const question = `TORCAUTH 1 question none n3 n1 ${'0'.repeat(32)}\n`;
  assert.equal(String(await answerOfPeerPort(n1, question)), 'REFUSED needs-password\n');
  for (const protocol of [6, 7]) {
    const reader = new FrameReader();
    reader.feed(await answerOfPeerPort(n1, helloFrame(status?.clusterId ?? '', 'n3', protocol)));
    reader.next();
    assert.equal(reader.kind, FRAME_KIND_BYE);
  }

  await n3.wipe();
  await assertRefused(...n3.flags);
  await assertRefused(...(await joinFlags(n1, 'n3', n3.port)));
  await n3.restartWith(...n3.flags, ...PASSWORD);
  await writesToAll(n1, 'sesame');
  const n5 = await ring.standby('n5', ...PASSWORD);
  await ring.run(`TORC_PASSWORD=sesame torc add 127.0.0.1:${n5.port} --yes --no-wait`);
  await n5.ready();
  await waitUntilJoined(n5);
});

test(
  'a listed member without the password receives nothing, even if it starts before the others',
  OPTIONS,
  async () => {
    const { founders } = await planRing({ flags: FEW_PARTITIONS });
    const flags = (at: number): readonly string[] => founders[at]?.flags ?? [];
    await using n1 = await TorcProcess.begin(...flags(0), ...PASSWORD);
    await using n2 = await TorcProcess.start(...flags(1), ...PASSWORD);
    await n1.ready();
    await until('a write', LIMIT_MS, async () => (await ask(n1, 'sesame', 'SET key value')) === 'OK');
    await assertRefused(...flags(2));

    await Promise.all([n1.stop(), n2.stop()]);
    await using n3 = await TorcProcess.begin(...flags(2));
    await n3.listening();
    await Promise.all([n1.restart(), n2.restart()]);
    await n1.waitForOutput(/"peer-refused".*needs-password/);
    assert.doesNotMatch(n3.output, /users-received|torc joined/);
    await n3.restartWith(...flags(2), ...PASSWORD);
    await writesToAll(n1, 'sesame');
  },
);

test('a founder and a standalone node demand their users, even without an administrator', OPTIONS, async () => {
  using files = new TempSecretFiles();
  const users = ['--aclfile', files.write('users.acl', 'user default on >sesame ~* +@all -acl\n')];
  const [port = 0] = await freePorts(1);
  const founding = ['--bootstrap', '--expect', '2', '--port', `${port}`];
  await using n1 = await TorcProcess.begin(...founding, ...users);
  await assertRefused(...(await joinFlags(n1, 'n2')));
  await using n2 = await TorcProcess.start(...(await joinFlags(n1, 'n2')), ...users);
  await waitUntilJoined(n2);

  await using ring = new TorcRing();
  const standalone = await ring.startStandalone(...PASSWORD);
  const line = `TORC_PASSWORD=sesame torc add 127.0.0.1:${(await ring.standby('n2')).port} --yes`;
  assert.match((await ring.place.sh(line, standalone.port)).err, /lacks the ring's password/);
  assert.doesNotMatch(standalone.output, /ring-founded/);
});

test('a sole founder on an empty disk returns only with the password that its ring has gained', OPTIONS, async () => {
  await using ring = await TorcRing.start({ nodes: 1, flags: ['--partitions', '16'] });
  const [n1, n2] = [ring.node(1), await ring.join('n2')];
  await ring.join('n3');
  await ring.run('torc moves --wait && redis-cli -p $TORC_PORT config set requirepass sesame');
  await n1.wipe();
  await n2.waitForOutput(/"peer-lost"/);
  await assertRefused(...n1.flags);
  await n1.restartWith(...n1.flags, ...PASSWORD);
  await writesToAll(n1, 'sesame');
});

test("a revoked password admits no node, although it is in the members' settings", OPTIONS, async () => {
  const leaked = ['--requirepass', 'leaked'];
  await using ring = await TorcRing.start({ flags: [...FEW_PARTITIONS, ...leaked] });
  const [n1, n3] = [ring.node(1), ring.node(3)];
  await changePassword(ring, 'leaked', 'sesame');
  await assertRefused(...(await joinFlags(n1, 'n4')), ...leaked);
  const line = `TORC_PASSWORD=sesame torc add 127.0.0.1:${(await ring.standby('n4', ...leaked)).port} --yes`;
  assert.match((await ring.place.sh(line, n1.port)).err, /lacks the ring's password/);
  await n3.wipe();
  await assert.rejects(n3.restart(), REFUSAL);
  await n3.restartWith(...n3.flags.map((flag) => (flag === 'leaked' ? 'sesame' : flag)));
  await writesToAll(n1, 'sesame');
});

test('a restored member rejoins after a change of password, or exits with a remedy', OPTIONS, async () => {
  await using ring = await TorcRing.start({ flags: FEW_PARTITIONS });
  const [n1, n2, n3] = [ring.node(1), ring.node(2), ring.node(3)];
  await writesToAll(n1, 'default any');
  await n3.stop();
  const snapshot = join(ring.place.folder, 'snapshot');
  cpSync(n3.folder, snapshot, { recursive: true });
  writeFileSync(join(snapshot, 'cluster/restored'), '');
  await n3.restart();
  await changePassword(ring, 'default any', 'first');
  const checkpoint = await backUp(ring, n3, 'first');
  await changePassword(ring, 'first', 'sesame');
  assert.equal(await ask(n1, 'sesame', 'SET later value'), 'OK');
  await n1.restartWith(...n1.flags);
  for (const copy of [checkpoint, snapshot]) {
    await restore(n3, copy);
    await n3.restart();
    await waitForPassword(ring, 'sesame');
    assert.equal(await ask(n3, 'sesame', 'GET later'), 'value');
  }

  // A start without peers uses up the boots in the copy.
  await Promise.all([n1.stop(), n2.stop(), restore(n3, checkpoint)]);
  await n3.restart();
  await n3.stop();
  await Promise.all([n1.restart(), n2.restart()]);
  await assert.rejects(n3.restart(), REFUSAL);
  await n3.restartWith(...n3.flags, ...PASSWORD);
  await waitForPassword(ring, 'sesame');
});

test('a ring is restored from checkpoints, even if its password changed between or after them', OPTIONS, async () => {
  await using ring = await TorcRing.start({ flags: [...FEW_PARTITIONS, ...PASSWORD] });
  const restoreAll = async (copies: readonly string[], password: string): Promise<void> => {
    await Promise.all(copies.map((copy, at) => restore(ring.node(at + 1), copy)));
    await Promise.all(ring.nodes.map((node) => node.restart()));
    await waitForPassword(ring, password);
    assert.equal(await ask(ring.node(3), password, 'GET saved'), 'value');
  };
  await waitForPassword(ring, 'sesame');
  assert.equal(await ask(ring.node(1), 'sesame', 'SET saved value'), 'OK');
  const copies = await Promise.all(ring.nodes.map((node) => backUp(ring, node, 'sesame')));
  await restoreAll(copies, 'sesame');
  await changePassword(ring, 'sesame', 'second');
  await restoreAll(copies, 'sesame');

  for (const copy of copies) rmSync(copy, { recursive: true });
  await backUp(ring, ring.node(1), 'sesame');
  await changePassword(ring, 'sesame', 'third');
  for (const node of ring.nodes.slice(1)) await backUp(ring, node, 'third');
  await restoreAll(copies, 'third');
});

const { checkout, missing } = installEarlierRelease('c59b188f');

test('a ring of 0.6 with a password is upgraded node by node', {
  ...OPTIONS,
  skip: skipUnlessTorc || missing,
}, async () => {
  await using ring = await TorcRing.start({ checkout, flags: [...FEW_PARTITIONS, ...PASSWORD] });
  assert.equal(await ask(ring.node(1), 'sesame', 'CONFIG SET requirepass changed'), 'OK');
  for (const node of ring.nodes) {
    await node.stop();
    await node.upgrade();
    await writesToAll(node, 'changed');
    assert.match(await ask(node, 'changed', 'CLIENT KILL TYPE pubsub'), /^0$/);
    await assertRefused(...(await joinFlags(node, 'n4')));
  }
});
