/**
 * Tests ACL rules: parsing a user's description gives the same user, and dropping overridden rules changes no
 * permission.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { type RequiredPermissions, CompiledAclRights } from '@torc/commands/acl/rights';
import { NEW_USER_DEFAULTS, INITIAL_DEFAULT_USER, type User, userRules } from '@torc/commands/acl/user';
import { RuleError } from '@torc/commands/acl/user-store';
import { applyRules, rulesNamingUnknownCommands } from '../../src/acl/rules.ts';
import { ACL_COMMAND_CATALOG as catalog } from '../../src/admin/server-commands.ts';

const strict = { catalog, keepsUnknown: false };
const lenient = { catalog, keepsUnknown: true };

const COMMAND_RULES = ['@all', '@read', '@admin', '@hash', 'get', 'hset', 'config', 'config|get', 'select'].flatMap(
  (target) => [`+${target}`, `-${target}`],
);
const WORDS = [
  ...COMMAND_RULES,
  ...'on off nopass resetpass reset >a >b <a allkeys resetkeys &c allchannels resetchannels +select|1'.split(' '),
  ...'db=0 db=3,1 alldbs resetdbs clearselectors ( ) () (+get ~x) ~* %R~* %W~* ~\xa0\xff'.split(' '),
];
const oddWord = fc
  .tuple(
    fc.constantFrom('~', '%R~', '%w~', '&', '+get|', '(~', '(+set ~'),
    fc.string({ unit: fc.constantFrom('a', ')', '(', ' ', '*', '\n', '|'), maxLength: 3 }),
  )
  .map((parts) => parts.join(''));

function tolerant(user: User, words: readonly string[]): User {
  try {
    return applyRules(user, words, strict);
  } catch (error) {
    if (!(error instanceof RuleError)) throw error;
    return user;
  }
}

function needs(command: string, first?: string): RequiredPermissions {
  return {
    command,
    firstArgument: () => first,
    databases: [],
    bytes: new Uint8Array(0),
    keys: [],
    everyKey: 0,
    channels: [],
  };
}

test('formatting a user as rules and parsing them gives the same user', async () => {
  const change = fc.array(fc.oneof(fc.constantFrom(...WORDS), oddWord), { maxLength: 3 });
  await fc.assert(
    fc.property(fc.array(change, { maxLength: 20, size: 'max' }), (changes) => {
      const user = changes.reduce(tolerant, NEW_USER_DEFAULTS);
      assert.deepEqual(applyRules(NEW_USER_DEFAULTS, userRules(user).split(' '), lenient), user);
      assert.doesNotMatch(userRules(user), /\n/);
    }),
    { numRuns: 500, seed: 1 },
  );
});

test('removing the ACL rules that later rules override changes no permission', async () => {
  const asked = [needs('get'), needs('set'), needs('config|get'), needs('config|set'), needs('select', '1')];
  await fc.assert(
    fc.property(fc.array(fc.constantFrom(...COMMAND_RULES, '+select|1'), { maxLength: 12 }), (rules) => {
      const whole = new CompiledAclRights(
        { ...NEW_USER_DEFAULTS, root: { ...NEW_USER_DEFAULTS.root, commands: ['-@all', ...rules] } },
        catalog,
      );
      const shortened = new CompiledAclRights(applyRules(NEW_USER_DEFAULTS, rules, strict), catalog);
      for (const one of asked) assert.deepEqual(shortened.denial(one), whole.denial(one), one.command);
    }),
    { numRuns: 500, seed: 2 },
  );
});

test('a user counts as unrestricted only if allowed all commands, keys, channels and databases', () => {
  const isUnlimited = (rules: string): boolean =>
    new CompiledAclRights(applyRules(INITIAL_DEFAULT_USER, rules.split(' '), strict), catalog).isUnlimited;
  for (const rules of ['on', '+get', 'resetkeys %R~* %W~*', '-@all (+@all ~* &*)'])
    assert.ok(isUnlimited(rules), rules);
  for (const rules of ['-get', 'resetchannels &a*', 'db=0', 'resetkeys ~a*', 'resetkeys %R~*', '-@all +get'])
    assert.ok(!isUnlimited(rules), rules);
});

test('rules for unsupported commands are listed as ineffective, and unknown commands need an ACL file', () => {
  const user = applyRules(
    NEW_USER_DEFAULTS,
    '+hset +@hash +pfdebug +get +select|1 -xgroup|create -script|debug -latency|graph +@read'.split(' '),
    strict,
  );
  assert.deepEqual(rulesNamingUnknownCommands(user, catalog), ['+pfdebug', '-script|debug', '-latency|graph']);
  assert.throws(() => applyRules(NEW_USER_DEFAULTS, ['+bf.add'], strict), /Unknown command/);
  const fromFile = applyRules(NEW_USER_DEFAULTS, ['+bf.add', '+@bloom'], lenient);
  assert.deepEqual(rulesNamingUnknownCommands(fromFile, catalog), ['+bf.add', '+@bloom']);
});
