/** The parser of request bodies agrees with `JSON.parse`, except that numbers keep their text. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { parseCommand, parseCommands } from '../../src/http/commands/command-parser.ts';
import { HttpError } from '../../src/http/http-error.ts';
import { MAX_ARGUMENTS_PER_REQUEST, MAX_COMMANDS_PER_REQUEST } from '../../src/http/limits.ts';

const argument = fc.oneof(
  fc.string({ unit: 'binary' }),
  fc.double({ noNaN: true, noDefaultInfinity: true }),
  fc.boolean(),
);
const commands = fc.array(fc.array(argument, { minLength: 1, maxLength: 4 }), { maxLength: 4 });

test('any JSON array of commands parses to its arguments, with or without white space', async () => {
  const property = fc.property(commands, fc.constantFrom('', '\t'), (sent, indent) => {
    const parsed = parseCommands(Buffer.from(JSON.stringify(sent, undefined, indent)));
    assert.deepEqual(
      parsed,
      sent.map((args) => args.map(String)),
    );
  });
  await fc.assert(property, { seed: 38, numRuns: 200 });
});

test('a damaged body is rejected with an HttpError unless it is still valid JSON', async () => {
  const property = fc.property(
    commands,
    fc.nat(),
    fc.constantFrom(...'"\\[],-0e.\n{'.split(''), ''),
    (sent, at, character) => {
      const json = JSON.stringify(sent);
      const body = Buffer.from(json.slice(0, at % json.length) + character + json.slice((at % json.length) + 1));
      let parsed: string[][];
      try {
        parsed = parseCommands(body);
      } catch (error) {
        return assert.ok(error instanceof HttpError);
      }
      const lengths = (JSON.parse(body.toString()) as unknown[][]).map(({ length }) => length);
      assert.deepEqual(
        parsed.map(({ length }) => length),
        lengths,
      );
    },
  );
  await fc.assert(property, { seed: 38, numRuns: 500 });
});

test('a number keeps all its digits', () => {
  assert.deepEqual(parseCommand(Buffer.from('[9223372036854775807, 1.50, -1e400]')), [
    '9223372036854775807',
    '1.50',
    '-1e400',
  ]);
});

test('a command is rejected unless it is a non-empty JSON array of strings, numbers and booleans', () => {
  for (const body of ['', '[]', '[null]', '[["GET"]]', '[{}]', '["a",]', '["a"] 1', '[01]', '["\xff"]']) {
    assert.throws(() => parseCommand(Buffer.from(body, 'latin1')), { code: 'ERR' }, body);
  }
});

test('the numbers of commands and arguments are limited', () => {
  const list = (item: string, count: number): Buffer => Buffer.from(`[${`${item},`.repeat(count - 1)}${item}]`);
  assert.equal(parseCommands(list('[1]', MAX_COMMANDS_PER_REQUEST)).length, MAX_COMMANDS_PER_REQUEST);
  assert.throws(() => parseCommands(list('[1]', MAX_COMMANDS_PER_REQUEST + 1)), { code: 'TOOLARGE' });
  assert.throws(() => parseCommand(list('1', MAX_ARGUMENTS_PER_REQUEST + 1)), { code: 'TOOLARGE' });
});
