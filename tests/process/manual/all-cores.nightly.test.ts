/**
 * The manual's recipe for several members on each machine, on hosts that are network namespaces. The workstation's
 * commands run verbatim. In place of systemd, the test starts each member with the environment of the template unit.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { root } from '../../../tools/root.ts';
import { NetNamespaceNetwork, type NetNamespaceProcess, netNamespacesUnavailable } from '@torc/testkit/processes/hosts';

const HOSTS = ['db1', 'db2', 'db3'];

function matchesIn(path: string, pattern: RegExp): string[] {
  return [...readFileSync(join(root, path), 'utf8').matchAll(pattern)].map(([, text = '']) => text);
}

function environmentOf(host: string, port: string): string {
  return matchesIn('packaging/systemd/torc@.service', /^Environment=(.*)$/gm)
    .join(' ')
    .replaceAll('%l', host)
    .replaceAll('%i', port)
    .replaceAll(/\/etc\/torc\/|\/var\/lib\//g, '');
}

test("the manual's steps run two members on each of three hosts, and reboot a host", {
  skip: netNamespacesUnavailable,
}, async () => {
  const [certify = '', install = '', grow = '', reboot = ''] = matchesIn(
    'docs/operating/all-cores.md',
    /^```bash\n(.*?)\n```$/gms,
  );
  await using network = await NetNamespaceNetwork.of([...HOSTS, 'laptop']);
  network.addCommand('scp', `to=\${!#}; cp -p "\${@:1:$#-1}" "../\${to%:}"`);
  const laptop = network.host('laptop');
  await laptop.sh(`umask 077; torc cert init; echo sesame > admin.password
    printf 'user default off\\nuser admin on >sesame ~* +@all\\n' > users.acl
    ${certify}`);
  const flags = `--peers ${/^peers=(.*)$/m.exec(install)?.[1]}`;
  const boot = async (host: string, awaited: RegExp): Promise<NetNamespaceProcess[]> => {
    const nodes = [...install.matchAll(/torc@(\d+)/g)].map(([, port = '']) =>
      network.host(host).begin(`${environmentOf(host, port)} exec torc start ${flags}`),
    );
    await Promise.all(nodes.map((node) => node.waitForOutput(awaited)));
    return nodes;
  };
  const [, onDb2 = []] = await Promise.all(HOSTS.map((host) => boot(host, /^torc (joined|forming)/m)));

  const [variables, add, status] = grow.split('\n');
  const run = (line = ''): Promise<string> => laptop.sh(`${variables}\n${line}`);
  assert.match(await run('! torc add db1:7380 db1:7380 --yes'), /db1-7380 is listed twice/);
  assert.match(await run(add), /Changes 1 to 3 have started[^]*Change 3 \(add db3-7380\) is done/);
  // Like containers, the namespaces share a kernel.
  await laptop.retry(`${variables}\n${status}`, /^db2-7380 +up .*\/db2 [^]*and db3-7380 run on one machine/m);

  const [quiesce, end] = reboot.split('\n');
  const canStop = 'curl -s --noproxy "*" 127.0.0.1:27379/can-stop/host';
  assert.match(await run(quiesce), /host db2 \(db2-7379, db2-7380\) leads no partitions and can be stopped/);
  await network.host('db2').retry(canStop, /^can stop$/);
  await network.host('db1').retry(canStop, /^cannot stop: 272 partitions would have no majority without this host/);
  assert.match(await run('! torc quiesce --host-label db9'), /the labels are db1, db2, db3/);
  assert.deepEqual(await Promise.all(onDb2.map((node) => node.stop())), [0, 0]);
  await boot('db2', /^torc joined/m);
  await run(end);
  await network.host('db1').retry(canStop, /^can stop$/);
});
