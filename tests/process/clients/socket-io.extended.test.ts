/** Two socket.io servers with @socket.io/redis-adapter keep exchanging messages while nodes are killed. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { TorcRing } from '@torc/testkit/processes/torc-ring';
import { installPrograms } from './installed.ts';

const { folder, missing } = installPrograms('node');
const options = { skip: skipUnlessTorc || missing, timeout: 180_000 };

interface Sites extends Disposable {
  check(what: 'lossless' | 'recovered'): Promise<void>;
}

/** Starts `node/socket-io.mjs` once for each of its two adapters. */
function startSites(ports: readonly number[]): Sites {
  const programs = ['classic', 'sharded'].map((adapter) => {
    const args = ['socket-io.mjs', adapter, ...ports.map(String)];
    const child = spawn(process.execPath, args, { cwd: folder, stdio: ['pipe', 'pipe', 'inherit'] });
    return { adapter, child, lines: createInterface({ input: child.stdout })[Symbol.asyncIterator]() };
  });
  return {
    async check(what) {
      for (const { child } of programs) child.stdin.write(`${what}\n`);
      for (const { adapter, lines } of programs) assert.equal((await lines.next()).value, 'ok', `${adapter}: ${what}`);
    },
    [Symbol.dispose]() {
      for (const { child } of programs) child.kill('SIGKILL');
    },
  };
}

test('two socket.io servers exchange messages through a standalone node', options, async () => {
  await using node = await TorcProcess.start();
  using sites = startSites([node.port, node.port]);
  await sites.check('lossless');
});

test(
  'on a ring, socket.io loses no message when a leader dies, and recovers when its own node dies',
  options,
  async () => {
    await using ring = await TorcRing.start({ layout: 'sharded' });
    using sites = startSites(ring.ports.slice(0, 2));
    await sites.check('lossless');
    await ring.node(3).kill();
    await ring.waitForFailover();
    await sites.check('lossless');
    await ring.node(2).kill();
    await ring.node(2).restart();
    await sites.check('recovered');
  },
);
