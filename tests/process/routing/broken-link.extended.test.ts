/** With real processes and mutual TLS, a broken link to the leader is relayed, reported, and used again later. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { NodeStatus } from '@torc/server/status';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { NemesisRing, runTorc } from '@torc/testkit/nemesis/faults/ring';
import { TestCertificateAuthority } from '@torc/testkit/processes/certificates';
import { FEW_PARTITIONS } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';

const WITHIN_MS = 90_000;

test('all nodes serve while the link between two leaders drops every packet', { timeout: 400_000 }, async (t) => {
  const ring = new NemesisRing();
  t.after(() => ring.remove(false));
  using authority = await TestCertificateAuthority.make();
  await ring.start({
    hasProxies: true,
    layout: 'sharded',
    flags: [...FEW_PARTITIONS, '--tls-cluster'],
    flagsOf: async ({ name }) => (await authority.node(name)).flags,
  });
  const clients = await Promise.all(ring.ports.map((port) => RawRespClient.connect(port)));
  t.after(() => {
    for (const client of clients) client[Symbol.dispose]();
  });
  const [first, second] = clients as [RawRespClient, RawRespClient];
  const relayCount = async (): Promise<number> => {
    const replies = await Promise.all(clients.map((client) => client.command('TORC.STATUS')));
    return replies.flatMap((reply) => (JSON.parse(replyToText(reply)) as NodeStatus).ring?.relayedLinks ?? []).length;
  };
  let count = 0;
  const incrementEverywhere = async (): Promise<void> => {
    for (const client of clients) {
      count += 1;
      const replies = await Promise.all('a b c d e f g h i j k l'.split(' ').map((key) => client.command('INCR', key)));
      assert.deepEqual(new Set(replies), new Set([count]));
    }
  };
  const wires = [ring.network.wire(0, 1), ring.network.wire(1, 0)];
  await incrementEverywhere();

  for (const wire of wires) wire.delayMs = Number.POSITIVE_INFINITY;
  const brokenMs = performance.now();
  await until('both ends use the relay', WITHIN_MS, async () => (await relayCount()) === 2);
  t.diagnostic(`relayed after ${Math.round(performance.now() - brokenMs)} ms`);
  await incrementEverywhere();
  const large = 'abcdefg'.repeat(1_000_000);
  await first.command('SET', 'large', large);
  assert.ok(replyToText(await second.command('GET', 'large')) === large);
  const { output } = await runTorc(ring.ports[2] as number, 'status');
  assert.match(output, /^problem: the link between n1 and n2 is broken, and is relayed through n3/m);

  for (const wire of wires) wire.delayMs = 0;
  await until('the link is direct again, and no write has failed', WITHIN_MS, async () => {
    await incrementEverywhere();
    return (await relayCount()) === 0;
  });
  await incrementEverywhere();
  await until('the log has both events', WITHIN_MS, () =>
    /link-relayed.*link-restored/s.test(readFileSync(join(ring.folder, 'n1', 'log'), 'utf8')),
  );
  assert.deepEqual(
    ring.machines.flatMap(({ crashes }) => crashes),
    [],
  );
});
