/**
 * Tests two processes with one identity: a member is paused, a copy of its directory starts on other ports, and the
 * member resumes.
 */
import assert from 'node:assert/strict';
import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { freePorts } from '@torc/testkit/processes/free-ports';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { waitUntilJoined, waitUntilReplicasCaughtUp, TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';

test('a paused member stops with an explanation when a copy has taken over its identity', {
  skip: skipUnlessTorc,
}, async (t) => {
  await using ring = await TorcRing.start();
  await waitUntilReplicasCaughtUp(ring.nodes);
  const original = ring.node(3);
  const copy = await mkdtemp(join(tmpdir(), 'torc-copy-'));
  t.after(() => rm(copy, { recursive: true }));
  process.kill(original.pid, 'SIGSTOP');
  await cp(original.folder, copy, { recursive: true, filter: (path) => !basename(path).startsWith('LOCK') });
  const [peerPort = 0, port = 0] = await freePorts(2);
  const list = ring.peers.replace(/n3=.*$/, `n3=127.0.0.1:${peerPort}/resp=${port}`);
  await using twin = await TorcProcess.startOn(copy, '--node', 'n3', '--peers', list, '--port', String(port));
  await waitUntilJoined(twin);

  process.kill(original.pid, 'SIGCONT');
  await until('the original ends', 30_000, () => !original.isRunning);
  assert.equal(original.exitStatus, 1);
  await original.waitForOutput(/torc: stopped because another process is running as this member: n[12] /);

  await waitUntilReplicasCaughtUp([ring.node(1), ring.node(2), twin]);
  using client = await RawRespClient.connect(twin.port);
  assert.equal(replyToText(await client.command('SET', 'k', 'v')), 'OK');
});
