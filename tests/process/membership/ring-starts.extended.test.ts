/** Tests which nodes may start as members of a ring and which are refused, with real processes and directories. */
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { freePorts } from '@torc/testkit/processes/free-ports';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { expectNodeStartFailure } from '@torc/testkit/processes/start-failure';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { redisCliOutput, redisCliMissing } from '@torc/testkit/clients/redis-cli';
import {
  FEW_PARTITIONS,
  waitUntilJoined,
  waitUntilReplicasCaughtUp,
  TorcRing,
} from '@torc/testkit/processes/torc-ring';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { until } from '@torc/testkit/until';

const LIMIT_MS = 60_000;

function flagsOf(node: string, list: string, port: number): string[] {
  return ['--node', node, '--peers', list, '--port', String(port)];
}

async function inFolder(work: (folder: string) => Promise<void>): Promise<void> {
  const folder = await mkdtemp(join(tmpdir(), 'torc-starts-'));
  try {
    await work(folder);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

describe('members of a ring', { skip: skipUnlessTorc || redisCliMissing }, () => {
  let ring: TorcRing;
  before(async () => (ring = await TorcRing.start({ layout: 'sharded', flags: FEW_PARTITIONS })));
  after(() => ring[Symbol.asyncDispose]());

  test('nodes that start together form one cluster, and a second n1 fails because its ports are in use', async () => {
    const ids = await Promise.all(ring.ports.map((port) => redisCliOutput(port, 'cluster', 'info')));
    const [one, ...others] = ids.map((info) => /torc_cluster_id:(\S+)/.exec(info)?.[1]);
    assert.match(one ?? '', /^torc-[\da-f]{16}$/);
    assert.deepEqual(others, [one, one]);
    await inFolder(async (folder) => {
      assert.match(
        await expectNodeStartFailure(folder, ...flagsOf('n1', ring.peers, ring.node(1).port)),
        /port \d+ or \d+ is taken/,
      );
    });
  });

  test("a member's data directory cannot be started as a standalone node or under another node name", async () => {
    const node = ring.node(3);
    const { folder } = node;
    await redisCliOutput(node.port, 'set', 'a', '1');
    await node.stop();
    assert.match(await expectNodeStartFailure(folder), /belongs to node n3 of cluster torc-/);
    const [peer, resp] = await freePorts(2);
    const list = `other=127.0.0.1:${peer}/resp=${resp}`;
    assert.match(
      await expectNodeStartFailure(folder, '--bootstrap', ...flagsOf('other', list, resp ?? 0)),
      /belongs to node n3, not to other/,
    );
    await node.restart();
    await waitUntilJoined(node);
    assert.equal(await redisCliOutput(node.port, 'get', 'a'), '1');
  });

  test('a standalone directory cannot start as a member, and an empty one needs --bootstrap', async () => {
    const [peer, resp = 0] = await freePorts(2);
    const list = `n1=127.0.0.1:${peer}/resp=${resp}`;
    const standalone = await TorcProcess.start();
    await standalone.stop();
    assert.match(
      await expectNodeStartFailure(standalone.folder, '--bootstrap', ...flagsOf('n1', list, resp)),
      /data of a standalone node/,
    );
    await standalone.remove();
    await inFolder(async (folder) => {
      assert.match(await expectNodeStartFailure(folder, ...flagsOf('n1', list, resp)), /--bootstrap/);
    });
  });

  test('a node of another cluster is refused, and does not affect the ring', async () => {
    const [peer, resp = 0] = await freePorts(2);
    // The foreign node's peer list names this ring's first node as its second member.
    const [first = ''] = ring.peers.split(',');
    const list = `n3=127.0.0.1:${peer}/resp=${resp},${first}`;
    await using foreignNode = await TorcProcess.start('--bootstrap', ...flagsOf('n3', list, resp));
    await until('it is refused', LIMIT_MS, () => /another-cluster/.test(ring.node(1).output));
    assert.ok(!/torc joined/.test(foreignNode.output));
    assert.equal(await redisCliOutput(ring.node(2).port, 'set', 'a', '1'), 'OK');
    assert.match(await redisCliOutput(foreignNode.port, 'set', 'a', '2'), /UNAVAILABLE|UNKNOWN|TIMEOUT/);
    assert.equal(await redisCliOutput(ring.node(1).port, 'get', 'a'), '1');
  });

  test('a hung peer blocks neither requests nor shutdown', async () => {
    process.kill(ring.node(3).pid, 'SIGSTOP');
    try {
      await ring.waitForNodesUp(1, 2);
      for (let n = 0; n < 20; n += 1) assert.equal(await redisCliOutput(ring.node(1).port, 'set', `k${n}`, '1'), 'OK');
      const begunMs = performance.now();
      assert.equal(await ring.node(1).stop(), 0);
      assert.ok(performance.now() - begunMs < 9000, `${Math.round(performance.now() - begunMs)} ms`);
    } finally {
      process.kill(ring.node(3).pid, 'SIGCONT');
    }
    await ring.node(1).restart();
    await waitUntilReplicasCaughtUp(ring.nodes);
    assert.equal(await redisCliOutput(ring.node(3).port, 'get', 'k7'), '1');
  });

  test('a strict write without enough acknowledgements returns UNKNOWN with its id, and can be retried', async () => {
    const others = [ring.node(2), ring.node(3)];
    using client = await RawRespClient.connect(ring.node(1).port);
    const put = async (): Promise<string> => replyToText(await client.command('torc.put', 'k', 'v', 'id', 'order-7'));
    await ring.waitUntilBalanced();
    await client.command('torc.level', 'write', 'strict');
    assert.equal(await client.command('set', 'k', 'before'), 'OK');
    try {
      for (const { pid } of others) process.kill(pid, 'SIGSTOP');
      // Write immediately. No peer has been marked down yet, so the write starts and its outcome is unknown.
      assert.match(await put(), /^UNKNOWN id=order-7 /, 'the third outcome');
      await ring.waitForNodesUp(1, 1);
      assert.match(replyToText(await client.command('set', 'k', 'x')), /^UNAVAILABLE /);
    } finally {
      for (const { pid } of others) process.kill(pid, 'SIGCONT');
    }
    await ring.waitForNodesUp(1, 3);
    const repeated = await until('the key has a leader again', LIMIT_MS, async () => {
      const reply = await put();
      return /^(UNKNOWN id=order-7|UNAVAILABLE) /.test(reply) ? undefined : reply;
    });
    assert.match(repeated, /^\[dot, n[123]:\d+, homes, \[/);
    for (const port of ring.ports) assert.equal(await redisCliOutput(port, 'get', 'k'), 'v');
  });

  test('a node that is killed and restarted rejoins, and INFO shows its incremented restart counter', async () => {
    await ring.node(3).kill();
    await ring.waitForFailover();
    assert.equal(await redisCliOutput(ring.node(1).port, 'set', 'late', '1'), 'OK');
    await ring.node(3).restart();
    await waitUntilJoined(ring.node(3));
    assert.match(await redisCliOutput(ring.node(3).port, 'info', 'torc'), /torc_boot:3\r?\n/);
    assert.equal(await redisCliOutput(ring.node(3).port, 'get', 'late'), '1');
  });
});
