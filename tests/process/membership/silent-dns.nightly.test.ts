/** A ring on hosts whose name server receives queries and never answers. Only names in their `/etc/hosts` resolve. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { type NetNamespaceProcess, NetNamespaceNetwork, netNamespacesUnavailable } from '@torc/testkit/processes/hosts';
import { redisCliMissing } from '@torc/testkit/clients/redis-cli';
import { until } from '@torc/testkit/until';

const skip = netNamespacesUnavailable || redisCliMissing;

/** A look-up takes 150 s to fail, far longer than any wait of this test. */
const RESOLV_CONF = 'nameserver 127.0.0.1\noptions timeout:30 attempts:5\n';
const SILENT_SERVER = `require("node:dgram").createSocket("udp4")
  .on("message", () => console.log("query")).bind(53, "127.0.0.1", () => console.log("bound"))`;
const STOP_MS = 20_000;

test('unanswered DNS queries neither keep members from connecting nor delay shutdown', { skip }, async () => {
  const alive = ['n1', 'n2', 'n3'];
  await using network = await NetNamespaceNetwork.of(alive);
  writeFileSync(`${network.folder}/resolv.conf`, RESOLV_CONF);
  const servers = alive.map((name) =>
    network.host(name).begin(`mount --bind ../resolv.conf /etc/resolv.conf
      exec '${process.execPath}' -e '${SILENT_SERVER}'`),
  );
  await Promise.all(servers.map((server) => server.waitForOutput(/^bound$/m)));

  // Two unanswered names are enough to occupy the runtime's own resolver.
  const peers = ['gone1', 'gone2', ...alive].map((name) => `${name}=${name}:17379`).join();
  const start = (name: string): NetNamespaceProcess =>
    network
      .host(name)
      .begin(`torc start --node ${name} --peers ${peers} --partitions 4 --bootstrap --bind 0.0.0.0 --insecure`);
  const stop = async (node: NetNamespaceProcess): Promise<void> => {
    node.child.kill('SIGTERM');
    assert.equal(await until('the node exits', STOP_MS, () => node.child.exitCode ?? undefined), 0);
  };
  const connected = (name: string, count: number): Promise<string> =>
    network.host(name).retry('redis-cli -p 7379 cluster info', new RegExp(`torc_nodes_up:${count}`));

  const [n1, n2, n3] = [start('n1'), start('n2'), start('n3')];
  await Promise.all(servers.map((server) => server.waitForOutput(/^query$/m)));
  await n1.waitForOutput(/^torc ready/m);
  await connected('n1', 3);
  // The command line asks every member by its name, too.
  await network.host('n1').retry('timeout 20 torc status || test $? = 1', /^n2 +up .*\nn3 +up /m);
  await stop(n2);

  // From now on the name of n2 is not answered either, so n1 needs its last known address.
  writeFileSync(network.hostsFile, readFileSync(network.hostsFile, 'utf8').replace(/^.* n2 .*\n/m, ''));
  await connected('n1', 2);
  const again = start('n2');
  await connected('n1', 3);
  await Promise.all([n1, again, n3].map(stop));
});
