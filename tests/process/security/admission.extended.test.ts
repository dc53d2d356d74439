/**
 * Tests which nodes are admitted as members, with a separate certificate authority for peers and with `--admit added`.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NetNamespaceNetwork, netNamespacesUnavailable } from '@torc/testkit/processes/hosts';

test('a node joins only with a certificate from the peer CA, and after an operator has added it', {
  skip: netNamespacesUnavailable,
}, async () => {
  await using network = await NetNamespaceNetwork.of(['n1', 'n2', 'app']);
  const [n1, n2, app] = [network.host('n1'), network.host('n2'), network.host('app')];
  // Like step-ca and Vault, the company's authority gives both key usages to a client.
  await n1.sh(`cd ..; torc cert init --dir ring; torc cert init --dir company
    torc cert node n1 --dir ring; torc cert node n2 --dir ring; torc cert node app --dir company`);
  const start = (name: string, authority: string, more: string): string =>
    `torc start --node ${name} --bind 0.0.0.0 --advertise ${name} --tls-port 7379 --tls-cluster ${more}` +
    ` --tls-cert-file ../${authority}/${name}.crt --tls-key-file ../${authority}/${name}.key`;
  const separate = '--tls-ca-cert-file ../company/ca.crt --tls-cluster-ca-cert-file ../ring/ca.crt';
  const asClient = (certificate: string, words: string): string =>
    `torc ${words} --host n1 --tls-ca ../ring/ca.crt --tls-cert ../${certificate}.crt --tls-key ../${certificate}.key`;

  const member = n1.begin(start('n1', 'ring', `--bootstrap --expect 1 --admit added ${separate}`));
  await member.waitForOutput(/^torc joined/m);
  const client = app.begin(start('app', 'company', '--join n1:7379 --tls-ca-cert-file ../ring/ca.crt'));
  const joiner = n2.begin(start('n2', 'ring', `--join n1:7379 ${separate}`));
  await member.waitForOutput(/peer-refused.*not signed by a CA/);
  await joiner.waitForOutput(/waits-to-join.*run torc add n2:7379/);
  assert.doesNotMatch(member.output, /member-added|authority-shared/);
  await client.waitForOutput(/authority-shared/);
  await client.stop();

  assert.notEqual(await app.begin(asClient('ring/n2', 'put k v')).ended, 0, 'the authority for peers admits no client');
  await app.sh(asClient('company/app', 'add n2:7379 --yes --no-wait'));
  await joiner.waitForOutput(/^torc ready/m);
});

test('with --admit added, a join request from an unlisted node does not turn a standalone node into a ring', {
  skip: netNamespacesUnavailable,
}, async () => {
  await using network = await NetNamespaceNetwork.of(['db']);
  const db = network.host('db');
  const standalone = db.begin('torc start --admit added');
  await standalone.waitForOutput(/^torc ready/m);
  const joiner = db.begin('torc start --node n2 --port 7380 --data n2 --join 127.0.0.1:7379');
  await joiner.waitForOutput(/--admit added: start the new node with --standby/);
  assert.equal(await joiner.ended, 1);
  assert.doesNotMatch(standalone.output, /ring-founded/);
});
