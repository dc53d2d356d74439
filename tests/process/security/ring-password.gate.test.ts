/** A ring on loopback whose peers have no secret or certificate admits only nodes that have its password. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connectAndLogIn, sendCommandLine } from '@torc/testkit/clients/acl-client';
import { freePorts } from '@torc/testkit/processes/free-ports';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { TorcRing } from '@torc/testkit/processes/torc-ring';

test("a node joins only with the ring's password", { skip: skipUnlessTorc }, async () => {
  const password = ['--requirepass', 'sesame'];
  await using ring = await TorcRing.start({ nodes: 1, flags: ['--partitions', '16', ...password] });
  const [port = 0] = await freePorts(1);
  const join = ['--node', 'n2', '--port', `${port}`, '--join', `127.0.0.1:${ring.node(1).port}`];
  await using n2 = await TorcProcess.begin(...join);
  await assert.rejects(n2.ready(), /the ring has a password.*--requirepass-file/);
  assert.equal(await n2.ended(), 1);
  using admin = await connectAndLogIn(ring.node(1).port, 'sesame');
  assert.equal(await sendCommandLine(admin, 'TORC.MOVES'), '[]');

  await n2.restartWith(...join, ...password);
  using client = await connectAndLogIn(port, 'sesame');
  assert.equal(await sendCommandLine(client, 'SET key value'), 'OK');
});
