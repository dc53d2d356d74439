/** The keys that the look-ahead parser finds. `decoder` tests cover the argument offsets that it records. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PipelineLookAheadParser } from '../../src/resp/look-ahead-parser.ts';
import { DEFAULT_RESP_LIMITS } from '../../src/resp/limits.ts';

test('the look-ahead parser finds the key of each command: the first key of EVALSHA or FCALL, else argument 1', () => {
  const commands = ['SET a v EX 1', 'EVALSHA sha 1 b x', 'fcall name 2 c d', 'EVAL source 0', 'EXPIRE e 1 NX'];
  const encode = (words: string[]): string =>
    `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;
  const input = Buffer.from(commands.map((command) => encode(command.split(' '))).join(''));
  const scout = new PipelineLookAheadParser();
  const count = scout.scan(input, 0, input.length, DEFAULT_RESP_LIMITS);
  const keys = Array.from({ length: count }, (_, at) => input.toString('latin1', scout.starts[at], scout.ends[at]));
  assert.deepEqual(keys, ['a', 'b', 'c', 'source', 'e']);
});
