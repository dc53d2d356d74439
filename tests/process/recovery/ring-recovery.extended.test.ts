/** Tests the recovery of real nodes that stall, or find damaged files. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import {
  FEW_PARTITIONS,
  waitUntilReplicasCaughtUp,
  fetchTorcProcessStatus,
  TorcRing,
} from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';

const MIB = 1024 * 1024;
const LIMIT_MS = 180_000;
const KEYS = Array.from({ length: 120 }, (_, n) => `key-${n}`);
const VALUE = randomBytes(MIB / 16).toString('hex');

function textOf(reply: unknown): string {
  return String(reply);
}

describe('a ring of three', { skip: skipUnlessTorc }, () => {
  let ring: TorcRing;

  /**
   * Asserts that the node returns every key at level `one`, which reads the node's own copy if that copy is complete.
   */
  async function assertHeld(number: number): Promise<void> {
    using client = await RawRespClient.connect(ring.node(number).port);
    await client.command('TORC.LEVEL', 'READ', 'one');
    for (const key of KEYS) {
      const reply = textOf(await client.command('GET', key));
      assert.ok(reply === VALUE, `${key}: ${reply.slice(0, 200)}`);
    }
  }

  before(async () => {
    ring = await TorcRing.start({
      layout: 'sharded',
      flags: [...FEW_PARTITIONS, '--salvage', '--memtable', String(4 * MIB)],
    });
    await waitUntilReplicasCaughtUp(ring.nodes);
  });
  after(() => ring[Symbol.asyncDispose]());

  test('a follower that stalls during writes catches up', async () => {
    using client = await RawRespClient.connect(ring.node(1).port);
    await client.command('TORC.LEVEL', 'write', 'strict');
    process.kill(ring.node(3).pid, 'SIGSTOP');
    try {
      for (const key of KEYS) {
        await until(key, LIMIT_MS, async () => textOf(await client.command('SET', key, VALUE)) === 'OK');
      }
    } finally {
      process.kill(ring.node(3).pid, 'SIGCONT');
    }
    await until('a write reaches all', LIMIT_MS, async () => {
      await client.command('TORC.LEVEL', 'write', 'all');
      const replies = await Promise.all(KEYS.map((key) => client.command('SET', `{${key}}last`, '')));
      return replies.every((reply) => textOf(reply) === 'OK');
    });
    await assertHeld(3);
  });

  test('a node that restarts with a corrupt commit log has all its replicas rebuilt from its peers', async () => {
    const { folder } = ring.node(3);
    const epoch = (await fetchTorcProcessStatus(ring.node(1))).ring?.epoch ?? 0;
    await ring.node(3).stop();
    for (const name of readdirSync(folder).filter((one) => /^log-\d+$/.test(one))) {
      const bytes = readFileSync(join(folder, name));
      if (bytes.length > 108) writeFileSync(join(folder, name), bytes.fill(0xaa, 100, 108));
    }
    await ring.node(3).restart();
    await waitUntilReplicasCaughtUp(ring.nodes);
    const { ring: seen } = await fetchTorcProcessStatus(ring.node(3));
    assert.ok(seen !== undefined && seen.epoch > epoch && (seen.exchanges['complete'] ?? 0) >= seen.partitions);
    await assertHeld(3);
  });

  test('a node with a damaged table still serves every key, and is rebuilt', async () => {
    const { folder } = ring.node(2);
    await ring.node(2).stop();
    for (const name of readdirSync(folder).filter((one) => one.startsWith('table-'))) {
      const bytes = readFileSync(join(folder, name));
      const at = bytes.length >> 1;
      if (at > MIB / 4) writeFileSync(join(folder, name), bytes.fill(0, at, at + 8));
    }
    await ring.node(2).restart();
    await waitUntilReplicasCaughtUp(ring.nodes);
    await assertHeld(2);
    await until(
      'a partition was copied',
      LIMIT_MS,
      async () => (await fetchTorcProcessStatus(ring.node(2))).ring?.exchanges['complete'],
    );
    await waitUntilReplicasCaughtUp(ring.nodes);
    await assertHeld(2);
  });
});
