/**
 * Tests rings whose nodes run on separate hosts: with host names and IPv6, and with hosts that are disconnected, slow
 * or renumbered.
 */
import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { after, before, describe, test } from 'node:test';
import {
  type NetNamespaceHost,
  type NetNamespaceProcess,
  NetNamespaceNetwork,
  netNamespacesUnavailable,
} from '@torc/testkit/processes/hosts';
import { redisCliMissing } from '@torc/testkit/clients/redis-cli';

const skip = netNamespacesUnavailable || redisCliMissing;
const PASSWORD = 'TORC_REQUIREPASS=sesame';
const IOREDIS = createRequire(import.meta.url).resolve('ioredis');

function redis(host: string, words: string): string {
  return `REDISCLI_AUTH=sesame timeout 30 redis-cli -p 7379 -h ${host} ${words}`;
}

/** A command at level strict, which no node answers without a majority. */
function strictly(host: string, command: string): string {
  return `printf 'torc.level write strict\\ntorc.level read strict\\n${command}\\n' | ${redis(host, '')} | grep . | tail -n 1`;
}

function allIsWell(client: NetNamespaceHost, host: string): Promise<string> {
  return client.retry(`TORC_PASSWORD=sesame torc status --host ${host}`, /all is well/);
}

describe('five hosts with host names and a shared secret', { skip }, () => {
  const names = ['db1', 'db2', 'db3', 'db4', 'db5'];
  let network: NetNamespaceNetwork;
  let client: NetNamespaceHost;
  before(async () => {
    network = await NetNamespaceNetwork.of([...names, 'client']);
    client = network.host('client');
    await client.sh('openssl rand -hex 32 > ../secret');
    const nodes = names.map((name) => {
      const how = name === 'db1' ? '--bootstrap --expect 5' : '--join db1:7379';
      const where = `--node ${name} --bind 0.0.0.0,:: --advertise ${name}.test`;
      return network.host(name).begin(`${PASSWORD} torc start ${how} ${where} --peer-secret-file ../secret`);
    });
    await Promise.all(nodes.map((node) => node.waitForOutput(/^torc joined/m)));
  });
  after(() => network[Symbol.asyncDispose]());

  test('a client in cluster mode reaches every node by the name that it advertises', async () => {
    await allIsWell(client, 'db3');
    const program = `
      const { Cluster } = require("${IOREDIS}");
      const ring = new Cluster([{ host: "db2", port: 7379 }], { redisOptions: { password: "sesame" } });
      Promise.all(Array.from({ length: 200 }, (_, n) => ring.set("k" + n, n))).then(async () => {
        const masters = ring.nodes("master").map(({ options }) => options.host);
        await Promise.all(ring.nodes("master").map((node) => node.ping()));
        console.log(masters.sort().join(), await ring.get("k199"));
        ring.disconnect();
      });`;
    const hosts = names.map((name) => `${name}.test`).join();
    assert.equal(await client.sh(`'${process.execPath}' -e '${program}'`), `${hosts} 199`);
    assert.equal(await client.sh(redis('2001:db8::4', 'get k7')), '7');
    assert.match(await client.sh('redis-cli -p 7379 -h db1 get k7'), /^NOAUTH/);
  });

  test('a node with a different secret is refused', async () => {
    const flags = '--join db1:7379 --node db2 --advertise client --peer-secret-file secret';
    const foreignNode = client.begin(`openssl rand -hex 32 > secret; ${PASSWORD} exec torc start ${flags}`);
    await foreignNode.waitForOutput(/waits-to-join.*wrong-secret/);
    assert.equal(await foreignNode.stop(), 0);
  });

  test('a disconnected host rejects strict writes while the others continue, and later catches up', async () => {
    const cut = network.host('db5');
    await cut.cutFrom(names.slice(0, 4).map((name) => network.host(name)));
    await client.retry(redis('db1', 'cluster info'), /torc_nodes_up:4/);
    await client.retry(strictly('db1', 'set k7 during'), /^OK$/);
    assert.match(await client.sh(strictly('db5', 'set k7 alone')), /^(UNAVAILABLE|TIMEOUT|UNKNOWN)/);
    await cut.heal();
    await allIsWell(client, 'db5');
    assert.equal(await client.sh(strictly('db5', 'get k7')), 'during');
  });

  test('a host on a slow link lags, and no write fails or is lost', async () => {
    const slow = network.host('db4');
    network.throttle(slow, '1mbit');
    const write = `for n in $(seq 60); do echo "set slow$n $(printf %020000d $n)"; done`;
    const replies = await client.sh(`${write} | ${redis('db1', '')}`);
    network.throttle(slow, undefined);
    assert.deepEqual(
      replies.split('\n'),
      Array.from({ length: 60 }, () => 'OK'),
    );
    await allIsWell(client, 'db4');
    const read = await client.sh(`seq -f 'get slow%g' 60 | ${redis('db4', '')}`);
    assert.deepEqual(
      read.split('\n').map(Number),
      Array.from({ length: 60 }, (_, at) => at + 1),
    );
  });

  test('a host whose address changes while its node runs is found again by name', async () => {
    await network.host('db2').moveTo(22);
    await client.retry(strictly('db2', 'set k7 moved'), /^OK$/);
    await allIsWell(client, 'db1');
    assert.equal(await client.sh(strictly('db3', 'get k7')), 'moved');
  });
});

describe('three hosts with IPv6 addresses and certificates', { skip }, () => {
  const nodes = new Map<string, NetNamespaceProcess>();
  let network: NetNamespaceNetwork;
  let client: NetNamespaceHost;

  /** The node of that name on a host, at the host's present address. */
  function start(name: string, how: string, host: NetNamespaceHost = network.host(name)): NetNamespaceProcess {
    const files = `--tls-cert-file ../certs/${name}.crt --tls-key-file ../certs/${name}.key --tls-ca-cert-file ../certs/ca.crt`;
    const node = host.begin(
      `${PASSWORD} torc start --node ${name} --bind 2001:db8::${host.number} ${how} --tls-cluster ${files}`,
    );
    nodes.set(name, node);
    return node;
  }

  before(async () => {
    network = await NetNamespaceNetwork.of(['n1', 'n2', 'n3', 'spare', 'client']);
    client = network.host('client');
    await client.sh('cd ..; torc cert init; for node in n1 n2 n3; do torc cert node $node; done');
    const joins = "--join '[2001:db8::1]:7379'";
    const all = [start('n1', '--bootstrap --expect 3'), start('n2', joins), start('n3', joins)];
    await Promise.all(all.map((node) => node.waitForOutput(/^torc joined/m)));
    assert.equal(await client.sh(strictly('2001:db8::1', 'set k first')), 'OK');
  });
  after(() => network[Symbol.asyncDispose]());

  test('two nodes restart at new addresses, and find each other through the third', async () => {
    await Promise.all(['n2', 'n3'].map((name) => (nodes.get(name) as NetNamespaceProcess).stop()));
    await Promise.all([network.host('n2').moveTo(12), network.host('n3').moveTo(13)]);
    const joins = "--join '[2001:db8::1]:7379'";
    const moved = [start('n2', joins), start('n3', `${joins} --peer-port 7000`)];
    await Promise.all(moved.map((node) => node.waitForOutput(/^torc joined/m)));
    await nodes.get('n1')?.waitForOutput(/"peer-moved","peer":"n3","address":"\[2001:db8::13\]:7379@7000"/);
    assert.match(await allIsWell(client, '2001:db8::12'), /n3 +up +\[2001:db8::13\]:7379/);
    assert.equal(await client.sh(strictly('2001:db8::13', 'get k')), 'first');
  });

  test('after a full stop, two nodes reconnect without the third, which a new machine then replaces', async () => {
    await Promise.all([...nodes.values()].map((node) => node.stop()));
    const joins = "--join '[2001:db8::1]:7379'";
    const left = [start('n2', joins), start('n3', `${joins} --peer-port 7000`)];
    await Promise.all(left.map((node) => node.waitForOutput(/^torc ready/m)));
    await client.retry(strictly('2001:db8::12', 'set k second'), /^OK$/);
    const asks = 'torc.join n1=[2001:db8::4]:17379';
    await client.retry(redis('2001:db8::12', asks), /"admitted"/);
    await start('n1', "--join '[2001:db8::12]:7379'", network.host('spare')).waitForOutput(/^torc joined/m);
    assert.match(await allIsWell(client, '2001:db8::4'), /n1 +up +\[2001:db8::4\]:7379/);
    assert.equal(await client.sh(strictly('2001:db8::4', 'get k')), 'second');
  });
});

test('a node listens only on loopback by default, and --bind does not expose its metrics port', { skip }, async () => {
  await using network = await NetNamespaceNetwork.of(['db1', 'client']);
  const [db1, client] = [network.host('db1'), network.host('client')];
  const refused = db1.begin('torc start --bind 0.0.0.0');
  assert.equal(await refused.ended, 2);
  assert.match(refused.output, /clients need no password: set --requirepass-file/);

  const listening = 'ss --no-header --listening --tcp --numeric | awk "{ print \\$4 }" | sort';
  const usual = db1.begin('torc start --bootstrap --expect 1 --data ring --metrics-port 9464');
  await usual.waitForOutput(/^torc ready/m);
  assert.equal(await db1.sh(listening), '127.0.0.1:17379\n127.0.0.1:7379\n127.0.0.1:9464');
  await usual.stop();

  const open = db1.begin('torc start --bind 0.0.0.0 --insecure --metrics-port 9464');
  await open.waitForOutput(/^torc ready/m);
  await open.waitForOutput(/"level":(40|"warn").*"event":"insecure"/);
  assert.equal(await db1.sh(listening), '0.0.0.0:7379\n127.0.0.1:9464');
  assert.match(await client.sh('redis-cli -p 7379 -h db1 cluster nodes'), / 192\.0\.2\.1:7379@/);
});
