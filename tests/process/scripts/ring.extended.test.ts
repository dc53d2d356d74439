/** Scripts on a ring of three nodes: routing, slots, sources, permissions and libraries. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { sha1Hex } from '@torc/base/sha1';
import { RespConnection } from '../../support/differential/pair.ts';
import { formatReplyAsOneLine } from '@torc/testkit/clients/reply-tree';
import { InProcessRing } from '../../support/in-process-ring.ts';

/** Enough keys that every node leads some of them. */
const KEYS = Array.from({ length: 12 }, (_, n) => `key${n}`);

describe('scripts on a ring', () => {
  let ring: InProcessRing;
  before(async () => (ring = await InProcessRing.start({ layout: 'sharded' })));
  after(() => ring[Symbol.asyncDispose]());

  async function ask(node: number, ...commands: string[][]): Promise<string[]> {
    const connection = await RespConnection.open(ring.nodes[node]?.port ?? 0);
    const replies = await connection.send(commands);
    connection.socket.destroy();
    return replies.map((reply) => formatReplyAsOneLine(reply));
  }

  test('a script may use undeclared keys in any slot, and each of its writes happens once', async () => {
    const source = "redis.call('INCR', KEYS[1]) return redis.pcall('INCR', ARGV[1])";
    const replies = await ask(
      0,
      ['EVAL', source, '1', '{a}1', '{a}2'],
      ['EVAL', source, '1', '{a}1', '{b}2'],
      ['EVAL', source, '2', '{a}1', '{b}2', '{b}2'],
    );
    assert.deepEqual(replies, [':"1"', ':"1"', ':"2"']);
    assert.deepEqual(await ask(1, ['MGET', '{a}1', '{a}2', '{b}2']), ['*[$"3" $"1" $"2"]']);
  });

  test('a script that declares no keys runs exactly once, in the slot of the key that it accesses', async () => {
    const source = "return redis.call('INCR', 'undeclared' .. ARGV[1])";
    const replies = await ask(
      1,
      ...KEYS.flatMap((key) => [
        ['EVAL', source, '0', key],
        ['INCR', `undeclared${key}`],
      ]),
    );
    assert.deepEqual(
      replies,
      KEYS.flatMap(() => [':"1"', ':"2"']),
    );
  });

  test("EVALSHA needs the script only on the client's node, which sends it to leaders that lack it", async () => {
    const source = "return redis.call('INCR', KEYS[1])";
    const calls = KEYS.map((key) => ['EVALSHA', sha1Hex(source), '1', `sha${key}`]);
    ring.nodes[0]?.server.info.scripts.add(source, 'load');
    assert.deepEqual(new Set(await ask(1, ...calls)), new Set(['-"NOSCRIPT No matching script. Please use EVAL."']));
    assert.deepEqual(await ask(0, ...calls), Array(KEYS.length).fill(':"1"'));
    await ask(2, ['SCRIPT', 'FLUSH']);
    assert.deepEqual(await ask(0, ['SCRIPT', 'EXISTS', sha1Hex(source)]), ['*[:"0"]']);
    await ask(2, ['SCRIPT', 'LOAD', source]);
    assert.deepEqual(await ask(0, ['SCRIPT', 'EXISTS', sha1Hex(source)]), ['*[:"1"]']);
  });

  test('a long script runs once, whether or not the coordinator leads its key', async () => {
    const source = "local count = redis.call('INCR', KEYS[1]) for i = 1, 3e6 do end return count";
    for (const node of [0, 1, 2]) assert.deepEqual(await ask(node, ['EVAL', source, '1', 'long']), [`:"${node + 1}"`]);
  });

  test('a script whose error reply imitates the internal request to resend its source runs only once', async () => {
    const source = "redis.call('INCR', KEYS[1]) return redis.error_reply('?source again')";
    const replies = await ask(0, ['EVAL', source, '1', 'imitation'], ['GET', 'imitation']);
    assert.deepEqual(replies, ['-"?source again"', '$"1"']);
  });

  test("EVALSHA in a transaction works even if the key's leader has not loaded the script", async () => {
    const source = "return redis.call('INCRBY', KEYS[1], 2)";
    ring.nodes[0]?.server.info.scripts.add(source, 'load');
    for (const key of KEYS) {
      const queue = [
        ['INCR', `{${key}}`],
        ['EVALSHA', sha1Hex(source), '1', `{${key}}`],
        ['EVALSHA', '0'.repeat(40), '0'],
      ];
      assert.match((await ask(0, ['MULTI'], ...queue, ['EXEC'])).at(-1) ?? '', /^\*\[:"1" :"3" -"NOSCRIPT/);
    }
  });

  test("the caller's ACL rules apply on leaders that do not know the user", async () => {
    await ask(0, ['ACL', 'SETUSER', 'app', 'on', 'nopass', '~{*}mine', '+eval', '+get']);
    const source = "return {redis.pcall('GET', KEYS[1]), redis.pcall('GET', ARGV[1]), redis.pcall('DEL', KEYS[1])}";
    const calls = KEYS.map((key) => ['EVAL', source, '1', `{${key}}mine`, `{${key}}theirs`]);
    for (const reply of (await ask(0, ['AUTH', 'app', 'any'], ...calls)).slice(1)) {
      assert.match(reply, /^\*\[[^"]* -"ERR The user .* can't access .* -"ERR The user .* can't run this command/);
    }
  });

  test('a function runs on leaders that do not have its library', async () => {
    const library =
      "#!lua name=lib\nredis.register_function('up', function(keys) return redis.call('INCR', keys[1]) end)";
    const replies = await ask(0, ['FUNCTION', 'LOAD', library], ...KEYS.map((key) => ['FCALL', 'UP', '1', `f${key}`]));
    assert.deepEqual(replies, ['$"lib"', ...KEYS.map(() => ':"1"')]);
  });
});
