/** Converts CBOR that is spelled out byte by byte. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { jsonOfCbor } from '../src/cbor.ts';
import { JsonError, JsonLimitError } from '../src/limits.ts';
import { finish } from '../src/steps.ts';
import { stringOf } from './texts.ts';

const convert = (hex: string): string => stringOf(finish(jsonOfCbor(Buffer.from(hex.replaceAll(' ', ''), 'hex'))));

test('values keep the order of their names, their 64 bits and their kind of number', () => {
  assert.equal(convert('a2 6132 83 f4 f5 f6  6131 63 c3a9 0a'), '{"2":[false,true,null],"1":"é\\n"}');
  assert.equal(convert('83 1bffffffffffffffff 3903e7 17'), '[18446744073709551615,-1000,23]');
  assert.equal(convert('83 f93c00 fa47c35000 fb3ff199999999999a'), '[1.0,100000.0,1.1]');
});

test('typed arrays become arrays of numbers', () => {
  const cases = {
    'd840 42 01ff': '[1,255]',
    'd848 42 01ff': '[1,-1]',
    'd845 42 feff': '[65534]',
    'd84d 42 feff': '[-2]',
    'd846 44 feffffff': '[4294967294]',
    'd84e 44 feffffff': '[-2]',
    'd847 48 feffffffffffffff': '[18446744073709551614]',
    'd84f 48 feffffffffffffff': '[-2]',
    'd854 44 003c 00b8': '[1.0,-0.5]',
    'd855 44 9a99993e': '[0.3]',
    'd856 48 9a9999999999f13f': '[1.1]',
    'da00010000 42 c0bf': '[-1.5]',
  };
  for (const [hex, json] of Object.entries(cases)) assert.equal(convert(hex), json);
});

test('truncated, unknown and excessive input is refused', () => {
  const invalid = [
    '',
    '82 01',
    '01 01',
    '9bffffffffffffffff',
    '7affffffff',
    '41 00',
    'c1 00',
    'f97e00',
    'd855 41 00',
    '9f ff',
  ];
  for (const hex of invalid) assert.throws(() => convert(hex), JsonError, hex);
  assert.throws(() => convert(`${'81'.repeat(10_000)}00`), JsonLimitError);
});
