/** Tests that vanished clients are detected, and that closing the terminal stops the node cleanly. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { TorcProcess } from '@torc/testkit/processes/torc-process';

/**
 * Returns the active TCP timer of each established connection on a port, from `/proc/net/tcp`. `02` is the keepalive
 * timer.
 */
function timersOf(port: number): string[] {
  const local = `0100007F:${port.toString(16).toUpperCase().padStart(4, '0')}`;
  const rows = readFileSync('/proc/net/tcp', 'utf8')
    .split('\n')
    .map((row) => row.trim().split(/\s+/));
  return rows.filter(([, from, , state]) => from === local && state === '01').map((row) => String(row[5]).slice(0, 2));
}

test('idle connections get keepalive probes, and SIGHUP stops the node cleanly even if sent twice', {
  skip: skipUnlessTorc,
  timeout: 300_000,
}, async () => {
  const node = await TorcProcess.start();
  after(() => node.remove());
  const client = await RawRespClient.connect(node.port);
  assert.equal(await client.command('SET', 'k', 'v'), 'OK');
  if (process.platform === 'linux') assert.deepEqual(timersOf(node.port), ['02']);
  process.kill(node.pid, 'SIGHUP');
  process.kill(node.pid, 'SIGHUP');
  assert.equal(await node.ended(), 0);
  assert.match(node.output, /"event":"stopped"/);
});
