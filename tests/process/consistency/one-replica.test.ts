/** Tests that a standalone node handles causal contexts, write ids and consistency levels like a one-member cluster. */
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { stampFromWallMs, wallMsFromStamp } from '@torc/base/record/dot';
import { encodeVector } from '@torc/base/record/vector-codec';
import { TorcServer } from '@torc/server/server';
import { RespConnection } from '../../support/differential/pair.ts';
import { formatReplyAsOneLine as textOf } from '@torc/testkit/clients/reply-tree';
import { InProcessMember } from '../../support/in-process-member.ts';

const REFUSED = '-"LEVEL two requires 2 replicas, but the partition has 1"';

for (const isStandalone of [true, false]) {
  describe(isStandalone ? 'a standalone node' : 'a one-member ring', () => {
    let dataDirectory: string;
    let server: TorcServer | InProcessMember;
    before(async () => {
      dataDirectory = await mkdtemp(join(tmpdir(), 'torc-test-'));
      const options = { dataDirectory, host: '127.0.0.1', port: 0, maxConnections: 100, version: '0' };
      server = await (isStandalone
        ? TorcServer.start(options)
        : InProcessMember.start({ ...options, layout: 'sharded' }));
    });
    after(async () => {
      await (server instanceof TorcServer ? server.close() : server[Symbol.asyncDispose]());
      await rm(dataDirectory, { recursive: true });
    });

    /** Sends the commands over a new connection, and returns the replies as text. */
    async function ask(...commands: string[]): Promise<string[]> {
      const line = await RespConnection.open(server.port);
      const replies = await line.send(commands.map((command) => command.split(' ')));
      line.socket.destroy();
      return replies.map((reply) => textOf(reply));
    }

    test('TORC.PUT replaces only the versions that its client read, and TORC.RESOLVE finds it by its id', async () => {
      const [put = '', got = ''] = await ask('TORC.PUT k first MET', 'TORC.GET k MET');
      const [name, replicas] = isStandalone ? ['1', ''] : ['n1', '$"n1"'];
      assert.equal(put.replace(/:\d+/, ''), `*[$"dot" $"${name}" $"homes" *[${replicas}] $"met" $"linearizable"]`);
      const context = /^\*\[\$"linearizable" \$"([\da-f]+)" \$"first"\]$/.exec(got)?.[1] ?? '';
      await ask(`TORC.PUT k left CONTEXT ${context} ID a`, `TORC.PUT k right CONTEXT ${context}`);
      const replies = await ask('TORC.SIBLINGS k', 'TORC.RESOLVE k a', 'TORC.RESOLVE k b', 'GET k');
      const words = replies.map((reply) => reply.match(/first|left|right|applied|not-seen/g)?.join());
      assert.deepEqual(words, ['right,left', 'applied', 'not-seen', 'right']);
    });

    test('TORC.PUT rejects a version vector that is further in the future than the allowed clock skew', async () => {
      const putAhead = (aheadMs: number): string => {
        const stamp = stampFromWallMs(Date.now() + aheadMs);
        return `TORC.PUT ahead v CONTEXT ${encodeVector([{ actor: 1, since: stamp, upto: stamp }]).toHex()}`;
      };
      for (const aheadMs of [9 * 365 * 86_400_000, 3_600_000, 90_000])
        assert.match((await ask(putAhead(aheadMs))).join(), /^-"ERR the context is ahead of/);
      // Accepting a context from the future must not raise the limit on how far ahead the next context may be.
      const [first = '', second = '', other = ''] = await ask(putAhead(50_000), putAhead(100_000), 'TORC.PUT other v');
      assert.match(first, /dot/);
      assert.match(second, /^-"ERR the context is ahead of/);
      assert.ok(wallMsFromStamp(Number(/:(\d+)/.exec(other)?.[1])) <= Date.now() + 60_000);
    });

    test('TORC.LEVEL without arguments returns the levels', async () => {
      assert.deepEqual(await ask('TORC.LEVEL'), ['*[$"read" $"quorum" $"write" $"quorum"]']);
    });

    test('reads and writes succeed at every consistency level that one replica can satisfy', async () => {
      for (const level of ['one', '1', 'quorum', 'strict', 'all', 'local_one', 'local_quorum', 'each_quorum']) {
        const replies = await ask(`TORC.LEVEL READ ${level} WRITE ${level}`, `SET l ${level}`, 'GET l');
        assert.deepEqual(replies, [`*[$"read" $"${level}" $"write" $"${level}"]`, '+"OK"', `$"${level}"`]);
      }
    });

    test('with one replica, commands at consistency level TWO are refused, and write nothing', async () => {
      await ask('SET kept 1');
      for (const command of ['TORC.PUT kept 2', 'TORC.GET kept', 'TORC.SIBLINGS kept', 'TORC.RESOLVE kept a']) {
        assert.deepEqual(await ask(`${command} LEVEL two`), [REFUSED], command);
      }
      for (const command of [
        'SET kept 2',
        'DEL kept',
        'INCR kept',
        'TORC.PUT kept 2',
        'FLUSHDB',
        'MULTI,DEL kept,EXEC',
      ]) {
        const [refusal = '', value] = (await ask('TORC.LEVEL WRITE two', ...command.split(','), 'GET kept')).slice(-2);
        assert.match(refusal, /^-".*LEVEL two requires 2 replicas/, command);
        assert.equal(value, '$"1"', command);
      }
      const replies = await ask(
        'TORC.LEVEL READ two',
        'GET kept',
        'SCAN 0',
        'PING',
        'TORC.GET none LEVEL one',
        'INCR kept',
      );
      assert.deepEqual(replies.slice(1), [REFUSED, REFUSED, '+"PONG"', '*[$"01"]', ':"2"']);
    });
  });
}
