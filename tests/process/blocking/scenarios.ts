/** The behaviour of blocking commands that is the same on a standalone node and on a ring. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { sendCommandLine, flatReplyText } from '@torc/testkit/clients/acl-client';
import { BlockedClients, type Deployment } from './blocked-clients.ts';

type Scenario = (clients: BlockedClients) => Promise<void>;

async function replies(clients: BlockedClients, ...commands: readonly string[]): Promise<string[]> {
  return (await clients.far.sendMany(commands.map((one) => `${one}\r\n`).join(''), commands.length)).map(flatReplyText);
}

const WAKING: Readonly<Record<string, Scenario>> = {
  async 'the oldest waiters get one element each'(clients) {
    const first = await clients.block('BLPOP order 0');
    const second = await clients.block('BRPOP order 0');
    const third = await clients.block('BLMPOP 0 1 order LEFT COUNT 5');
    await sendCommandLine(clients.far, 'RPUSH order a b');
    assert.deepEqual([await first.reply, await second.reply, third.client.pending], ['order a', 'order b', 1]);
    await sendCommandLine(clients.far, 'RPUSH order c d');
    assert.equal(await third.reply, 'order c d');
  },

  async 'keys in several slots are tried in order, and a push to any of them wakes the client'(clients) {
    await replies(clients, 'RPUSH k3 x', 'RPUSH k2 y');
    assert.equal(await sendCommandLine(clients.near, 'BLPOP k1 k2 k3 0'), 'k2 y');
    assert.equal(await sendCommandLine(clients.near, 'BLMPOP 0 3 k1 k2 k3 RIGHT'), 'k3 x');
    for (const key of ['k1', 'k2', 'k3']) {
      const { reply } = await clients.block('BLPOP k1 k2 k3 k2 0');
      await sendCommandLine(clients.far, `RPUSH ${key} z`);
      assert.equal(await reply, `${key} z`);
    }
  },

  async 'a script, RENAME, SORT STORE and BLMOVE wake a blocked client'(clients) {
    const moved = await clients.block('BLMOVE {w}a {w}b LEFT RIGHT 0');
    const last = await clients.block('BLPOP {w}b 0');
    await clients.far.command('EVAL', "redis.call('RPUSH', KEYS[1], '1')", '1', '{w}a');
    assert.deepEqual([await moved.reply, await last.reply], ['1', '{w}b 1']);
    for (const command of ['RENAME {w}c {w}a', 'SORT {w}c STORE {w}a']) {
      const { reply } = await clients.block('BLPOP {w}a 0');
      await replies(clients, 'RPUSH {w}c 2', command);
      assert.equal(await reply, '{w}a 2');
    }
  },

  async 'a push undone within its transaction, or a value of another type, wakes no client'(clients) {
    const { reply } = await clients.block('BLPOP undone 0');
    await replies(clients, 'MULTI', 'RPUSH undone a', 'LPOP undone', 'EXEC', 'SET undone text', 'DEL undone');
    await replies(clients, 'ZADD undone 1 member', 'DEL undone', 'RPUSH undone b');
    assert.equal(await reply, 'undone b');
  },

  async 'a woken client that fails gets the error, and the element goes to the next waiter'(clients) {
    const wrong = await clients.block('BRPOPLPUSH {e}from {e}text 0');
    const next = await clients.block('BLPOP {e}from 0');
    await replies(clients, 'SET {e}text 1', 'RPUSH {e}from a');
    assert.match(await wrong.reply, /^-WRONGTYPE/);
    assert.equal(await next.reply, '{e}from a');
  },

  async 'a sorted set wakes the clients that wait for a sorted set'(clients) {
    const list = await clients.block('BLPOP scores 0');
    const sorted = await clients.block('BZPOPMIN scores other 0');
    await sendCommandLine(clients.far, 'ZADD scores 1 a');
    assert.equal(await sorted.reply, 'scores a 1');
    await sendCommandLine(clients.far, 'RPUSH scores b');
    assert.equal(await list.reply, 'scores b');
  },

  async 'XREAD resolves $ once, wakes every reader, and reads streams in several slots'(clients) {
    await replies(clients, 'XADD s1 1 f old', 'XADD s2 1 f old');
    assert.equal(
      await sendCommandLine(clients.near, 'XREAD BLOCK 0 STREAMS s1 s0 s2 0 0 0'),
      's1 1-0 f old s2 1-0 f old',
    );
    const one = await clients.block('XREAD BLOCK 0 STREAMS s2 $');
    const two = await clients.block('XREAD BLOCK 0 STREAMS s1 s2 $ $');
    const later = await clients.block('XREAD BLOCK 0 STREAMS s2 2');
    await sendCommandLine(clients.far, 'XADD s2 2 f new');
    assert.deepEqual([await one.reply, await two.reply], ['s2 2-0 f new', 's2 2-0 f new']);
    await sendCommandLine(clients.far, 'XADD s2 3 f last');
    assert.equal(await later.reply, 's2 3-0 f last');
  },

  async 'XREADGROUP delivers an entry once, and fails when its group or key is deleted'(clients) {
    await replies(clients, 'XGROUP CREATE jobs g $ MKSTREAM', 'XGROUP CREATE jobs h $');
    const first = await clients.block('XREADGROUP GROUP g c1 BLOCK 0 STREAMS jobs >');
    const second = await clients.block('XREADGROUP GROUP g c2 BLOCK 0 STREAMS jobs >');
    await sendCommandLine(clients.far, 'XADD jobs 1 f v');
    assert.equal(await first.reply, 'jobs 1-0 f v');
    await replies(clients, 'XGROUP DESTROY jobs g', 'XGROUP SETID jobs h $');
    assert.match(await second.reply, /^-NOGROUP/);
    const third = await clients.block('XREADGROUP GROUP h c BLOCK 0 STREAMS jobs >');
    await sendCommandLine(clients.far, 'DEL jobs');
    assert.match(await third.reply, /^-UNBLOCKED/);
  },
};

const CONNECTIONS: Readonly<Record<string, Scenario>> = {
  async 'replies before a blocked command are sent, and the commands after it wait'(clients) {
    const client = await clients.connect();
    const [set, popped, incremented] = ['SET n 1', 'BLPOP piped 0', 'INCR n'].map((one) =>
      sendCommandLine(client, one),
    );
    assert.equal(await set, 'OK');
    await clients.untilBlocked(1);
    assert.deepEqual(await replies(clients, 'GET n', 'RPUSH piped a'), ['1', '1']);
    assert.deepEqual([await popped, await incremented], ['piped a', '2']);
  },

  async 'a timeout returns null, and the wait is not in the slow log'({ near }) {
    await sendCommandLine(near, 'CONFIG SET slowlog-log-slower-than 100000');
    assert.equal(await sendCommandLine(near, 'BLMOVE {t}a {t}b LEFT LEFT 0.11'), 'null');
    assert.doesNotMatch(await sendCommandLine(near, 'SLOWLOG GET'), /BLMOVE \{t\}/);
  },

  async 'nothing blocks inside MULTI or a script'(clients) {
    const script = `EVAL "return redis.call('BLMPOP', 0, 1, KEYS[1], 'LEFT')" 1 none`;
    const answers = await replies(clients, 'MULTI', 'BLPOP none 0', 'EXEC', script);
    assert.deepEqual(answers, ['OK', 'QUEUED', 'null', 'null']);
  },

  async 'CLIENT LIST, INFO and CLIENT UNBLOCK recognize a blocked client'(clients) {
    const { near } = clients;
    const one = await clients.block('BLPOP unblocked 0');
    const two = await clients.block('BLPOP unblocked 0');
    assert.match(await sendCommandLine(near, `CLIENT LIST ID ${one.id}`), / flags=b .* cmd=blpop /);
    assert.match(await sendCommandLine(near, 'INFO clients'), /^blocked_clients:2\r$/m);
    assert.equal(await sendCommandLine(near, `CLIENT UNBLOCK ${one.id}`), '1');
    assert.equal(await sendCommandLine(near, `CLIENT UNBLOCK ${two.id} ERROR`), '1');
    assert.deepEqual([await one.reply, await two.reply], ['null', '-UNBLOCKED client unblocked via CLIENT UNBLOCK']);
    assert.equal(await sendCommandLine(near, `CLIENT UNBLOCK ${one.id}`), '0');
    assert.match(await sendCommandLine(near, 'INFO clients'), /^blocked_clients:0\r$/m);
  },

  async 'a closed connection pops nothing, and its later commands do not run'(clients) {
    for (const how of ['destroy', 'end', 'resetAndDestroy'] as const) {
      const { client } = await clients.block(`BLPOP ${how} 0`);
      await new Promise((resolve) => client.socket.write(`LPOP ${how}\r\n`.repeat(20_000), resolve));
      client.socket[how]();
      await clients.untilBlocked(0);
      assert.deepEqual(await replies(clients, `RPUSH ${how} a`, `LLEN ${how}`), ['1', '1']);
      assert.equal(await sendCommandLine(clients.near, `LLEN ${how}`), '1');
    }
  },

  async 'a call with too many keys is refused at once'({ near }) {
    const keys = Array.from({ length: 1025 }, (_, n) => `key${n}`);
    assert.match(
      flatReplyText(await near.command('BLPOP', ...keys, '0')),
      /^-ERR a blocking command may have at most 1024/,
    );
  },

  async 'a stopping node ends the wait with an error'(clients) {
    const { client, reply } = await clients.block('BLPOP stopping 0');
    clients.server.finish();
    assert.match(await reply, /^-UNAVAILABLE the node is stopping/);
    await client.closed;
  },
};

/** The scenarios share their nodes, and the last one stops a server. */
export function testBlocking(layout: Deployment): void {
  let clients: BlockedClients;
  before(async () => {
    clients = await BlockedClients.start(layout);
  });
  after(() => clients[Symbol.asyncDispose]());
  for (const [name, scenario] of Object.entries({ ...WAKING, ...CONNECTIONS })) test(name, () => scenario(clients));
}
