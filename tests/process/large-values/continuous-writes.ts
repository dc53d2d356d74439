/** The scenario of `continuous-writes.*.test.ts`: clients write the largest values while others use the ring. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { sendCommandOrFail } from '@torc/testkit/clients/every-type';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { TestCertificateAuthority, tlsPortOf } from '@torc/testkit/processes/certificates';
import { ResidentMemoryMeter } from '@torc/testkit/processes/resident-memory-meter';
import { TorcRing } from '@torc/testkit/processes/torc-ring';
import { leadershipOf, OVERHEAD_MIB } from './concurrent-clients.ts';

const MIB = 1024 * 1024;

/** Database 0 is unsharded, and database 1 is sharded. */
const DATABASES = [0, 1];

export interface ContinuousWrites {
  readonly memoryMib: number;
  /** The number of values that are written through each node to each database. */
  readonly valueCount: number;
  /** Whether the peers and the writing client use TLS. */
  readonly usesTls?: boolean;
}

/** Returns a summary of the measurements. */
export async function writeContinuously({ memoryMib, valueCount, usesTls = false }: ContinuousWrites): Promise<string> {
  using authority = usesTls ? await TestCertificateAuthority.make() : undefined;
  const flags = ['--sharded', '1', '--memory', `${memoryMib}mb`];
  if (usesTls) flags.push('--tls-cluster', '--tls-port', '0', '--tls-auth-clients', 'no');
  await using ring = await TorcRing.start({
    flags: [...flags, '--without-majority', 'serve'],
    flagsOf: async ({ name }) => (await authority?.node(name))?.flags ?? [],
  });
  await ring.waitUntilBalanced();
  const leadership = await leadershipOf(ring.nodes);
  const meters = ring.nodes.map(({ pid }) => new ResidentMemoryMeter(pid));
  const logged = ring.nodes.map(({ output }) => output.length);
  const done = new AbortController();
  const bystanders = Promise.all(ring.ports.map((port) => countUntil(port, done.signal)));
  const beganMs = performance.now();
  const written = writeThroughEachNode(ring, valueCount, authority?.cert).finally(() => done.abort());
  await Promise.allSettled([bystanders, written]);
  const eachMs = (performance.now() - beganMs) / (valueCount * DATABASES.length * ring.ports.length);

  for (const [n, { output }] of ring.nodes.entries()) {
    assert.doesNotMatch(output.slice(logged[n]), /"event":"(peer-lost|member-down)"/);
    assert.doesNotMatch(output, /"event":"client-cut"/);
  }
  assert.deepEqual(await leadershipOf(ring.nodes), leadership, 'there was an election, or a command without a leader');
  const [waitsMs] = await Promise.all([bystanders, written]);
  const peakMib = Math.ceil(Math.max(...meters.map(({ peakBytes }) => peakBytes)) / MIB);
  assert.ok(peakMib <= memoryMib + OVERHEAD_MIB, `resident memory reached ${peakMib} MiB`);
  const longestMs = Math.max(...waitsMs);
  return `${eachMs.toFixed(0)} ms per value; others waited up to ${longestMs.toFixed(0)} ms; memory reached ${peakMib} MiB`;
}

/** Sends each node's values as one pipeline, so that the client never waits for the ring. */
async function writeThroughEachNode(ring: TorcRing, valueCount: number, ca: string | undefined): Promise<void> {
  const value = randomBytes(16 * MIB);
  for (const db of DATABASES) {
    for (const node of ring.nodes) {
      const { port } = node;
      using client = await (ca === undefined
        ? RawRespClient.connect(port)
        : RawRespClient.connectTls(tlsPortOf(node), { ca }));
      await sendCommandOrFail(client, 'SELECT', db);
      const keys = Array.from({ length: valueCount }, (_, n) => `${port}:${n}`);
      const replies = await Promise.all(keys.map((key) => client.command('SET', key, value, 'EX', '3600')));
      assert.deepEqual(new Set(replies), new Set(['OK']));
      assert.ok(value.equals((await client.command('GET', `${port}:0`)) as Buffer));
    }
  }
}

/** Increments a counter in each database until the signal is aborted, and returns the longest wait in ms. */
async function countUntil(port: number, signal: AbortSignal): Promise<number> {
  using client = await RawRespClient.connect(port);
  let longestMs = 0;
  for (let count = 1; !signal.aborted; count += 1) {
    for (const db of DATABASES) {
      await sendCommandOrFail(client, 'SELECT', db);
      const beganMs = performance.now();
      assert.equal(await client.command('INCR', `counter:${port}`), count);
      longestMs = Math.max(longestMs, performance.now() - beganMs);
    }
    await delay(20);
  }
  return longestMs;
}
