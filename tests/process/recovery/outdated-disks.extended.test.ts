/** Tests real members that continue on an unmarked snapshot of their directory. The cases share one ring. */
import assert from 'node:assert/strict';
import { cpSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { generationOf } from '@torc/cluster/topology/forks';
import { decodeTopologyFile, TOPOLOGY_FILE } from '@torc/ring/membership/topology-file';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import type { TorcProcess } from '@torc/testkit/processes/torc-process';
import { fetchTorcProcessStatus, TorcRing, waitUntilReplicasCaughtUp } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';

const LIMIT_MS = 120_000;
const CLOCK_SET_BACK = 'const now = Date.now; Date.now = () => now() - 7_200_000;';

function textOf(reply: unknown): string {
  return String(reply);
}

async function send(node: TorcProcess, level: string, ...command: string[]): Promise<string> {
  using client = await RawRespClient.connect(node.port);
  await client.command('TORC.LEVEL', 'READ', level, 'WRITE', level);
  return textOf(await client.command(...command));
}

async function expect(node: TorcProcess, level: string, command: string, reply: string): Promise<void> {
  await until(command, LIMIT_MS, async () => (await send(node, level, ...command.split(' '))) === reply);
}

/** Copies the directory of a running node, as a volume snapshot would. */
function takeSnapshot({ folder, pid }: TorcProcess): void {
  process.kill(pid, 'SIGSTOP');
  try {
    cpSync(folder, `${folder}-snapshot`, { recursive: true, filter: (path) => !path.endsWith('.sock') });
  } finally {
    process.kill(pid, 'SIGCONT');
  }
}

async function restoreSnapshot(node: TorcProcess): Promise<void> {
  await node.wipe();
  cpSync(`${node.folder}-snapshot`, node.folder, { recursive: true });
  rmSync(`${node.folder}-snapshot`, { recursive: true });
}

function generationAt({ folder }: TorcProcess): number {
  const { classes } = decodeTopologyFile(readFileSync(join(folder, TOPOLOGY_FILE))) ?? assert.fail('no topology');
  return Math.max(...classes.flatMap(({ placements }) => placements.map(({ number }) => generationOf(number))));
}

/**
 * A proved loss is reported in the background, so the replicas first catch up in the old generation. Until they have
 * been compared in the new one, stopping a node can leave a partition without a complete replica.
 */
async function waitUntilCompared({ nodes }: TorcRing, forked: number): Promise<void> {
  await until('a new generation', LIMIT_MS, () => nodes.every((node) => generationAt(node) > forked));
  await waitUntilReplicasCaughtUp(nodes);
}

/** A member that has just taken part in a new generation checks its disk again, and refuses meanwhile. */
async function acceptLoss(ring: TorcRing): Promise<void> {
  await until('the loss is accepted', LIMIT_MS, () =>
    ring.run('torc recover --accept-loss').then(
      () => true,
      (error: unknown) => {
        assert.match(String(error), /has not determined its recovery status yet/);
        return false;
      },
    ),
  );
}

describe('a ring with an outdated disk', { skip: skipUnlessTorc }, () => {
  let ring: TorcRing;

  before(async () => {
    ring = await TorcRing.start({ flags: ['--partitions', '4', '--tombstone-grace', '1s'] });
    await waitUntilReplicasCaughtUp(ring.nodes);
  });
  after(() => ring[Symbol.asyncDispose]());

  test('a stopped replica saves the write that a snapshot has lost, and status reports it', async () => {
    const [n1, n2, n3] = [ring.node(1), ring.node(2), ring.node(3)];
    await n3.stop();
    takeSnapshot(n2);
    await expect(n1, 'strict', 'SET lost acknowledged', 'OK');
    await n1.stop();
    await restoreSnapshot(n2);
    await Promise.all([n2.restart(), n3.restart()]);
    await expect(n2, 'strict', 'EXISTS lost', '0');
    await n1.restart();
    await n1.waitForOutput(/"event":"lost-writes-saved"/);
    await waitUntilCompared(ring, 0);
    assert.match((await ring.run('torc status', 1, n3)).text, /n1 had acknowledged writes of 1 key/);
    const file = join(n1.folder, 'cluster/lost-writes.jsonl');
    assert.equal(readFileSync(file, 'utf8'), '{"db":0,"key":"lost","type":"string","value":"acknowledged"}\n');
    await ring.run(`torc import ${file}`);
    await expect(n3, 'strict', 'GET lost', 'acknowledged');
    await acceptLoss(ring);
    assert.equal((await fetchTorcProcessStatus(n1)).ring?.lostWrites, undefined);
  });

  test('a replica that is killed right after the lost write saves it too', async () => {
    const [n1, n2, n3] = [ring.node(1), ring.node(2), ring.node(3)];
    await n3.stop();
    takeSnapshot(n2);
    await expect(n1, 'strict', 'SET last acknowledged', 'OK');
    await Promise.all([n1.kill(), n2.kill()]);
    await restoreSnapshot(n2);
    await Promise.all([n2.restart(), n3.restart()]);
    await expect(n2, 'strict', 'EXISTS last', '0');
    const generation = generationAt(n2);
    await n1.restart();
    await waitUntilReplicasCaughtUp(ring.nodes);
    // The write is uncertain, unless n1 had just enough time to store its commit.
    const { lostWrites, uncertainWrites } = (await fetchTorcProcessStatus(n1)).ring ?? {};
    if (lostWrites !== undefined) await waitUntilCompared(ring, generation);
    const file = (lostWrites ?? uncertainWrites)?.file ?? assert.fail('nothing is saved');
    await n1.waitForOutput(new RegExp(`"event":"${lostWrites === undefined ? 'uncertain' : 'lost'}-writes-saved"`));
    assert.ok((await ring.run('torc status', lostWrites === undefined ? 0 : 1, n3)).text.includes(file));
    await ring.run(`torc import --replace ${join(n1.folder, file)}`);
    await expect(n3, 'strict', 'GET last', 'acknowledged');
    await acceptLoss(ring);
    assert.equal((await fetchTorcProcessStatus(n1)).ring?.uncertainWrites, undefined);
  });

  test('a write to a reverted machine with an old clock and no peer survives', async () => {
    const [n1, n2, n3] = [ring.node(1), ring.node(2), ring.node(3)];
    takeSnapshot(n2);
    const laterMs = Date.now() + 3000;
    await until('the horizon moves on', LIMIT_MS, async () => {
      await send(n1, 'strict', 'SET', 'kept', 'before the revert');
      return ((await fetchTorcProcessStatus(n1)).ring?.horizonMs ?? 0) > laterMs;
    });
    await Promise.all([n1.stop(), n3.stop()]);
    await restoreSnapshot(n2);
    process.env['NODE_OPTIONS'] = `--import=data:text/javascript,${encodeURIComponent(CLOCK_SET_BACK)}`;
    await n2.restart().finally(() => delete process.env['NODE_OPTIONS']);
    await expect(n2, 'one', 'SET kept reverted', 'OK');
    await Promise.all([n1.restart(), n3.restart()]);
    await expect(n3, 'strict', 'GET kept', 'reverted');
    await n2.stop();
    await n2.restart();
    await waitUntilReplicasCaughtUp(ring.nodes);
  });

  // This case comes last, because a rebuild moves the stamps a minute ahead of the horizon.
  test('a running peer has a snapshot rebuilt, and no write is lost', async () => {
    const [n1, n2, n3] = [ring.node(1), ring.node(2), ring.node(3)];
    await n3.stop();
    takeSnapshot(n2);
    for (let count = 0; count < 20; count += 1) await expect(n1, 'strict', `SET kept ${count}`, 'OK');
    const epoch = (await fetchTorcProcessStatus(n1)).ring?.epoch ?? 0;
    await restoreSnapshot(n2);
    await Promise.all([n2.restart(), n3.restart()]);
    await until('a rebuild', LIMIT_MS, async () => ((await fetchTorcProcessStatus(n1)).ring?.epoch ?? 0) > epoch);
    await waitUntilReplicasCaughtUp(ring.nodes);
    await expect(n2, 'strict', 'GET kept', '19');
    assert.equal((await fetchTorcProcessStatus(n1)).ring?.lostWrites, undefined);
  });
});
