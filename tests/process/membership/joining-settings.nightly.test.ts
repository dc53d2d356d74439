/** New members and members with a new disk, whose flags differ from the ring's settings or would create a new ring. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { planRing, TorcRing, waitUntilJoined } from '@torc/testkit/processes/torc-ring';

const LIMIT = { timeout: 300_000 };
const CACHE = ['--maxmemory', '1mb', '--maxmemory-policy', 'allkeys-lru'];
const PASSWORD = ['--requirepass', 'sesame'];
const POLICY_DIFFERS = /has --maxmemory-policy allkeys-lru, but the ring keeps noeviction/;

async function ask({ port }: TorcProcess, line: string): Promise<string> {
  using client = await RawRespClient.connect(port);
  const reply = await client.command(...line.split(' '));
  return reply instanceof Error ? reply.message : [reply].flat().map(replyToText).join(' ');
}

/** Also asserts that the node needs no password. */
async function assertBudget(node: TorcProcess, maxBytes: number, policy: string): Promise<void> {
  // This changes nothing, but makes the node exchange its settings with all members.
  await ask(node, 'TORC.DB UNCACHE 9');
  assert.equal(
    await ask(node, 'CONFIG GET maxmemory maxmemory-policy'),
    `maxmemory ${maxBytes} maxmemory-policy ${policy}`,
  );
}

test('added nodes change no setting, and a sole founder returns with --join after losing its disk', LIMIT, async () => {
  await using ring = await TorcRing.start({ nodes: 1, flags: ['--partitions', '16'] });
  const n1 = ring.node('n1');
  await ask(n1, 'SET lock first');
  const n2 = await ring.standby('n2', ...CACHE, '--notify-keyspace-events', 'Ex');
  const { text: plan } = await ring.run(`torc add 127.0.0.1:${n2.port} --yes`);
  await assertBudget(n1, 0, 'noeviction');
  assert.match(plan, POLICY_DIFFERS);
  assert.match(plan, /n2 has --notify-keyspace-events "xE" instead of ""/);
  assert.match(plan, /if n1 loses its disk, start it with --node n1 --join/);
  await n2.waitForOutput(POLICY_DIFFERS);

  const n3 = await ring.join('n3', ...CACHE, ...PASSWORD);
  await n3.waitForOutput(/"setting-differs".*requirepass.*applies only on that node/);
  assert.match((await ring.run('torc moves --wait && torc moves 2')).text, POLICY_DIFFERS);
  await n3.kill();
  await n3.restart();
  await assertBudget(n1, 0, 'noeviction');
  assert.match(await ask(n3, 'GET lock'), /NOAUTH/);

  await n1.wipe();
  const flags = ['--node', 'n1', '--port', `${n1.port}`, '--join', `127.0.0.1:${n2.port}`];
  await n1.restartWith(...flags, ...CACHE);
  assert.equal(await ask(n1, 'SET lock second NX GET'), 'first');
  await assertBudget(n1, 0, 'noeviction');
  assert.doesNotMatch(n1.output, /"level":"error"/);

  await ask(n1, 'CONFIG SET maxmemory 1gb');
  await n1.restartWith(...flags);
  await assertBudget(n1, 2 ** 30, 'noeviction');
  await n1.restartWith(...flags, '--maxmemory', '0');
  await assertBudget(n1, 0, 'noeviction');
});

test(
  'a listed member changes no setting if it starts late, or on a new disk while the others are down',
  LIMIT,
  async () => {
    const { founders } = await planRing({ flags: ['--partitions', '16'] });
    const flags = (at: number): readonly string[] => founders[at]?.flags ?? [];
    await using n1 = await TorcProcess.begin(...flags(0));
    await using n2 = await TorcProcess.start(...flags(1));
    await n1.ready();
    assert.equal(await ask(n1, 'SET job 1 NX'), 'OK');
    await using n3 = await TorcProcess.start(...flags(2), ...CACHE, ...PASSWORD);
    await waitUntilJoined(n3);
    await assertBudget(n1, 0, 'noeviction');

    await ask(n1, 'FLUSHALL');
    await Promise.all([n1.stop(), n2.stop(), n3.wipe()]);
    await n3.beginRestart();
    await n3.listening();
    await Promise.all([n1.restart(), n2.restart()]);
    await n3.waitForOutput(POLICY_DIFFERS);
    await assertBudget(n1, 0, 'noeviction');
  },
);

test("the founders' flags hold for a member that has only their password", LIMIT, async () => {
  await using ring = await TorcRing.start({ nodes: 2, flags: ['--partitions', '16', ...CACHE, ...PASSWORD] });
  const n3 = await ring.join('n3', ...PASSWORD);
  assert.match(await ask(n3, 'PING'), /NOAUTH/);
  const { text } = await ring.run(`TORC_PASSWORD=sesame torc info memory --port ${n3.port}`);
  assert.match(text, /allkeys-lru/);
  for (const { output } of ring.nodes) assert.doesNotMatch(output, /setting-differs/);
});
