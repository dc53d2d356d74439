/** Tests the command table: lookup is case-insensitive, unknown names are not found, and each entry is consistent. */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { describe, test } from 'node:test';
import * as fc from 'fast-check';
import { CommandTable } from '@torc/commands/table/command-table';
import { parseSyntax, type SyntaxArgument } from '@torc/commands/table/syntax';
import { flagsOf } from '@torc/commands/table/description';
import type { Command } from '@torc/commands/command';
import { COMMANDS } from '../../src/admin/server-commands.ts';

const EVERY_ROW = COMMANDS.rows.flatMap((row) => [row, ...(row.subcommands ?? [])]);

/** The entries are compared with those of a real Redis in `differential/scenarios/command-info.ts`. */
/**
 * The words of each kind that redis-cli, go-redis and Lettuce know. redis-cli prints a warning for any other type at
 * the start of a session.
 */
const KNOWN = {
  types: 'string integer double key pattern unix-time pure-token oneof block'.split(' '),
  flags:
    'write readonly denyoom admin pubsub noscript loading stale skip_monitor skip_slowlog asking fast no_auth may_replicate no_mandatory_keys no_multi no_async_loading allow_busy movablekeys blocking'.split(
      ' ',
    ),
  keyFlags: 'RO RW OW RM access update insert delete not_key incomplete variable_flags'.split(' '),
};

function typesOf(args: readonly SyntaxArgument[]): string[] {
  return args.flatMap((argument) => [argument.type, ...typesOf(argument.arguments)]);
}

describe('the command table', () => {
  test('contains every command that a source file exports', async () => {
    const folders = [
      new URL('.', import.meta.resolve('@torc/commands/call')),
      new URL('../../src/admin/', import.meta.url),
    ];
    const files = folders
      .flatMap((folder) =>
        readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((file) => new URL(file, folder).href),
      )
      .filter((file) => file.endsWith('.ts') && !file.endsWith('/data-commands.ts'));
    type Exports = Record<string, Partial<Command> | Partial<Command>[]>;
    const modules = await Promise.all(files.map((file) => import(file) as Promise<Exports>));
    const exported = modules.flatMap((module) => Object.values(module).flat());
    const names = exported.filter(({ since }) => since !== undefined).map(({ name }) => name);
    assert.deepEqual(new Set(names), new Set(COMMANDS.rows.map(({ name }) => name)));
  });

  for (const row of COMMANDS.rows) {
    test(`${row.name} is found case-insensitively, at any offset in the buffer`, () => {
      for (let mask = 0; mask < 1 << Math.min(row.name.length, 8); mask += 1) {
        assert.equal(find(COMMANDS, cased(row.name, mask), mask % 5), row);
      }
      assert.equal(COMMANDS.findByName(row.name.toUpperCase()), row);
    });
  }

  for (const row of EVERY_ROW) {
    test(`${row.name} has a valid name, syntax, flags and key specifications`, () => {
      const [first, last, step] = row.keys;
      assert.equal(COMMANDS.findByFullName(row.name.toUpperCase()), row);
      assert.match(row.name, /^(torc\.|json\.|ft\.)?[a-z_]+(\|[a-z-]+)?$/);
      assert.match(row.since, /^\d+\.\d+\.\d+$/);
      for (const argument of parseSyntax(row.syntax)) assert.notEqual(argument.name, '');
      for (const type of typesOf(parseSyntax(row.syntax))) assert.ok(KNOWN.types.includes(type), type);
      for (const flag of flagsOf(row)) assert.ok(KNOWN.flags.includes(flag), flag);
      for (const { flags } of row.keySpecs) assert.deepEqual(setMinus(flags, KNOWN.keyFlags), []);
      assert.match(row.summary, /^[ -~]+\.$/);
      assert.equal(new Set(row.flags).size, row.flags.length);
      assert.notEqual(row.arity, 0);
      assert.ok(first < Math.abs(row.arity), 'a key that is named is there');
      assert.equal(step > 0, first > 0);
      assert.ok(last < 0 || last >= first);
      const reads = row.flags.includes('readonly');
      // WATCH is exempt: it only detects changes, and Redis does not flag it as a read.
      if (first > 0 && row.name !== 'watch') assert.ok(row.writes || reads, 'what has keys writes or reads them');
      assert.equal(row.keySpecs.length > 0, first > 0 || row.flags.includes('movablekeys'));
      assert.ok(!(row.writes && reads));
      assert.ok(row.writes || !row.flags.includes('denyoom'));
    });
  }

  test('commands with keys use the same handler on a ring and standalone, except TORC.EXPLAIN', () => {
    const twice = EVERY_ROW.filter(({ keys, onRing }) => keys[0] > 0 && onRing !== undefined).map(({ name }) => name);
    // TORC.EXPLAIN has a separate cluster implementation because it describes all replicas.
    assert.deepEqual(twice, ['torc.explain']);
  });
});

describe('command lookup', () => {
  test('does not match a name that differs in one byte', () => {
    for (const { name } of COMMANDS.rows) {
      for (let at = 0; at < name.length; at += 1) {
        for (let byte = 0; byte < 256; byte += 1) {
          const other = name.slice(0, at) + String.fromCharCode(byte) + name.slice(at + 1);
          assert.equal(find(COMMANDS, other)?.name, named(COMMANDS, other), JSON.stringify(other));
        }
        const shorter = name.slice(0, at) + name.slice(at + 1);
        assert.equal(find(COMMANDS, shorter)?.name, named(COMMANDS, shorter), shorter);
        const longer = `${name.slice(0, at)}\0${name.slice(at)}`;
        assert.equal(find(COMMANDS, longer), undefined, JSON.stringify(longer));
      }
    }
  });

  test('does not match an empty name, a padded name, or a property of Object.prototype', () => {
    for (const name of ['', 'constructor', '__proto__', 'tostring', 'table', '@get', 'get ', ' get', 'get\r']) {
      assert.equal(find(COMMANDS, name), undefined, JSON.stringify(name));
      assert.equal(COMMANDS.findByName(name), undefined, JSON.stringify(name));
    }
  });

  test('agrees with a linear search for random bytes', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 12 }), (bytes) => {
        const name = Buffer.from(bytes).toString('latin1');
        assert.equal(COMMANDS.find(bytes, 0, bytes.length)?.name, named(COMMANDS, name));
      }),
      { numRuns: 5000 },
    );
  });
});

test('a table with more commands than hash buckets finds each, and sorts them by name', () => {
  const [model] = COMMANDS.rows;
  assert.ok(model !== undefined);
  const names = Array.from({ length: 2000 }, (_, i) => `c${((i * 7919) % 2000).toString(26)}`);
  const table = new CommandTable(names.map((name) => ({ ...model, name })));
  assert.deepEqual(
    table.rows.map(({ name }) => name),
    [...names].sort(),
  );
  for (const name of names) assert.equal(find(table, name.toUpperCase())?.name, name);
  assert.equal(find(table, 'c#'), undefined);
});

test('command lookup ignores the case of letters, but does not equate "@" with a backtick or "[" with "{"', () => {
  const [model] = COMMANDS.rows;
  assert.ok(model !== undefined);
  const table = new CommandTable(['`a', '{a', 'a', 'z'].map((name) => ({ ...model, name })));
  for (const name of ['`A', '{A', 'A', 'Z']) assert.equal(find(table, name)?.name, name.toLowerCase());
  for (const name of ['@a', '[a', '\x01', '!']) assert.equal(find(table, name), undefined);
});

function setMinus(some: readonly string[], others: readonly string[]): string[] {
  return some.filter((one) => !others.includes(one));
}

/** A naive lookup to compare with. Only ASCII letters are converted to lower case. */
function named(table: CommandTable, name: string): string | undefined {
  const lower = name.replace(/[A-Z]/g, (letter) => letter.toLowerCase());
  return table.rows.find((row) => row.name === lower)?.name;
}

/** Looks up a latin1 name that is embedded in a buffer, with `before` filler bytes before it and one after it. */
function find(table: CommandTable, name: string, before = 0): Command | undefined {
  const bytes = Uint8Array.from(Buffer.from(`${'s'.repeat(before)}${name}s`, 'latin1'));
  return table.find(bytes, before, before + name.length);
}

function cased(name: string, mask: number): string {
  return Array.from(name, (char, i) => (((mask >> i) & 1) === 1 ? char.toUpperCase() : char)).join('');
}
