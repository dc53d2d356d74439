/** Tests that a command does not start after its client has left, in each place on a ring where it can wait. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { DATA_COMMANDS } from '@torc/commands/data-commands';
import { DecodingReplyBuffer } from '@torc/commands/embedded/decoding-reply-buffer';
import { EmbeddedCommands } from '@torc/commands/embedded/embedded-commands';
import { CommandTable } from '@torc/commands/table/command-table';
import type { SimMember } from '@torc/sim/cluster/sim-member';
import { replyText } from '@torc/sim/workloads/list-client';
import { type CommandLine, MOMENT_MS, TransactionRing } from '@torc/sim/workloads/transaction-ring';
import { BatchDurabilityWaiters } from '@torc/storage/commit-log/batch-durability-waiters';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';

const TIMEOUT_MS = 200;
const DEPARTED = /UNAVAILABLE the client closed the connection/;

const transfer = (from: string, to: string) => ['MULTI', `DECR ${from}`, `INCR ${to}`, 'EXEC'];

function connect(member: SimMember, ...commands: readonly CommandLine[]) {
  const connection = member.connectRaw();
  for (const line of commands) connection.send(encodeRespCommand(typeof line === 'string' ? line.split(' ') : line));
  return connection;
}

function lastReplyOf({ received }: ReturnType<typeof connect>): string {
  const last = received.at(-1);
  return last === undefined ? 'no reply' : replyText(last);
}

/** Makes commands on `y` wait for an intent until `release`. Both keys then have changed by one. */
async function lockY(ring: TransactionRing): Promise<void> {
  ring.hold('resolve', ring.keys.y, (request) => request.type === 'resolve' && request.isCommitted);
  await ring.begin(ring.bystander, ...transfer(ring.keys.z, ring.keys.y));
}

for (const ending of ['end', 'close'] as const) {
  it(`commands that wait for admission or a lock are withdrawn after the client's ${ending}`, async () => {
    const ring = await new TransactionRing(1, []).start();
    const { x, y } = ring.keys;
    await lockY(ring);
    const script = ['EVAL', "return redis.call('INCR', KEYS[1])", '1', y];
    const clients = [ring.bystander, ring.leaderOf(x), ring.leaderOf(y)].flatMap((member) => [
      ...Array.from({ length: 5 }, () => connect(member, ...transfer(x, y))),
      connect(member, `SET ${y} 100`, `INCR ${y}`),
      connect(member, 'MULTI', `INCR ${y}`, 'EXEC'),
      connect(member, script),
      connect(member, `RENAME ${y} ${x}`),
    ]);
    await ring.world.pass(TIMEOUT_MS);
    for (const client of clients) client[ending]();
    await ring.world.pass(MOMENT_MS);
    if (ending === 'end') for (const client of clients) assert.match(lastReplyOf(client), DEPARTED);
    await ring.release();
    await ring.world.pass(500);
    assert.deepEqual([await ring.read(y), await ring.ask(ring.bystander, `EXISTS ${x}`)], ['1', '0']);
    assert.ok(ring.world.members.every(({ running }) => running.router.open === 0));
  });
}

it('a write that waits for a leader neither runs at the next one nor becomes a hint', async () => {
  const ring = await new TransactionRing(1, []).start();
  const { y } = ring.keys;
  const [leader, follower, third] = ring.replicasOf(y) as [SimMember, SimMember, SimMember];
  ring.world.disableRelays();
  ring.world.network.cut([follower.host], [third.host]);
  leader.crash('process');
  await ring.world.pass(MOMENT_MS);
  const clients = [connect(follower, `SET ${y} 1`), connect(follower, `INCR ${y}`)];
  await ring.world.pass(TIMEOUT_MS);
  for (const client of clients) client.end();
  await ring.world.pass(2000);
  ring.world.network.heal();
  await ring.world.pass(2000);
  for (const client of clients) assert.match(lastReplyOf(client), DEPARTED);
  assert.equal(await ring.ask(follower, 'TORC.LEVEL READ strict', `EXISTS ${y}`), '0');
});

it('a client that closes directly after its commands gets a short wait, but not a long one', async () => {
  const ring = await new TransactionRing(1, []).start();
  const { y } = ring.keys;
  const replyAfter = async (lockedMs: number): Promise<string> => {
    await lockY(ring);
    const client = connect(ring.bystander, `INCRBY ${y} 10`, 'MULTI', `INCRBY ${y} 100`, 'EXEC');
    client.end();
    await ring.world.pass(lockedMs);
    await ring.release();
    return lastReplyOf(client);
  };
  assert.equal(await replyAfter(300), '111');
  assert.match(await replyAfter(700), DEPARTED);
  assert.equal(await ring.read(y), '112');
});

it('a blocking pop whose attempt waits for a lock takes nothing, and ends without a reply', async () => {
  const ring = await new TransactionRing(1, []).start();
  const { x, y } = ring.keys;
  ring.hold('resolve', y, (request) => request.type === 'resolve' && request.isCommitted);
  await ring.begin(ring.bystander, 'MULTI', `INCR ${x}`, `RPUSH ${y} job`, 'EXEC');
  const client = connect(ring.bystander, `BLPOP ${y} 0`);
  await ring.world.pass(TIMEOUT_MS);
  client.end();
  await ring.world.pass(MOMENT_MS);
  await ring.release();
  assert.deepEqual([client.received, client.isOpen, await ring.ask(ring.bystander, `LLEN ${y}`)], [[], false, '1']);
});

it('a flush that has begun outlasts its client, and does not claim that nothing was deleted', async () => {
  const ring = await new TransactionRing(1, []).start();
  const { x, y } = ring.keys;
  const flushWithLockFor = async (lockedMs: number): Promise<string> => {
    await ring.ask(ring.bystander, `MSET ${x} 1 ${y} 1`);
    await lockY(ring);
    const client = connect(ring.bystander, 'FLUSHDB');
    await ring.world.pass(TIMEOUT_MS);
    client.end();
    await ring.world.pass(lockedMs - TIMEOUT_MS);
    await ring.release();
    await ring.world.pass(200);
    return `${lastReplyOf(client)}: ${await ring.ask(ring.bystander, `EXISTS ${x} ${y}`)}`;
  };
  assert.equal(await flushWithLockFor(300), 'OK: 0');
  assert.match(await flushWithLockFor(700), /was waiting; some keys may not have been deleted: flush again: 1$/);
});

it('a call of the library is withdrawn from its leader when it is aborted', async () => {
  const ring = await new TransactionRing(1, []).start();
  const { y } = ring.keys;
  const server = ring.bystander.server?.resp.info ?? assert.fail();
  const parts = { table: new CommandTable(DATA_COMMANDS), batches: new BatchDurabilityWaiters() };
  const commands = new EmbeddedCommands(
    Object.assign(Object.create(server) as typeof server, parts),
    new DecodingReplyBuffer(),
  );
  const listeners: (() => void)[] = [];
  const whenInterrupted = (listener: () => void): void => void listeners.push(listener);
  await lockY(ring);
  const caller = { leftMs: 5000, mayHaveTakenEffect: false, check() {}, whenInterrupted };
  const reply = Promise.resolve(commands.ask(['INCRBY', y, '10'], 0, 'quorum', caller));
  await ring.world.pass(MOMENT_MS);
  for (const listener of listeners) listener();
  await ring.world.pass(MOMENT_MS);
  await ring.release();
  assert.match(replyText(await ring.world.settle(reply)), DEPARTED);
  assert.equal(await ring.read(y), '1');
});

it('a command that has committed is still answered, and is not reported as withdrawn', async () => {
  const ring = await new TransactionRing(1, []).start();
  const { x, y } = ring.keys;
  ring.hold('resolve', y, (request) => request.type === 'resolve' && request.isCommitted);
  const client = connect(ring.bystander, ...transfer(x, y));
  await ring.world.pass(TIMEOUT_MS);
  client.end();
  await ring.world.pass(MOMENT_MS);
  await ring.release();
  assert.equal(lastReplyOf(client), '-1 1');
});

it('a queued command is withdrawn when the node of its client crashes', async () => {
  const ring = await new TransactionRing(1, []).start();
  const { x, y } = ring.keys;
  await lockY(ring);
  connect(ring.leaderOf(x), `INCRBY ${y} 10`);
  await ring.world.pass(MOMENT_MS);
  ring.leaderOf(x).crash('process');
  await ring.world.pass(MOMENT_MS);
  await ring.release();
  await ring.world.pass(1000);
  assert.equal(await ring.read(y), '1');
});

it('the latency budget rejects commands that are queued at their leader, but none that has started', async () => {
  const ring = await new TransactionRing(1, [], [], { overrides: { server: { latencyBudgetMs: 100 } } }).start();
  const { x, y } = ring.keys;
  await lockY(ring);
  const transfers = Array.from({ length: 10 }, () => connect(ring.bystander, ...transfer(x, y)));
  const [single, silent] = [connect(ring.bystander, `INCR ${y}`), connect(ring.bystander, 'CLIENT REPLY OFF')];
  silent.send(encodeRespCommand(['INCRBY', y, '100']));
  await ring.world.pass(150);
  const overloaded = /OVERLOADED scope=ring retry-after-ms=100 /;
  assert.match(lastReplyOf(single), overloaded);
  assert.equal(transfers.filter((client) => overloaded.test(lastReplyOf(client))).length, 6);
  assert.equal(ring.bystander.server?.resp.info.overloaded.ring, 7);
  await ring.release();
  await ring.world.pass(300);
  assert.equal(await ring.read(x, y), '-4 105');
});

it('while clients give up, an old command makes way for newer ones, and runs later if its client stays', async () => {
  const ring = await new TransactionRing(1, []).start();
  const { x, y } = ring.keys;
  const { transactions } = ring.leaderOf(x).running;
  await lockY(ring);
  for (let count = 0; count < 4; count += 1) connect(ring.bystander, ...transfer(x, y));
  const impatient = connect(ring.bystander, ...transfer(x, y));
  await ring.world.pass(100);
  const patient = connect(ring.bystander, ...transfer(x, y));
  await ring.world.pass(300);
  impatient.end();
  const newer = connect(ring.bystander, ...transfer(x, y));
  await ring.world.pass(MOMENT_MS);
  assert.equal(transactions.countWaiting().admission, 1);
  await ring.release();
  await ring.world.pass(500);
  assert.deepEqual([newer, patient].map(lastReplyOf), ['-5 6', '-6 7']);
});
