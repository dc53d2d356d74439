/**
 * The manual's recipes for three machines and for adding a fourth, run verbatim on hosts that are network namespaces.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { root } from '../../../tools/root.ts';
import { NetNamespaceNetwork, netNamespacesUnavailable } from '@torc/testkit/processes/hosts';
import { redisCliMissing } from '@torc/testkit/clients/redis-cli';

const HOSTS = ['db1', 'db2', 'db3'];

/**
 * Returns the three `bash` blocks of a section. The first and third run on the workstation, and the second on the
 * servers.
 */
function stepsOf(page: string, heading: string): readonly [prepare: string, start: string, use: string] {
  const text = readFileSync(join(root, 'docs/operating', page), 'utf8');
  const section = text.split(/^## /m).find((one) => one.startsWith(`${heading}\n`)) ?? '';
  const blocks = [...section.matchAll(/^```bash\n(.*?)\n```$/gms)].map(([, block = '']) => block);
  assert.equal(blocks.length, 3, `${page}, ${heading}`);
  const [prepare = '', start = '', use = ''] = blocks;
  // With `exec`, the signal that stops the shell reaches the node.
  return [prepare, start.replace(/^torc start/m, 'exec $&'), use];
}

test("the manual's steps deploy a ring with TLS and a user limited to app:*, and add a node", {
  skip: netNamespacesUnavailable || redisCliMissing,
}, async () => {
  const [prepare, start, use] = stepsOf('deploy.md', 'Three machines');
  await using network = await NetNamespaceNetwork.of([...HOSTS, 'db4', 'laptop']);
  // The hosts run no SSH server, so `scp` is replaced by a copy between their adjacent home directories.
  network.addCommand('scp', `to=\${!#}; cp -p "\${@:1:$#-1}" "../\${to%:}"`);
  const laptop = network.host('laptop');
  await laptop.sh(prepare);
  assert.equal(await laptop.sh('stat -c %a *.password users.acl certs/*.key | sort -u'), '600');
  const nodes = HOSTS.map((name) => network.host(name).begin(start));
  await Promise.all(nodes.map((node) => node.waitForOutput(/^torc joined/m)));

  const variables = use.match(/^export .*/gm)?.join('\n');
  const commands = use.split('\n').filter((line) => !line.startsWith('export '));
  assert.equal(commands.length, 4);
  for (const line of commands) {
    // `torc status` has no expected output: it exits with 0 only if the ring is healthy.
    const says = line.split(' # ')[1] ?? (line === 'torc status' ? 'db3' : assert.fail(line));
    await laptop.retry(`${variables}\n${line}`, new RegExp(`^${says}\\b`, 'm'));
  }
  const app = `${variables}; redis-cli -h db1 -p 7379 --tls --cacert certs/ca.crt --user app`;
  for (const words of ['set other 1', 'flushall', 'acl list'])
    assert.match(await laptop.sh(`${app} ${words}`), /^NOPERM/);
  assert.match(await laptop.sh('redis-cli -h db1 -p 7379 --tls --cacert certs/ca.crt get app:a'), /^NOAUTH/);
  assert.doesNotMatch(await laptop.sh('redis-cli -h db1 -p 7379 ping || true'), /PONG|NOAUTH/);

  const [certify, standBy, grow] = stepsOf('scaling.md', 'Add a node');
  await laptop.sh(certify);
  const added = network.host('db4').begin(standBy);
  await added.waitForOutput(/^torc forming/m);
  const [add, status] = grow.split('\n');
  await laptop.sh(`${variables}\n${add}`);
  await laptop.retry(`${variables}\n${status}`, /^db4\b/m);
  await laptop.retry(`${app.replace('-h db1', '-h db4')} get app:a`, /^1$/);
  assert.deepEqual(await Promise.all([...nodes, added].map((node) => node.stop())), [0, 0, 0, 0]);
});
