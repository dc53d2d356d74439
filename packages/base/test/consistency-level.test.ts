/**
 * Tests the parsing, formatting and wire encoding of consistency levels. The error for an invalid level lists the valid
 * ones.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  isLevel,
  encodeLevel,
  decodeLevel,
  levelText,
  LevelError,
  MAX_REPLICAS,
  NAMED_LEVELS,
  parseLevel,
  type Level,
} from '../src/consistency-level.ts';

const NUMBERS = Array.from({ length: MAX_REPLICAS }, (_, at) => at + 1);
const ALL: readonly Level[] = [...NAMED_LEVELS, ...NUMBERS];

test('every consistency level round-trips through its text form, in lower or upper case', () => {
  for (const level of ALL) {
    assert.equal(parseLevel(levelText(level)), level);
    assert.equal(parseLevel(levelText(level).toUpperCase()), level);
  }
});

test('only sloppy shares its byte, with quorum, and other bytes are rejected', () => {
  const bytes = ALL.map(encodeLevel);
  assert.equal(decodeLevel(encodeLevel('sloppy')), 'quorum');
  assert.equal(new Set(bytes).size, ALL.length - 1);
  for (let byte = 0; byte < 256; byte += 1) {
    const level = decodeLevel(byte);
    assert.equal(level !== undefined, bytes.includes(byte), `byte ${byte}`);
    if (level !== undefined) assert.equal(encodeLevel(level), byte);
  }
});

test('the wire encodings of the consistency levels are unchanged', () => {
  assert.deepEqual(
    (
      ['one', 'two', 'three', 'quorum', 'strict', 'all', 'local_one', 'local_quorum', 'each_quorum', 1, 16] as const
    ).map(encodeLevel),
    [0, 1, 2, 3, 4, 5, 6, 7, 8, 0x81, 0x90],
  );
});

test('an invalid consistency level is rejected with a message that lists the valid ones', () => {
  for (const text of [
    '',
    'quorums',
    '0',
    '17',
    '-1',
    '1.5',
    '1e0',
    ' one',
    'one ',
    '٣',
    'local-one',
    '9999999999999999999',
  ]) {
    assert.throws(
      () => parseLevel(text),
      (error) =>
        error instanceof LevelError &&
        error.message ===
          `unknown consistency level "${text}": use one, two, three, quorum, strict, all, local_one, local_quorum, each_quorum, sloppy, or a number from 1 to 16`,
      text,
    );
  }
});

test('parseLevel rejects "session", which is a read option', () => {
  assert.throws(() => parseLevel('session'), /"session" is valid only for reads/);
});

test('isLevel rejects numbers that are not integers from 1 to MAX_REPLICAS', () => {
  assert.ok(ALL.every(isLevel));
  for (const wrong of [0, -1, 1.5, MAX_REPLICAS + 1, Number.NaN]) assert.ok(!isLevel(wrong), String(wrong));
});
