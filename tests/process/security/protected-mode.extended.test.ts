/** Protected mode on every client port of a node that other machines can reach. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NetNamespaceNetwork, netNamespacesUnavailable } from '@torc/testkit/processes/hosts';

const OPTIONS = { skip: netNamespacesUnavailable };

test('a node that loses its password serves only its own machine', OPTIONS, async () => {
  await using network = await NetNamespaceNetwork.of(['db', 'app']);
  const [db, app] = [network.host('db'), network.host('app')];
  await db.sh(`cd ..; torc cert init; torc cert node db; echo 'user default on >sesame ~* &* +@all' > users.acl`);
  const start = 'torc start --bind 0.0.0.0,:: --advertise db --aclfile ../users.acl';
  const tls = '--tls-cert-file ../certs/db.crt --tls-key-file ../certs/db.key --tls-auth-clients no';
  const node = db.begin(`${start} --tls-port 7380 ${tls} --http-port 8080 --sentinel-port 26379`);
  await node.waitForOutput(/^torc ready/m);
  const secure = 'redis-cli -h db --tls --cacert ../certs/ca.crt';
  const curl = "curl -s --noproxy '*' --max-time 5 --cacert ../certs/ca.crt";
  const reads = [
    'redis-cli -h db -p 7379 get key',
    'redis-cli -h 2001:db8::1 -p 7379 get key',
    `${secure} -p 7380 get key`,
    `${secure} -p 26379 sentinel masters`,
    `${curl} https://db:8080/v1/keys/key`,
    `${curl} -u default:any https://db:8080/v1/keys/key`,
    `${curl} https://db:8080/page/feed`,
  ];
  const local = 'REDISCLI_AUTH=sesame redis-cli -p 7379';
  await db.sh(`${local} set key value`);
  for (const opening of [
    `${local} config set requirepass ''`,
    `${local} acl setuser default nopass`,
    `sed -i 's/>sesame/nopass/' ../users.acl; ${local} acl load`,
  ]) {
    assert.equal(await db.sh(opening), 'OK');
    for (const read of reads)
      assert.match(await app.sh(`${read} || true`), /DENIED Torc is running in protected/, read);
    assert.equal(await db.sh('redis-cli -p 7379 get key; redis-cli -h ::1 -p 7379 get key'), 'value\nvalue');
    await db.sh('redis-cli -p 7379 config set requirepass sesame');
    assert.equal(await app.sh(`${local} -h db get key`), 'value');
  }

  await node.stop();
  await db.begin(`${start} --protected-mode no`).waitForOutput(/^torc ready/m);
  await db.sh(`${local} config set requirepass ''`);
  assert.equal(await app.sh('redis-cli -h db -p 7379 get key'), 'value');
});

test('a member is protected when another member removes the password', OPTIONS, async () => {
  await using network = await NetNamespaceNetwork.of(['db1', 'db2', 'app']);
  const [db1, db2, app] = [network.host('db1'), network.host('db2'), network.host('app')];
  await db1.sh(`echo ${'5'.repeat(64)} > ../secret`);
  const ring = '--bootstrap --peers db1=db1:17379,db2=db2:17379 --partitions 16 --peer-secret-file ../secret';
  const nodes = [db1, db2].map((host) =>
    host.begin(`torc start --node ${host.name} ${ring} --bind 0.0.0.0 --requirepass sesame`),
  );
  await Promise.all(nodes.map((node) => node.waitForOutput(/^torc joined/m)));
  assert.equal(await app.sh('REDISCLI_AUTH=sesame redis-cli -h db2 -p 7379 ping'), 'PONG');
  await db1.retry(`REDISCLI_AUTH=sesame redis-cli -p 7379 config set requirepass ''`, /^OK/);
  assert.match(await app.sh('redis-cli -h db2 -p 7379 ping || true'), /DENIED Torc is running in protected/);
  assert.equal(await db2.sh('redis-cli -p 7379 ping'), 'PONG');
});
