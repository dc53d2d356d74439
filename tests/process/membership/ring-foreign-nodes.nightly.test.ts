/**
 * Tests how a ring treats unsuitable nodes: one with an older protocol, one with an outdated data directory, and
 * copies of a running or paused member.
 */
import assert from 'node:assert/strict';
import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { decodeBye } from '@torc/wire/frame/bye';
import { FRAME_KIND_BYE } from '@torc/wire/frame/frame';
import { FRAME_READY, FrameReader } from '@torc/wire/frame/frame-reader';
import { freePorts } from '@torc/testkit/processes/free-ports';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { redisCliOutput, redisCliMissing } from '@torc/testkit/clients/redis-cli';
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
import { helloFrame, RawPeer } from '@torc/testkit/clients/raw-peer';

const LIMIT_MS = 30_000;
const KEYS = 60;

interface Status {
  readonly ring: {
    readonly clusterId: string;
    readonly epoch: number;
    readonly partitions: number;
    readonly exchanges: Readonly<Record<string, number>>;
  };
}

describe('nodes that a ring must not trust', { skip: skipUnlessTorc || redisCliMissing }, () => {
  let ring: TorcRing;
  let copy: string;
  before(async () => {
    copy = await mkdtemp(join(tmpdir(), 'torc-copy-'));
    ring = await TorcRing.start({ layout: 'sharded', flags: FEW_PARTITIONS });
  });
  after(async () => {
    await ring[Symbol.asyncDispose]();
    await rm(copy, { recursive: true, force: true });
  });

  async function status(number: number): Promise<Status['ring']> {
    return (JSON.parse(await redisCliOutput(ring.node(number).port, 'torc.status')) as Status).ring;
  }

  async function setAll(value: string): Promise<void> {
    using client = await RawRespClient.connect(ring.node(1).port);
    for (let n = 0; n < KEYS; n += 1) assert.equal(replyToText(await client.command('set', `k${n}`, value)), 'OK');
  }

  test('a peer with another protocol version is rejected with that reason, and the ring keeps working', async () => {
    const { clusterId } = await status(1);
    const peerPort = Number(/^n1=[^:]+:(\d+)/.exec(ring.peers)?.[1]);
    const identity = { clusterId, node: 'n2', boot: 99, formatNumber: 1, features: [] };
    for (const version of [0, 2]) {
      const raw = await RawPeer.connect(peerPort);
      raw.socket.write(helloFrame(identity, version));
      await raw.ended;
      const reader = new FrameReader();
      reader.feed(raw.heard);
      assert.equal(reader.next(), FRAME_READY);
      assert.deepEqual(
        [reader.kind, decodeBye(reader.bytes, reader.start, reader.end)],
        [FRAME_KIND_BYE, 'unknown-version'],
      );
    }
    await until('it is in the log', LIMIT_MS, () => /unknown-version/.test(ring.node(1).output));
    assert.equal(await redisCliOutput(ring.node(2).port, 'set', 'a', '1'), 'OK');
    assert.equal(await redisCliOutput(ring.node(1).port, 'get', 'a'), '1');
  });

  test('a node restored from an old copy of its directory cannot vote until its replicas are rebuilt', async () => {
    const node = ring.node(3);
    await setAll('old');
    await node.stop();
    await cp(node.folder, copy, { recursive: true });
    await node.restart();
    await waitUntilJoined(node);
    await setAll('new');
    const { epoch } = await status(1);
    await node.stop();
    await rm(node.folder, { recursive: true });
    await cp(copy, node.folder, { recursive: true });
    await node.restart();
    await until('its replicas lose their votes', LIMIT_MS, async () => (await status(1)).epoch > epoch);
    using client = await RawRespClient.connect(node.port);
    for (let n = 0; n < KEYS; n += 1) assert.equal(replyToText(await client.command('get', `k${n}`)), 'new');
    await waitUntilReplicasCaughtUp(ring.nodes);
    const rebuilt = await status(3);
    assert.ok(rebuilt.epoch >= epoch + 2, 'one epoch took the votes, and a later one gave them back');
    assert.ok((rebuilt.exchanges['complete'] ?? 0) >= rebuilt.partitions, 'every partition was copied');
  });

  test("a node started from a copy of a running member's directory fails, whichever ports it uses", async () => {
    const { port, pid } = ring.node(3);
    const start = (list: string, at: number): Promise<string> =>
      expectNodeStartFailure(copy, '--node', 'n3', '--peers', list, '--port', String(at));
    assert.match(await start(ring.peers, port), /port \d+ or \d+ is taken/);
    const [peer = 0, resp = 0] = await freePorts(2);
    const moved = ring.peers.replace(/n3=.*$/, `n3=127.0.0.1:${peer}/resp=${resp}`);
    const said = await start(moved, resp);
    assert.match(
      said,
      new RegExp(`n3 is already running at 127\\.0\\.0\\.1:${port} as process ${pid}: stop that process first`),
    );
    assert.equal(await redisCliOutput(ring.node(3).port, 'get', 'k1'), 'new');
  });

  test('a paused member stops with an explanation when a copy has taken over its identity', async () => {
    await waitUntilReplicasCaughtUp(ring.nodes);
    const original = ring.node(3);
    await rm(copy, { recursive: true });
    process.kill(original.pid, 'SIGSTOP');
    await cp(original.folder, copy, { recursive: true, filter: (path) => !basename(path).startsWith('LOCK') });
    const [peerPort = 0, port = 0] = await freePorts(2);
    const list = ring.peers.replace(/n3=.*$/, `n3=127.0.0.1:${peerPort}/resp=${port}`);
    await using twin = await TorcProcess.startOn(copy, '--node', 'n3', '--peers', list, '--port', String(port));
    await waitUntilJoined(twin);

    process.kill(original.pid, 'SIGCONT');
    await until('the original ends', LIMIT_MS, () => !original.isRunning);
    assert.equal(original.exitStatus, 1);
    await original.waitForOutput(/torc: stopped because another process is running as this member: n[12] /);

    await waitUntilReplicasCaughtUp([ring.node(1), ring.node(2), twin]);
    using client = await RawRespClient.connect(twin.port);
    assert.equal(replyToText(await client.command('SET', 'k', 'v')), 'OK');
  });
});
