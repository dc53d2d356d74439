/** Tests that thousands of TLS clients can connect at once while another client keeps writing to the ring. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { TestCertificateAuthority } from '@torc/testkit/processes/certificates';
import { NetNamespaceProcess } from '@torc/testkit/processes/hosts';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { TorcRing } from '@torc/testkit/processes/torc-ring';

const CROWD = 5000;
/** The clients are spread over several processes, because a single client process would be slower than the node. */
const PROCESSES = 5;
const CLIENTS = fileURLToPath(new URL('tls-clients.ts', import.meta.url));
const LIMIT_MS = 60_000;

test(`${CROWD} simultaneous TLS clients are served within a minute, and the ring keeps answering`, {
  skip: skipUnlessTorc,
}, async (t) => {
  using authority = await TestCertificateAuthority.make();
  await using ring = await TorcRing.start({
    flags: ['--tls-cluster', '--tls-auth-clients', 'no'],
    flagsOf: async ({ name, port }) => ['--tls-port', String(port), ...(await authority.node(name)).flags],
  });
  const { port } = ring.node(1);
  using steady = await RawRespClient.connectTls(port, { ca: authority.cert });

  const args = ['--conditions=torc-src', CLIENTS, `${port}`, `${CROWD / PROCESSES}`];
  const crowd = Array.from({ length: PROCESSES }, () => new NetNamespaceProcess(process.execPath, args));
  t.after(() => Promise.all(crowd.map((one) => one.stop())));
  await Promise.all(crowd.map((one) => one.waitForOutput(/^ready$/m)));
  const beganMs = performance.now();
  for (const { child } of crowd) child.stdin?.write('go\n');
  const state = { isOver: false };
  const served = Promise.all(crowd.map((one) => one.waitForOutput(/^served/m))).finally(() => (state.isOver = true));
  const waitsMs: number[] = [];
  const write = async (): Promise<void> => {
    while (!state.isOver) {
      const askedMs = performance.now();
      assert.equal(await steady.command('INCR', 'steady'), waitsMs.length + 1);
      waitsMs.push(performance.now() - askedMs);
      await sleep(20);
    }
  };
  await Promise.all([served, write()]);
  const tookMs = performance.now() - beganMs;
  const medianMs = waitsMs.toSorted((a, b) => a - b)[waitsMs.length >> 1] ?? Infinity;
  t.diagnostic(`served in ${Math.round(tookMs)} ms; ${waitsMs.length} writes beside, median ${medianMs.toFixed(1)} ms`);
  for (const { output } of crowd) assert.equal(output, `ready\nserved ${CROWD / PROCESSES}\n`);
  assert.ok(tookMs < LIMIT_MS, `${tookMs} ms`);
  assert.ok(tookMs > (CROWD / 300) * 1000 - 100, 'handshakes were not paced');
  assert.ok(medianMs < 500, `${medianMs} ms`);
});
