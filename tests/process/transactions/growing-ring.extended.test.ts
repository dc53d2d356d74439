/** A default ring grows and shards database 0 while its clients run commands across slots. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { sendCommandLine } from '@torc/testkit/clients/acl-client';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { fetchTorcProcessStatus, TorcRing } from '@torc/testkit/processes/torc-ring';
import { databasesOf } from '../sharding/databases.ts';

const ACCOUNTS = Array.from({ length: 10 }, (_, n) => `account:${n}`);
const BALANCE = 100;
const SESSION_COUNT = 200;
const KEY_COUNT = ACCOUNTS.length + SESSION_COUNT;

const PAUSE_MS = 500;

async function transfer(client: RawRespClient, round: number, offset: number): Promise<void> {
  const [from, to] = [round, round + offset].map((n) => ACCOUNTS[n % ACCOUNTS.length]) as [string, string];
  assert.equal(await sendCommandLine(client, `WATCH ${from} ${to}`), 'OK');
  const balances = [await sendCommandLine(client, `GET ${from}`), await sendCommandLine(client, `GET ${to}`)];
  await client.command('MULTI');
  await client.command('SET', from, String(Number(balances[0]) - 7));
  await client.command('SET', to, String(Number(balances[1]) + 7));
  const reply = await client.command('EXEC');
  assert.ok(reply === null || Array.isArray(reply), JSON.stringify(reply));
}

test('a ring grows from three nodes to five during renames and transfers, with no error, and spreads its data', {
  timeout: 300_000,
}, async () => {
  await using ring = await TorcRing.start({ flags: ['--partitions', '16'] });
  using admin = await RawRespClient.connect(ring.node(1).port);
  const sessions = Array.from({ length: SESSION_COUNT }, (_, n) => `session:${n}`);
  await admin.command('MSET', ...ACCOUNTS.flatMap((account) => [account, String(BALANCE)]));
  await Promise.all(sessions.map((session, n) => admin.command('HSET', session, 'user', String(n))));
  const rename = async (client: RawRespClient, round: number): Promise<void> => {
    const [at, next] = [round % SESSION_COUNT, `session:${SESSION_COUNT + round}`];
    assert.equal(await sendCommandLine(client, `RENAME ${sessions[at]} ${next}`), 'OK');
    sessions[at] = next;
  };
  const steps: ((client: RawRespClient, round: number) => Promise<void>)[] = [
    rename,
    (client, round) => transfer(client, round, 1),
    (client, round) => transfer(client, round, 3),
  ];
  const growth = { hasEnded: false };
  const clients = steps.map(async (step, at) => {
    using client = await RawRespClient.connect(ring.node(at + 1).port);
    for (let round = 0; !growth.hasEnded; round += 1) await Promise.all([step(client, round), sleep(PAUSE_MS)]);
    await step(client, SESSION_COUNT ** 2);
  });
  const grow = async (): Promise<void> => {
    const n4 = await ring.standby('n4');
    const { text, err } = await ring.run(`torc add 127.0.0.1:${n4.port} --sharded 0 --yes`);
    assert.match(text + err, /this change shards database 0[^]*would be slower/);
    await ring.join('n5');
    await ring.run('torc moves --wait');
  };
  await Promise.all([grow().finally(() => (growth.hasEnded = true)), ...clients]);

  using last = await RawRespClient.connect(ring.node('n5').port);
  const balances = (await sendCommandLine(last, `MGET ${ACCOUNTS.join(' ')}`)).split(' ').map(Number);
  assert.equal(
    balances.reduce((sum, balance) => sum + balance),
    ACCOUNTS.length * BALANCE,
  );
  assert.ok(balances.some((balance) => balance !== BALANCE));
  for (const [n, session] of sessions.entries())
    assert.equal(await sendCommandLine(last, `HGET ${session} user`), String(n));
  assert.equal(await last.command('DBSIZE'), KEY_COUNT);
  assert.equal((await databasesOf(ring))[0]?.layout, 'sharded');
  await ring.waitForKeyCount(KEY_COUNT);
  const counts = (await Promise.all(ring.nodes.map(fetchTorcProcessStatus))).map(({ engine }) => engine.keys);
  assert.ok(
    counts.every((count) => count > KEY_COUNT / 4 && count < KEY_COUNT),
    `the nodes have ${counts.join(', ')} keys`,
  );
});
