/** Parsing of flag values: accepted forms, rejected forms, and round trips of formatted sizes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InvalidArgumentError } from 'commander';
import { parseFraction, parseSize, parseInteger, sizeText } from '../../src/flags/flag-values.ts';

const MIB = 1024 * 1024;

test('a size parses as bytes or as a number with a case-insensitive unit', () => {
  for (const [bytes, forms] of [
    [4096, ['4096', '4kb', '4KiB', '4096b', '4096 bytes']],
    [64 * MIB, ['64mb', '64MB', '64Mi', '64 mib']],
    [1536 * MIB, ['1.5gb', '1.5 GiB', '1.50Gi', '1536mb']],
    [2048 * MIB, ['2gb', '2Gb', '2 GB', '2GiB', '2Gi']],
    [2e9, ['2G', '2g', '2000M', '2000m']],
    [2 ** 40, ['1tb', '1Ti']],
    [4100, ['4.1k']],
  ] as const) {
    for (const text of forms) assert.equal(parseSize(text, 1, 2 ** 40), bytes, text);
  }
  assert.equal(parseSize('0', 0, 10), 0);
});

test('an invalid or out-of-range size is rejected with the valid range', () => {
  for (const text of [
    '',
    'mb',
    '1.5',
    '1,5gb',
    '1.500mb',
    '1. 5gb',
    '-1',
    '1tb',
    '1gbit',
    '512 megs',
    'i',
    '5 i',
    '0x10',
    '1e3',
    '3kb',
    '5gb',
    '9999999999999999mb',
  ]) {
    assert.throws(
      () => parseSize(text, 4096, 4 * 1024 * MIB),
      (error) => {
        return error instanceof InvalidArgumentError && /from 4kb to 4gb/.test(error.message);
      },
      text,
    );
  }
});

test('a parsed size is formatted back to the same flag text', () => {
  for (const text of ['0', '1', '4095', '4kb', '6kb', '64mb', '1536mb', '3gb']) {
    assert.equal(sizeText(parseSize(text, 0, 2 ** 50)), text);
  }
});

test('integers and fractions are rejected if they are malformed or out of range', () => {
  assert.equal(parseInteger('7', 1, 10), 7);
  assert.equal(parseFraction('0.25', 0.01, 4), 0.25);
  for (const text of ['', '-1', '1.5', 'x', '11', '1e1'])
    assert.throws(() => parseInteger(text, 1, 10), /from 1 to 10/);
  for (const text of ['', '0', '.5', '1e-1', '5', 'NaN'])
    assert.throws(() => parseFraction(text, 0.01, 4), /from 0.01 to 4/);
});
