/** Tests the error messages for unknown commands and for refused requests. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Refusal } from '@torc/base/errors';
import { argsFromValues } from '@torc/commands/args';
import type { Command } from '@torc/commands/command';
import { errorReplyOfRefusedOperation, unknownCommand, unknownSubcommand } from '@torc/commands/errors';
import { COMMANDS } from '../../src/admin/server-commands.ts';

describe('the error for an unknown command', () => {
  test('has the text of Redis, with the arguments', () => {
    assert.equal(told('FLY'), "ERR unknown command 'FLY', with args beginning with: ");
    assert.equal(told('fly', 'a', 'b'), "ERR unknown command 'fly', with args beginning with: 'a' 'b' ");
  });

  test('adds advice for an unsupported Redis command such as MIGRATE, in any letter case', () => {
    const answer = told('Migrate', 'l', 'x');
    assert.match(answer, /^ERR unknown command 'Migrate', with args beginning with: 'l' 'x'; to copy a key/);
    assert.match(told('SYNC'), /^ERR unknown command 'SYNC', with args beginning with:; Torc does not use/);
  });

  for (const name of ['constructor', '__proto__', 'toString', 'hasOwnProperty', 'valueOf']) {
    test(`adds no advice for the Object.prototype property ${name}`, () => {
      assert.equal(told(name), `ERR unknown command '${name}', with args beginning with: `);
    });
  }

  test('escapes non-ASCII bytes, and truncates long input', () => {
    assert.match(told('a\r\n\xff'), /^ERR unknown command 'a\\x0d\\x0a\\xff', /);
    assert.match(told(''), /^ERR unknown command '', /);
    assert.ok(told('x'.repeat(100_000)).length < 250);
    assert.ok(told('x', ...Array.from({ length: 1000 }, () => 'y'.repeat(100))).length < 400);
  });

  test("adds advice for the commands of Redis's modules, after the text that clients match", () => {
    for (const name of ['cf.add', 'Bf.Add', 'TS.ADD'])
      assert.ok(
        told(name, 'k').startsWith(`ERR unknown command '${name}', with args beginning with: 'k'; Torc has no `),
      );
    for (const name of ['bf', 'bfx.add', '.']) assert.doesNotMatch(told(name), /;/);
  });

  test('adds advice for an unsupported subcommand, but not for an unknown one', () => {
    assert.equal(
      within('script', 'Debug', 'yes'),
      "ERR unknown subcommand 'Debug'. Try SCRIPT HELP; Torc has no Lua debugger",
    );
    assert.equal(within('script', 'fly'), "ERR unknown subcommand 'fly'. Try SCRIPT HELP.");
  });

  test('has no advice for a subcommand that Torc supports', () => {
    for (const { name } of COMMANDS.rows.flatMap(({ subcommands = [] }) => subcommands)) {
      const [container = '', subcommand = ''] = name.split('|');
      assert.doesNotMatch(within(container, subcommand), /;/, name);
    }
  });

  test('has no advice for a command that Torc supports', () => {
    for (const { name } of COMMANDS.rows) assert.doesNotMatch(told(name), /;/, name);
  });
});

test("a rejected command's error reply is a code such as DISKFULL or OOM, followed by the message", () => {
  assert.equal(errorReplyOfRefusedOperation(new Refusal('disk-full', 'no room')), 'DISKFULL no room');
  assert.equal(errorReplyOfRefusedOperation(new Refusal('key-too-long', 'at most 64 KiB')), 'ERR at most 64 KiB');
  assert.equal(errorReplyOfRefusedOperation(new Refusal('memory-full', 'no room')), 'OOM no room');
});

function within(container: string, ...words: string[]): string {
  return unknownSubcommand(argsFromValues([container, ...words]), COMMANDS.findByName(container) as Command);
}

function told(...words: string[]): string {
  return unknownCommand(argsFromValues(words));
}
