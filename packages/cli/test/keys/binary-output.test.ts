/** Formatting of binary keys and values: no control characters reach a terminal, and the encodings are lossless. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { Context } from '@torc/client/api/context';
import { toJsonBytes, printableValue, quoteBytes } from '@torc/server/bytes-text';
import { formatReadResult } from '../../src/keys/read-result-text.ts';

const bytes = fc.oneof(
  fc.uint8Array(),
  fc.string({ unit: 'binary' }).map((text) => new Uint8Array(Buffer.from(text, 'utf8'))),
);

/** The inverse of `quoteBytes`. */
function unquoted(text: string): Buffer {
  const parts = text.slice(1, -1).matchAll(/\\x([\da-f]{2})|\\(.)|([^\\])/gsu);
  const named: Readonly<Record<string, string>> = { t: '\t', n: '\n', r: '\r' };
  return Buffer.concat(
    Array.from(parts, ([, hex, escape, plain]) => {
      if (hex !== undefined) return Buffer.from(hex, 'hex');
      return Buffer.from(escape === undefined ? (plain ?? '') : (named[escape] ?? escape), 'utf8');
    }),
  );
}

test('terminal output contains no control characters except newlines and tabs', async () => {
  await fc.assert(
    fc.property(bytes, (value) => !/[\p{Cc}\p{Cf}]/u.test(printableValue(value).replaceAll(/\r?\n|\t/g, ''))),
  );
  assert.equal(printableValue(Buffer.from('two\nlines of grüße')), 'two\nlines of grüße');
  assert.equal(printableValue(Buffer.from('\u001b[31mred')), String.raw`"\x1b[31mred"`);
});

test('any byte string survives a round trip through quoting and unquoting', async () => {
  await fc.assert(fc.property(bytes, (value) => unquoted(quoteBytes(value)).equals(value)));
  assert.equal(quoteBytes(Uint8Array.of(0, 0xff, 0x22, 0x5c, 0x0a)), String.raw`"\x00\xff\"\\\n"`);
});

test('any bytes survive a round trip through the JSON output', async () => {
  await fc.assert(
    fc.property(bytes, (value) => {
      const read = JSON.parse(JSON.stringify(toJsonBytes(value))) as string | { hex: string };
      return (typeof read === 'string' ? Buffer.from(read, 'utf8') : Buffer.from(read.hex, 'hex')).equals(value);
    }),
  );
  assert.deepEqual(toJsonBytes(Buffer.from('\ufeffmarked')), '\ufeffmarked');
});

test("torc get lists a key's concurrent values on a terminal, but fails if its output is a pipe", () => {
  const key = Buffer.from('k');
  const [one, two] = [Buffer.from([0, 1]), Buffer.from('two')];
  const reading = (...values: Buffer[]): { values: Buffer[]; context: Context } => ({ values, context: Context.EMPTY });
  assert.deepEqual(formatReadResult(key, reading(one), 1, false), { out: one, err: '', code: 0 });
  assert.deepEqual(formatReadResult(key, reading(one), 1, true), { out: '"\\x00\\x01"\n', err: '', code: 0 });
  assert.match(formatReadResult(key, reading(one), 2, false).err, /2 concurrent versions.*--siblings/);
  const piped = formatReadResult(key, reading(one, two), 2, false);
  assert.deepEqual([piped.out, piped.code], ['', 1]);
  assert.match(piped.err, /2 concurrent values.*\n1\) "\\x00\\x01"\n2\) "two"\ntorc: .*--context/);
  const shown = formatReadResult(key, reading(one, two), 2, true);
  assert.deepEqual([shown.out, shown.code], ['1) "\\x00\\x01"\n2) "two"\n', 0]);
  assert.deepEqual(formatReadResult(key, reading(), 0, true), { out: '', err: 'torc: "k" has no value\n', code: 1 });
});
