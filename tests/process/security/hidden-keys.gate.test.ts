/** No reply shows a key or a value to a user who may not read it, whatever commands that user may run. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connectAndLogIn, flatReplyText, sendCommandLine } from '@torc/testkit/clients/acl-client';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { TorcRing } from '@torc/testkit/processes/torc-ring';

const HIDDEN = new RegExp(`hidden|${Buffer.from('hidden').toString('hex')}`);

const ACTIVITY = `CONFIG SET slowlog-log-slower-than 0 latency-monitor-threshold 1 notify-keyspace-events KEA
  TORC.FEED START
  HOTKEYS START METRICS 1 CPU
  SET hidden:a hidden-value
  RPUSH hidden:list hidden-element
  RENAME hidden:a hidden:b
  MSET hidden:c 1 hidden:d 2
  hidden:typo hidden-value
  SADD public:set 1`.split(/\n */);

const QUESTIONS =
  `SLOWLOG GET -1; ACL LOG; PUBSUB CHANNELS; MONITOR; CLIENT LIST; CLIENT INFO; KEYS *; SCAN 0 COUNT 1000
  RANDOMKEY; TORC.SCAN 0 COUNT 1000; TORC.RANGE hid; TORC.HOT; HOTKEYS GET; INFO everything; TORC.STATUS; TORC.DB LIST
  TORC.MOVES; TORC.BUDGETS; TORC.REPLICAS; TORC.AUTOSCALE; TORC.FEED INFO; TORC.BACKUP SNAPSHOT; TORC.BACKUP OPEN 0 0
  TORC.CHANGE PLAN REBALANCE; LATENCY DOCTOR; LATENCY LATEST; MEMORY DOCTOR; MEMORY STATS; FUNCTION STATS
  SORT public:set GET hid*`.split(/; |\n */);

test('a user who may run every command sees only the keys that it may read', { skip: skipUnlessTorc }, async () => {
  await using ring = await TorcRing.start({ nodes: 1, flags: ['--partitions', '16'] });
  const { port } = ring.node(1);
  using admin = await RawRespClient.connect(port);
  await sendCommandLine(admin, 'ACL SETUSER watcher on >secret ~public:* &* +@all');
  using listener = await connectAndLogIn(port, 'watcher secret');
  await sendCommandLine(listener, 'PSUBSCRIBE __key*');
  const firstEvent = listener.send('');
  using keyWatcher = await RawRespClient.connect(port);
  await sendCommandLine(keyWatcher, 'SUBSCRIBE __keyspace@0__:hidden:unchanged');
  const replies = [];
  for (const line of ACTIVITY) replies.push(await sendCommandLine(admin, line));
  assert.equal(replies.filter((reply) => reply.startsWith('-')).length, 1, replies.join('\n'));
  assert.equal(flatReplyText(await firstEvent), 'pmessage __key* __keyspace@0__:public:set sadd');

  using watcher = await connectAndLogIn(port, 'watcher secret');
  assert.match(await sendCommandLine(watcher, 'GET hidden:b'), /^-NOPERM/);
  const slot = await sendCommandLine(admin, 'CLUSTER KEYSLOT hidden:b');
  for (const line of [...QUESTIONS, `CLUSTER GETKEYSINSLOT ${slot} 10`]) {
    const reply = await sendCommandLine(watcher, line);
    assert.doesNotMatch(reply, HIDDEN, line);
    assert.doesNotMatch(reply, /^-ERR (unknown|wrong|syntax)/, line);
  }
  assert.match(await sendCommandLine(watcher, 'SLOWLOG GET -1'), / SET \(redacted\) \(redacted\) /);
  for (const line of QUESTIONS.slice(0, 3)) assert.match(await sendCommandLine(admin, line), HIDDEN, line);
});
