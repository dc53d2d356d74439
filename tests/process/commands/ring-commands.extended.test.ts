/**
 * Runs the command reference's examples of server commands on each node of a ring, and checks the replies. The
 * simulator runs those of data commands, in `examples-on-a-ring.extended.test.ts`.
 */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { keyArguments } from '@torc/commands/table/keys';
import { argsFromValues } from '@torc/commands/args';
import { COMMANDS } from '@torc/server/admin/server-commands';
import { EXAMPLES, expectedOutput, isDataCommand } from './command-examples.ts';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { redisCli, redisCliMissing } from '@torc/testkit/clients/redis-cli';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { FEW_PARTITIONS, TorcRing } from '@torc/testkit/processes/torc-ring';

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

describe('commands on a ring of three', { skip: skipUnlessTorc || redisCliMissing }, () => {
  let ring: TorcRing;
  before(async () => {
    const flags = [...FEW_PARTITIONS, '--enable-debug-command', '--multi-over-slots', 'refuse'];
    ring = await TorcRing.start({ layout: 'sharded', flags });
    await ring.waitUntilBalanced();
  });
  after(() => ring[Symbol.asyncDispose]());

  for (const number of [1, 2, 3]) {
    test(`node ${number} answers every server command as in its documented example`, async () => {
      const problems: string[] = [];
      for (const example of EXAMPLES) {
        if (isDataCommand(example)) continue;
        // A ring takes a joint snapshot where a standalone node opens one. The tests of backups and exports cover it.
        if (/^torc\.(backup|export)\|(open|snapshot)$/.test(example.command)) continue;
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

  test('with --multi-over-slots refuse, a MULTI over several slots is rejected as a whole', async () => {
    using client = await RawRespClient.connect(ring.node(2).port);
    assert.equal(await client.command('MSET', 'k0', '1', 'k1', '1'), 'OK');
    await client.command('MULTI');
    const replies = [await client.command('SET', 'k0', 'changed'), await client.command('SET', 'k1', 'changed')];
    assert.match(replyToText([...replies, await client.command('EXEC')]), /CROSSSLOT/);
    assert.equal(replyToText(await client.command('MGET', 'k0', 'k1')), '[1, 1]');
  });
});
