/**
 * Generates random commands from the syntax in the command table. Each argument gets a value of its type, options are
 * included at random, and some commands contain a mistake. A new command in the table is therefore tested without
 * further code.
 */
import type { Command } from '@torc/commands/command';
import { parseSyntax, type SyntaxArgument } from '@torc/commands/table/syntax';
import { randomSuiteCommand } from '../../process/differential/collections/suite-command.ts';
import { suiteOf } from '../../process/differential/collections/suites.ts';
import type { SeededRandom } from '@torc/testkit/random-choices';

export const KEYS = ['a', 'b', 'c', '{t}1', '{t}2', '', 'k\0\r\n\xff', 'n', '__proto__'];

const NUMBERS = ['0', '1', '-1', '2', '3', '7', '10', '15', '100', '-100', '9007199254740993', '-9007199254740993'];
const EXTREMES = ['9223372036854775807', '-9223372036854775808', '9223372036854775808', '-9223372036854775809'];
const NO_NUMBERS = ['', 'x', '1.5', '01', '+1', ' 1', '1 ', '-0', '0x10', '1e3', '99999999999999999999999'];
const FLOATS = [
  '1.5',
  '-0.1',
  '3e2',
  '1e-17',
  '0.1',
  '12345678901234567890',
  '5e-20',
  '-1e18',
  '.5',
  '1.',
  '0x1p3',
  '1e300',
];
const NO_FLOATS = ['', 'x', ' 1', '1x', 'nan', 'inf', '-inf', '1e5000', '--1', '1e', '.'];
const PATTERNS = [
  '*',
  'a',
  '?',
  '[ab]',
  '[^a]',
  '{t}*',
  '*1',
  '\\a',
  '[a-c]',
  '',
  '[',
  '*\xff',
  'k?\r*',
  '[]',
  '[\\]',
  'a*b*',
];
const TEXTS = [
  '',
  'v',
  'hello world',
  'foobar',
  'ohmytext',
  'mynewtext',
  '\0\xff\r\n',
  'x'.repeat(60),
  '\xff\xf0\x00',
  '\xff\xff',
];

/** Expiry durations. The valid ones either expire at once or outlast the test run. */
const SPANS = ['1000', '5000', '100000', '2000000', '0', '-1', ...EXTREMES, 'x'];
const SPANS_MS = SPANS.map((span) => (/^[1-9]\d{3,6}$/.test(span) ? `${span}000` : span));
const OFFSETS = ['0', '1', '7', '8', '9', '30', '100', '1000', '-1', '#0', '#1', '#3', '4294967296', 'x', '', '-100'];
const ENCODINGS = ['u8', 'i8', 'u1', 'i1', 'i64', 'u63', 'u64', 'i65', 'i0', 'u16', 'i5', 'x8', 'u', 'I8', 'u08'];
const BITS = ['0', '1', '2', '-1', 'x'];
/** The DUMP payload of the string `hello`. */
const PAYLOAD = Buffer.from('000568656c6c6f0a006372df766534200a', 'hex').toString('latin1');

/** Matches SET's comparisons in its syntax. Redis 7.0 lacks them, so `conditions.extended.test.ts` compares them. */
const COMPARISONS = / \| IFD?(EQ|NE) [a-z-]+/g;

/** Matches the option of CLIENT LIST that only Torc has. */
const SCOPE = '[SCOPE <NODE | RING | REACHABLE>] ';

/** Generates a random command, including its name, for this entry of the command table. */
export function randomCommand(row: Command, random: SeededRandom): Buffer[] {
  const suite = suiteOf(row.name);
  if (suite !== undefined) return randomSuiteCommand(row, suite, random).map((arg) => Buffer.from(arg, 'latin1'));
  const words = row.name.split('|');
  const args = words.map((word) => inSomeCase(word, random));
  for (const argument of parseSyntax(row.syntax.replaceAll(COMPARISONS, '').replace(SCOPE, '')))
    args.push(...valuesOf(argument, row, random));
  // Remove an argument or add one, never both. Doing both could shift a value into a time argument, and make a key
  // expire during the run.
  const mistake = random.int(25);
  if (mistake === 0) args.splice(words.length + random.int(args.length - words.length + 1), 1);
  else if (mistake === 1) args.push(random.pick(['x', 'NX', '-7', 'GET', 'EX']));
  return args.map((arg) => Buffer.from(arg, 'latin1'));
}

function valuesOf(argument: SyntaxArgument, row: Command, random: SeededRandom): string[] {
  if (argument.isOptional && random.chance(55)) return [];
  const times = argument.isMultiple ? 1 + random.int(3) : 1;
  const values: string[] = [];
  for (let n = 0; n < times; n += 1) {
    if (argument.token !== undefined) values.push(inSomeCase(argument.token, random));
    values.push(...oneValue(argument, row, random));
  }
  return values;
}

function oneValue(argument: SyntaxArgument, row: Command, random: SeededRandom): string[] {
  const { type } = argument;
  const parts = argument.arguments;
  if (type === 'pure-token') return [];
  if (type === 'oneof') return valuesOf(random.pick(parts), row, random);
  if (type === 'block') return parts.flatMap((part) => valuesOf(part, row, random));
  return [plainValue(argument, row, random)];
}

function plainValue({ name, type }: SyntaxArgument, row: Command, random: SeededRandom): string {
  if (type === 'key') return random.pick(KEYS);
  if (type === 'pattern') return random.pick(PATTERNS);
  if (name === 'encoding') return random.pick(ENCODINGS);
  if (name === 'offset') return random.pick(OFFSETS);
  if (name === 'serialized-value') return random.chance(80) ? PAYLOAD : PAYLOAD.replace('hello', 'jello');
  if (row.name === 'restore' && name === 'ttl') return random.pick(['0', '0', '0', '-1', 'x']);
  if (row.name === 'torc.dump' && name === 'cursor') return '0';
  if (name === 'bit') return random.pick(BITS);
  if (name === 'db' || name === 'destination-db' || name === 'index') {
    return random.pick(['0', '0', '0', '1', '1', '16', '-1', 'x', '9999999999999999999']);
  }
  if (type === 'unix-time') return moment(name.includes('milli'), row, random);
  if (name === 'seconds') return random.pick(SPANS);
  if (name === 'milliseconds') return random.pick(SPANS_MS);
  if (row.name === 'setbit' && name === 'value') return random.pick(BITS);
  if (type === 'double') return random.pick(random.chance(80) ? FLOATS : NO_FLOATS);
  if (type === 'integer') {
    if (random.chance(80)) return random.pick(NUMBERS);
    return random.pick(random.chance(50) ? EXTREMES : NO_NUMBERS);
  }
  return text(random);
}

function text(random: SeededRandom): string {
  const kind = random.int(10);
  if (kind < 3) return random.pick(NUMBERS);
  if (kind < 4) return random.pick(EXTREMES);
  if (kind < 5) return random.pick(FLOATS);
  if (kind < 6) return random.pick(NO_FLOATS);
  return random.pick(TEXTS);
}

/**
 * Returns an expiry time that is far in the future, in the past, or invalid. SET never gets a valid past time, because
 * Redis would notice only later that the key has expired.
 */
function moment(inMs: boolean, row: Command, random: SeededRandom): string {
  const ahead = ['4102444800', '4102444801', '5000000000'];
  // Redis accepts 2^63 - 1 as milliseconds, which Torc clamps to an earlier time. A script tests that difference.
  const wrong = ['0', '-1', 'x', inMs ? '9223372036854775808' : '9223372036854775807'];
  if (random.chance(20)) return random.pick(wrong);
  if (random.chance(20) && row.name !== 'set') return '1';
  return random.pick(ahead) + (inMs ? '123' : '');
}

function inSomeCase(word: string, random: SeededRandom): string {
  const kind = random.int(3);
  if (kind === 0) return word.toLowerCase();
  return kind === 1 ? word.toUpperCase() : word.charAt(0).toUpperCase() + word.slice(1).toLowerCase();
}
