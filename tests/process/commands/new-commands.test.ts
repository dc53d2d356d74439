/**
 * Tests that one entry in the command table is enough to add a command. Routing, failover, hinted handoff, MULTI,
 * access checks and COMMAND output are all derived from the entry's fields.
 */
import assert from 'node:assert/strict';
import { after, before, beforeEach, describe, test } from 'node:test';
import { CommandPermissions } from '@torc/commands/acl/command-permissions';
import { argsFromValues } from '@torc/commands/args';
import { readKey, writeKey } from '@torc/commands/key-access';
import { encodeForwardedCommand } from '@torc/commands/routing/wire-format';
import { CommandTable } from '@torc/commands/table/command-table';
import { defineCommandGroup, type CommandTableRow } from '@torc/commands/table/row';
import { COMMANDS } from '@torc/server/admin/server-commands';
import { MemberWithClient } from '../../support/member-with-client.ts';

/** The example command from CONTRIBUTING.md. */
const mclear: CommandTableRow = {
  name: 'mclear',
  since: '0.2.0',
  summary: 'Sets keys to the empty string.',
  syntax: 'key ...',
  writes: true,
  flags: ['denyoom'],
  keySpecs: [{ flags: ['OW', 'update'], last: -1 }],
  isBlind: true,
  acrossSlots: 'ok',
  run(call): void {
    call.next.value(new Uint8Array(0), 0, 0, 0);
    for (let arg = 1; arg < call.args.count; arg += 1) writeKey(call, arg);
    call.reply.ok();
  },
};

const count: CommandTableRow = {
  name: 'count',
  since: '0.2.0',
  summary: 'Counts the keys that exist.',
  syntax: 'numkeys:integer [argument ...]',
  flags: ['readonly'],
  keySpecs: [{ flags: ['RO', 'access'], countAt: 1 }],
  run(call): void {
    const keys = call.integer(1) ?? -1;
    if (keys < 0 || keys > call.args.count - 2) return call.reply.error('ERR invalid numkeys');
    call.reply.integer(Array.from({ length: keys }, (_, i) => readKey(call, i + 2)).filter(Boolean).length);
  },
};

const table = new CommandTable([...COMMANDS.rows, ...defineCommandGroup('string', [mclear, count])]);

describe('on a ring', () => {
  let talk: MemberWithClient;
  before(async () => {
    talk = await MemberWithClient.begin(table);
  });
  beforeEach(() => talk.stopIntercepting());
  after(() => talk[Symbol.asyncDispose]());

  test('a newly defined multi-key command is atomic, or at sloppy is split among the leaders of its keys', async () => {
    const roles = talk.recordRoles();
    assert.deepEqual(await talk.ask('MCLEAR a b c'), ['+"OK"']);
    assert.ok(roles.has('cross-slot'));
    await talk.ask('TORC.LEVEL READ sloppy WRITE sloppy');
    const rangeIds = new Set<number>();
    talk.node.leaders.interceptor = ({ rangeId }, _ended, carry) => {
      rangeIds.add(rangeId);
      carry();
    };
    assert.deepEqual(await talk.ask('MCLEAR a b c'), ['+"OK"']);
    assert.equal(rangeIds.size, 3);
    await talk.ask('TORC.LEVEL READ default WRITE default');
    assert.deepEqual(await talk.ask('EXISTS a b c d'), [':"3"']);
  });

  test('a newly defined unconditional write works in a cross-slot MULTI, leaderless, and in a failover', async () => {
    assert.deepEqual((await talk.ask('MULTI', 'MCLEAR e', 'MCLEAR f', 'EXEC', 'EXISTS e f')).at(-1), ':"2"');
    assert.equal(
      talk.node.server.runner.hintableKeys(encodeForwardedCommand(argsFromValues(['MCLEAR', 'e']), 0, 2))?.length,
      1,
    );
    talk.endAll({ outcome: 'done', disks: 2 });
    assert.deepEqual(await talk.ask('MCLEAR a b'), ['+"OK"']);
  });

  test('only the arguments that numkeys counts are treated as keys for routing', async () => {
    await talk.ask('MCLEAR {t}a {t}b');
    const roles = talk.recordRoles();
    assert.deepEqual(await talk.ask('COUNT 2 {t}a {t}b other'), [':"2"']);
    assert.deepEqual([...roles], ['command']);
    const replies = await talk.ask('COUNT 3 {t}a {t}b other', 'COUNT 0 x', 'COUNT 9 x');
    assert.deepEqual(replies, [':"2"', ':"0"', '-"ERR invalid numkeys"']);
    assert.ok(roles.has('cross-slot'));
  });

  test('COMMAND GETKEYS and COMMAND INFO describe a command with a numkeys argument as Redis does', async () => {
    const [keys, info] = await talk.ask('COMMAND GETKEYS COUNT 2 a b other', 'COMMAND INFO COUNT');
    assert.equal(keys, (await talk.ask('COMMAND GETKEYS MGET a b'))[0]);
    assert.match(info ?? '', /movablekeys.*index\W+1\b.*keynum\b.*keynumidx\W+0\b.*firstkey\W+1\b.*keystep\W+1\b/);
  });
});

test('the ACL check covers the keys that numkeys counts, and no other argument', () => {
  const needs = new CommandPermissions(
    table.findByName('count') ?? assert.fail(),
    argsFromValues(['COUNT', '2', 'a', 'b', 'c']),
    0,
  );
  assert.deepEqual(
    needs.keys.map(({ start, end }) => Buffer.from(needs.bytes.subarray(start, end)).toString()),
    ['a', 'b'],
  );
});
