/** Tests how a ring routes the conditional commands. Their replies are compared in `differential/`. */
import assert from 'node:assert/strict';
import { after, before, beforeEach, describe, test } from 'node:test';
import { argsFromValues } from '@torc/commands/args';
import { encodeForwardedCommand } from '@torc/commands/routing/wire-format';
import { MemberWithClient } from '../../support/member-with-client.ts';

const DIGEST = '0123456789abcdef';

const CONDITIONAL_WRITES = [
  ...['IFEQ x', 'IFNE x', `IFDEQ ${DIGEST}`, `IFDNE ${DIGEST}`].flatMap((condition) => [
    `SET k v ${condition}`,
    `SET k v EX 9 ${condition}`,
    `DELEX k ${condition}`,
  ]),
  'DELIFEQ k x',
  ...['NX', 'XX', 'KEEPTTL', 'EX 9 NX'].map((option) => `MSETEX 1 k v ${option}`),
];

/** In two of these, a key or value has the name of an option. */
const UNCONDITIONAL = ['DELEX k', 'DIGEST k', 'SET k ifeq EX 9', 'MSETEX 1 k v EX 9', 'MSETEX 1 nx xx'];

describe('conditional commands on a ring', () => {
  let talk: MemberWithClient;
  before(async () => {
    talk = await MemberWithClient.begin();
  });
  beforeEach(() => talk.stopIntercepting());
  after(() => talk[Symbol.asyncDispose]());

  test('only writes without a condition may be accepted without a leader', () => {
    const isHintable = (command: string): boolean =>
      talk.node.server.runner.hintableKeys(encodeForwardedCommand(argsFromValues(command.split(' ')), 0, 2)) !==
      undefined;
    assert.deepEqual([...CONDITIONAL_WRITES, ...UNCONDITIONAL].filter(isHintable), UNCONDITIONAL);
  });

  test('at sloppy, a MULTI over several slots is split if its writes are unconditional, and else atomic', async () => {
    await talk.ask('TORC.LEVEL READ sloppy WRITE sloppy');
    for (const command of [...CONDITIONAL_WRITES, ...UNCONDITIONAL]) {
      const roles = talk.recordRoles();
      const replies = await talk.ask('MULTI', command, 'SET other 1', 'EXEC');
      assert.match(replies.at(-1) ?? '', /^\*\[[^-]/, command);
      assert.equal(roles.has('cross-slot'), CONDITIONAL_WRITES.includes(command), command);
    }
    await talk.ask('TORC.LEVEL READ default WRITE default');
  });

  test('MSETEX is atomic across slots, and its values are not treated as keys', async () => {
    const roles = talk.recordRoles();
    assert.deepEqual(await talk.ask('MSETEX 2 {t}a x {t}b y', 'GET {t}b'), [':"1"', '$"y"']);
    assert.equal(roles.has('cross-slot'), false);
    assert.deepEqual(await talk.ask('MSETEX 2 a 1 b 2', 'EXISTS a b'), [':"1"', ':"2"']);
    assert.equal(roles.has('cross-slot'), true);
  });

  test('a reply lost in a failover is reconstructed if the commit implies it, and is UNKNOWN otherwise', async () => {
    talk.endAll({ outcome: 'done', disks: 2 });
    const replies = await talk.ask('SET k v IFEQ x', 'DELEX k IFNE x', 'DELIFEQ k x', 'MSETEX 1 k v NX');
    assert.deepEqual(replies, ['+"OK"', ':"1"', ':"1"', ':"1"']);
    // The transaction changed something, but the condition of its first command may have failed.
    for (const commands of [['SET k v IFNE x GET'], ['MULTI', 'SET k v IFEQ x', 'SET k w', 'EXEC']]) {
      assert.match((await talk.ask(...commands)).at(-1) ?? '', /^-"UNKNOWN the command was applied exactly once/);
    }
  });
});
