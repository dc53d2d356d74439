/** The README's section on three machines, typed as it stands on hosts that are network namespaces. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { root } from '../../../../tools/root.ts';
import { Network, noHosts } from '@torc/testkit/processes/hosts';
import { redisCliMissing } from '@torc/testkit/clients/redis-cli';

const HOSTS = ['db1', 'db2', 'db3'];

test('it gives a ring with TLS, and a user who may touch app:* only', {
  skip: noHosts || redisCliMissing,
}, async () => {
  const section = /^## On three machines\n(.*?)^## /ms.exec(readFileSync(join(root, 'README.md'), 'utf8'))?.[1] ?? '';
  const [prepare = '', start = '', use = '', ...more] = [...section.matchAll(/^```bash\n(.*?)^```$/gms)].map(
    ([, block]) => block,
  );
  assert.deepEqual(more, []);
  await using network = await Network.of([...HOSTS, 'laptop']);
  // The hosts run no SSH server: their home folders stand side by side.
  network.addCommand('scp', `to=\${!#}; cp -p "\${@:1:$#-1}" "../\${to%:}"`);
  const laptop = network.host('laptop');
  await laptop.sh(prepare);
  const nodes = HOSTS.map((name) => network.host(name).begin(start.trim()));
  await Promise.all(nodes.map((node) => node.says(/^torc joined/m)));

  const [variable = '', ...commands] = use.trim().split('\n');
  assert.equal(commands.length, 4);
  for (const line of commands) {
    const says = line.split(' # ')[1] ?? assert.fail(line);
    await laptop.eventually(`${variable}\n${line}`, new RegExp(`^${says}\\b`, 'm'));
  }
  const app = `${variable}; redis-cli -h db1 -p 7379 --tls --cacert certs/ca.crt --user app`;
  for (const words of ['set other 1', 'flushall', 'acl list'])
    assert.match(await laptop.sh(`${app} ${words}`), /^NOPERM/);
  assert.match(await laptop.sh('redis-cli -h db1 -p 7379 --tls --cacert certs/ca.crt get app:a'), /^NOAUTH/);
  assert.doesNotMatch(await laptop.sh('redis-cli -h db1 -p 7379 ping || true'), /PONG|NOAUTH/);
  assert.deepEqual(await Promise.all(nodes.map((node) => node.stop())), [0, 0, 0]);
});
