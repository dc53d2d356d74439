/** Each operator mistake and unusual node state gets a specific message, and a refused change has no effect. */
import assert from 'node:assert/strict';
import process from 'node:process';
import { after, before, describe, test } from 'node:test';
import { parseMember } from '@torc/server/settings/peer-list';
import { encodeJoinCandidate } from '@torc/server/join/peer-requests';
import { NodeCredentials } from '@torc/server/node-credentials';
import { PeerPort } from '@torc/server/ports/transport-tcp';
import { freePortRange } from '@torc/testkit/processes/free-ports';
import { expectNodeStartFailure } from '@torc/testkit/processes/start-failure';
import type { TorcProcess } from '@torc/testkit/processes/torc-process';
import { TorcRing, fetchTorcProcessStatus } from '@torc/testkit/processes/torc-ring';
import { InProcessCliSandbox } from '../../support/in-process-cli.ts';

const MIB = 1024 * 1024;

describe('a standalone node', { timeout: 480_000 }, () => {
  const ring = new TorcRing(new InProcessCliSandbox());
  let standalone: TorcProcess;
  let waiting: TorcProcess;
  const refusal = async (line: string): Promise<string> => (await ring.run(`${line} --yes`, 1)).err;
  before(async () => {
    standalone = await ring.startStandalone();
    waiting = await ring.standby('n2');
  });
  after(() => ring[Symbol.asyncDispose]());

  test('torc get explains its failure if the node is suspended, or is still waiting for torc add', async (t) => {
    process.kill(standalone.pid, 'SIGSTOP');
    t.after(() => process.kill(standalone.pid, 'SIGCONT'));
    assert.match(
      (await ring.place.sh('torc get k', standalone.port)).err,
      /did not respond in time: the node may be suspended/,
    );
    assert.match((await ring.place.sh('torc get k', waiting.port)).err, /LOADING .* waiting for torc add/);
  });

  test('torc add explains each kind of wrong address, and gives the remedy', async (t) => {
    const [unused, otherPeerPort] = [await freePortRange(1), await freePortRange(1)];
    const odd = await ring.standby('n3', '--peer-port', String(otherPeerPort));
    t.after(() => odd.kill());
    const at = (port: number): string => `127.0.0.1:${port}`;
    const peer = await freePortRange(1);
    const mistaken = await ring.standby('n4', '--peer-port', String(peer));
    t.after(() => mistaken.kill());
    for (const [address, remedy] of [
      [at(peer), `${at(peer)} is the peer port of n4: use the address ${at(mistaken.port)}@${peer}`],
      [
        at(odd.port),
        `the node at ${at(odd.port)} is waiting to be added, but its peer port is not ${odd.port + 10_000}: give`,
      ],
      [at(standalone.port), `the server at ${at(standalone.port)} is already serving clients`],
      [at(unused), `nothing is listening on ${at(unused)}: start the new node with --standby`],
    ] as const) {
      const said = await refusal(`torc add ${address}`);
      assert.ok(said.includes(remedy), said);
    }
  });

  test('stays standalone if torc add names a node with too little disk space or an older release', async (t) => {
    const port = await freePortRange(1);
    const credentials = new NodeCredentials({}, 'small');
    const keeper = { node: 'small', credentials: credentials.peers, refused: () => {} };
    const small = new PeerPort({ host: ['127.0.0.1'], port: port + 10_000 }, keeper);
    t.after(() => small.close());
    await small.bound;
    const member = parseMember(`small=127.0.0.1:${port + 10_000}`);
    small.authenticator.onRequest = () => encodeJoinCandidate({ member, freeBytes: 100 * MIB });
    assert.match(await refusal(`torc add 127.0.0.1:${port}`), /small would receive .* needs 25\d MiB free/);
    small.authenticator.onRequest = () => encodeJoinCandidate({ member, freeBytes: 1000 * MIB, features: [] });
    assert.match(await refusal(`torc add 127.0.0.1:${port}`), /release 0.5 or older on small is incompatible/);
    const both = `torc add 127.0.0.1:${waiting.port} 127.0.0.1:${port}`;
    assert.match(await refusal(both), /release 0.5 or older on small is incompatible/);
    assert.match(await refusal(`torc add${` 127.0.0.1:${port}`.repeat(32)}`), /small is listed twice/);
    assert.match((await ring.run(`torc add${` 127.0.0.1:${port}`.repeat(33)}`, 2)).err, /at most 32 nodes/);
    small.authenticator.onRequest = () => encodeJoinCandidate({ member, freeBytes: 1000 * MIB });
    assert.match((await ring.run(`${both} --dry-run`)).text, /To move: 544 replicas/);
    assert.equal((await fetchTorcProcessStatus(standalone)).ring, undefined);
  });
});

describe('a ring', { timeout: 480_000 }, () => {
  let ring: TorcRing;
  before(
    async () =>
      (ring = await TorcRing.start({ nodes: 2, flags: ['--partitions', '64'], place: new InProcessCliSandbox() })),
  );
  after(() => ring[Symbol.asyncDispose]());

  test('torc moves pauses, resumes and cancels the addition of a node', async () => {
    const n3 = await ring.standby('n3');
    // A suspended process accepts no replicas, so the change cannot finish before it is paused.
    await ring.run(`torc add 127.0.0.1:${n3.port} --yes --no-wait && kill -STOP ${n3.pid}`);
    assert.match((await ring.run('torc moves pause 1')).text, /change 1 \(add n3\) is paused/);
    assert.match((await ring.run('torc status', 1)).text, /note: change 1 \(add n3\) is paused/);
    assert.match((await ring.run('torc moves RESUME 1')).text, /is running/);
    await ring.run(`torc moves cancel 1 && kill -CONT ${n3.pid}`);
    assert.match((await ring.run('torc moves 1 --wait')).text, /paused[^]*Change 1 \(add n3\) was cancelled/);
    assert.match((await ring.run('torc moves pause 7', 1)).err, /refused/);
    assert.match((await ring.run('torc moves stop 1', 2)).err, /pause, resume or cancel/);
    await n3.kill();
    ring.forget(n3);
  });

  test('torc add prints no replica placement violation when it adds the third member', async () => {
    const n3 = await ring.standby('n3');
    assert.doesNotMatch((await ring.run(`torc add 127.0.0.1:${n3.port} --yes`)).text, /violated/);
    await n3.ready();
  });

  test('shows a member in maintenance as "quiesced" in torc status, until torc quiesce --end', async () => {
    await ring.run(`torc quiesce localhost:${ring.node('n3').port}`);
    assert.match(
      (await ring.place.sh('torc status', ring.servingPorts[0])).text,
      /^n3 +quiesced [^]*n3 is quiesced until/m,
    );
    await ring.run('torc quiesce n3 --end');
    assert.match((await ring.place.sh('torc status', ring.servingPorts[0])).text, /^n3 +up /m);
  });

  test('removes a founding member by its address, and that node logs how to rejoin', async () => {
    const n2 = ring.node('n2');
    assert.match((await ring.run('torc remove 127.0.0.1:1 --yes', 1)).err, /127\.0\.0\.1:1 is not a member/);
    await ring.run(`torc remove 127.0.0.1:${n2.port} --fewer-copies --yes`);
    await ring.waitUntilRemoved(n2);
    const remedy = /n2 was removed from .* an empty directory .*--join/;
    await n2.waitForOutput(remedy);
    assert.match(await expectNodeStartFailure(n2.folder, '--standby', '--node', 'n2'), remedy);
  });
});
