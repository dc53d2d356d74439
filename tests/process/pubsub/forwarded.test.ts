/** Messages of commands that run on a leader: they return with the reply, and leave in the connection's order. */
import assert from 'node:assert/strict';
import { after, before, beforeEach, describe, test } from 'node:test';
import { CommandAborted } from '@torc/commands/errors';
import { argsFromValues } from '@torc/commands/args';
import type { Command } from '@torc/commands/command';
import { setKeyToArgValue } from '@torc/commands/key-access';
import { runCommand } from '@torc/commands/run-command';
import { CommandTable } from '@torc/commands/table/command-table';
import { defineCommandGroup, type CommandTableRow } from '@torc/commands/table/row';
import { Subscriber } from '@torc/node/pubsub/subscriptions';
import { until } from '@torc/testkit/until';
import { COMMANDS } from '@torc/server/admin/server-commands';
import { RespConnection } from '../../support/differential/pair.ts';
import { MemberWithClient } from '../../support/member-with-client.ts';

/** Stands for a script: it has a key, and runs PUBLISH as a nested command. The value `fail` makes it throw. */
const announce: CommandTableRow = {
  name: 'announce',
  since: '0.2.0',
  summary: 'Publishes a value and stores it.',
  syntax: 'key value',
  writes: true,
  keySpecs: [{ flags: ['OW', 'update'] }],
  run(call): void {
    runCommand(
      call.nested(argsFromValues(['PUBLISH', 'c', call.copy(2)]), call.db),
      COMMANDS.findByName('publish') as Command,
    );
    if (call.isWord(2, 'fail')) throw new CommandAborted('ERR the command failed');
    setKeyToArgValue(call, 1, 2);
  },
};

describe('publishing from forwarded commands', () => {
  let talk: MemberWithClient;
  const heard: string[] = [];
  before(async () => {
    talk = await MemberWithClient.begin(
      new CommandTable([...COMMANDS.rows, ...defineCommandGroup('string', [announce])]),
    );
    const subscriber = new Subscriber(({ payload }) => void heard.push(Buffer.from(payload).toString()));
    talk.node.server.node.broker.subscriptions.add(subscriber, 'channel', 'c');
    // These replies tell the connection that replies are small, so that it lets several commands run at once.
    for (let n = 0; n < 12; n += 1) await talk.ask('SET warm up');
  });
  beforeEach(() => {
    talk.stopIntercepting();
    heard.length = 0;
  });
  after(() => talk[Symbol.asyncDispose]());

  test('messages keep the order of the pipeline, even if the leaders reply in reverse', async () => {
    const held: (() => void)[] = [];
    talk.node.leaders.interceptor = (_command, _ended, carry) => void held.push(carry);
    const replies = talk.ask('PUBLISH c 1', 'ANNOUNCE a 2', 'PUBLISH c 3', 'ANNOUNCE b 4', 'PUBLISH c 5');
    await until('both commands are forwarded', 10_000, () => held.length === 2);
    assert.deepEqual(heard, ['1']);
    for (const carry of held.reverse()) carry();
    assert.deepEqual(await replies, Array(5).fill(':"1"'));
    assert.deepEqual(heard, ['1', '2', '3', '4', '5']);
  });

  test('a transaction publishes in the order of its queue, except for a command that failed', async () => {
    const queue = ['PUBLISH c 1', 'ANNOUNCE a 2', 'PUBLISH c 3', 'ANNOUNCE a fail', 'ANNOUNCE a 4', 'PUBLISH c 5'];
    assert.match((await talk.ask('MULTI', ...queue, 'EXEC')).at(-1) ?? '', /^\*\[(:"1" ){3}-"ERR the command failed"/);
    await talk.ask('MULTI', 'ANNOUNCE a 6', 'ANNOUNCE a 7', 'EXEC', 'ANNOUNCE a fail');
    assert.deepEqual(heard, ['1', '2', '3', '4', '5', '6', '7']);
  });

  test('a PUBLISH in a split transaction is sent only if the writes to all slots are confirmed', async () => {
    await talk.ask('TORC.LEVEL READ sloppy WRITE sloppy');
    const transaction = ['MULTI', 'SET a 1', 'SET b 1', 'PUBLISH c all', 'EXEC'];
    await talk.ask(...transaction);
    let parts = 0;
    talk.node.leaders.interceptor = (_command, ended, carry) =>
      (parts += 1) === 1 ? carry() : ended({ outcome: 'unknown', text: 'the leader failed' });
    assert.match((await talk.ask(...transaction)).at(-1) ?? '', /\+"OK" -"UNKNOWN.*-"ERR the message was not sent/);
    assert.deepEqual(heard, ['all']);
    await talk.ask('TORC.LEVEL READ default WRITE default');
  });

  test("after a failover, a transaction's PUBLISH is delivered only if its commit is confirmed", async () => {
    const transaction = ['MULTI', 'SETEX task 100 result', 'PUBLISH c result', 'EXEC'];
    talk.endAll({ outcome: 'unknown', text: 'the leader failed' });
    assert.match((await talk.ask(...transaction)).at(-1) ?? '', /^-"UNKNOWN/);
    assert.deepEqual(heard, []);
    talk.endAll({ outcome: 'done', disks: 2 });
    assert.equal((await talk.ask(...transaction)).at(-1), '*[+"OK" :"1"]');
    assert.deepEqual(heard, ['result']);
  });

  test('under CLIENT REPLY OFF, messages are published in pipeline order', async () => {
    const line = await RespConnection.open(talk.node.port);
    const commands = ['CLIENT REPLY OFF', 'ANNOUNCE a 1', 'PUBLISH c 2', 'CLIENT REPLY ON'];
    await line.send(
      commands.map((command) => command.split(' ')),
      1,
    );
    line.socket.destroy();
    assert.deepEqual(heard, ['1', '2']);
  });
});
