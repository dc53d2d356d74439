/** Runs the example of every command in the command reference on each node of a ring, and checks the replies. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { Redis } from 'ioredis';
import { keyArguments } from '@torc/commands/table/keys';
import { argsFromValues } from '@torc/commands/args';
import { COMMANDS } from '@torc/server/admin/server-commands';
import { EXAMPLES, expectedOutput } from './command-examples.ts';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { redisCli, redisCliMissing } from '@torc/testkit/clients/redis-cli';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { FEW_PARTITIONS, TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';

const ELECTED_MS = 60_000;
const KEYS = 200;

/** Commands whose replies depend on the number of nodes or on the receiving node. They are only checked for errors. */
const ABOUT_NODES =
  /^(cluster\|(info|nodes|shards|slots)|role|sentinel\|(ckquorum|replicas|sentinels|slaves)|torc\.(explain|put|resolve|siblings|slots)|wait)$/;

/** Matches the duration that redis-cli prints after a reply that took half a second or more. */
const TIME_TAKEN = /^\(\d+\.\d+s\)\n?/gm;

const NO_ERROR = /^(?!.*\(error\)).+/s;

/** Deletes the data that the input could see, runs it through redis-cli, and returns its output. */
async function answersTo(port: number, input: string): Promise<string> {
  const { stdout } = await redisCli(port, ['--no-raw'], `${cleanupFor(input)}\n${input}`);
  const text = stdout.toString('utf8').replaceAll('\r', '').replace(TIME_TAKEN, '');
  return text.replace(/^(OK|\(integer\) \d+)\n/, '').trim();
}

/** A flush visits every partition, which costs far more than an example. It is needed only if a command has no keys. */
function cleanupFor(input: string): string {
  if (/^(SELECT|MOVE|COPY) /m.test(input)) return 'FLUSHALL';
  const requests = input
    .trim()
    .split('\n')
    .map((line) => line.split(' '));
  const keys = requests.map((words) => keyPositionsOf(words).map((at) => words[at]));
  return keys.some(({ length }) => length === 0) ? 'FLUSHDB' : `DEL ${keys.flat().join(' ')}`;
}

function keyPositionsOf(words: readonly string[]): readonly number[] {
  const command = COMMANDS.findByName((words[0] ?? '').toLowerCase());
  return command === undefined ? [] : keyArguments(command, argsFromValues(words));
}

function clientOf(port: number): Redis {
  return new Redis({ host: '127.0.0.1', port });
}

async function startRing(...flags: readonly string[]): Promise<TorcRing> {
  const ring = await TorcRing.start({ layout: 'sharded', flags: [...FEW_PARTITIONS, ...flags] });
  await ring.waitUntilBalanced();
  using client = await RawRespClient.connect(ring.node(1).port);
  const keys = Array.from({ length: KEYS }, (_, n) => [`k${n}`, '1']).flat();
  assert.equal(await client.command('MSET', ...keys), 'OK');
  return ring;
}

describe('commands on a ring of three', { skip: skipUnlessTorc || redisCliMissing }, () => {
  let ring: TorcRing;
  before(async () => (ring = await startRing('--enable-debug-command')));
  after(() => ring[Symbol.asyncDispose]());

  for (const number of [1, 2, 3]) {
    test(`node ${number} answers every command as in its documented example`, async () => {
      const problems: string[] = [];
      for (const example of EXAMPLES) {
        // A ring rejects SWAPDB, as Redis Cluster does.
        if (example.command === 'swapdb') continue;
        // These replies depend on whether the ring has run a command across slots.
        if (/^torc\.backup\|(open|snapshot)$/.test(example.command)) continue;
        // redis-cli never exits after it has subscribed. `command-examples.gate.test.ts` checks these examples.
        if (/^[ps]?subscribe$/.test(example.command)) continue;
        const input = example.exchanges.map(({ request }) => `${request}\n`).join('');
        const answers = await answersTo(ring.node(number).port, input);
        const expected = ABOUT_NODES.test(example.command) ? NO_ERROR : expectedOutput(example);
        if (!expected.test(answers)) problems.push(`${example.command}\n${answers}`);
      }
      assert.deepEqual(problems, []);
    });
  }

  test('replies and changes too large for a message are errors, at a leader and through a follower', async () => {
    const mib = 1024 * 1024;
    for (const port of ring.ports) {
      using client = await RawRespClient.connect(port);
      assert.equal(await client.command('SETRANGE', 'large', String(mib - 1), 'x'), mib);
      assert.match(
        replyToText(await client.command('MGET', ...Array.from({ length: 25 }, () => 'large'))),
        /ERR the reply exceeds the limit/,
      );
      const pairs = Array.from({ length: 23 }, (_, n) => [`{large}${n}`, Buffer.alloc(mib)]).flat();
      assert.match(replyToText(await client.command('MSET', ...pairs)), /ERR .*at most/);
      assert.equal(await client.command('EXISTS', 'large', '{large}0'), 1);
    }
  });

  test('KEYS sees a write just made through the same node at consistency level ONE', async () => {
    for (const port of ring.ports) {
      using client = await RawRespClient.connect(port);
      await client.command('TORC.LEVEL', 'read', 'one', 'write', 'one');
      for (let n = 0; n < 10; n += 1) {
        const key = `hinted-${port}-${n}`;
        assert.deepEqual(
          (await Promise.all([client.command('SET', key, 'v'), client.command('KEYS', key)])).map(String),
          ['OK', key],
        );
      }
    }
  });

  test('with READONLY or read consistency ONE, every node eventually returns a new write', async () => {
    for (const port of ring.ports) {
      const [writer, reader] = [clientOf(ring.node(1).port), clientOf(port)];
      for (const how of ['readonly', 'torc.level read one']) {
        const [name = '', ...args] = how.split(' ');
        await reader.call('reset');
        await reader.call(name, args);
        for (let n = 0; n < 20; n += 1) {
          const value = `${how} ${port} ${n}`;
          await writer.set(`k${n}`, value);
          await until('the copy has it', ELECTED_MS, async () => (await reader.get(`k${n}`)) === value);
        }
      }
      for (const client of [writer, reader]) client.disconnect();
    }
  });
});

describe('a ring with --key-scope node and --multi-over-slots refuse', {
  skip: skipUnlessTorc || redisCliMissing,
}, () => {
  let ring: TorcRing;
  before(async () => (ring = await startRing('--key-scope', 'node', '--multi-over-slots', 'refuse')));
  after(() => ring[Symbol.asyncDispose]());

  test('each node counts and lists only the keys that it leads, and the nodes together cover all', async () => {
    const shown: string[] = [];
    for (const port of ring.ports) {
      const client = clientOf(port);
      const own: string[] = [];
      let cursor = '0';
      do {
        const [next, page] = await client.scan(cursor, 'COUNT', 50);
        cursor = next;
        own.push(...page);
      } while (cursor !== '0');
      assert.equal(await client.dbsize(), own.length);
      assert.deepEqual((await client.keys('*')).sort(), own.toSorted());
      const random = await client.randomkey();
      assert.ok(random === null ? own.length === 0 : own.includes(random));
      shown.push(...own);
      client.disconnect();
    }
    assert.equal(shown.length, KEYS);
    assert.equal(new Set(shown).size, KEYS);
  });

  test('a MULTI over several slots is rejected as a whole', async () => {
    const client = clientOf(ring.node(2).port);
    await assert.rejects(client.multi().set('k0', 'changed').set('k1', 'changed').exec(), /CROSSSLOT/);
    assert.equal(await client.get('k0'), '1');
    client.disconnect();
  });
});
