/**
 * The fast path of the LZ4 decoder accepts exactly the blocks that a naive decoder accepts, and gives the same bytes.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { compressLz4Block, decompressLz4Block } from '../../src/compression/lz4-block.ts';
import { decodeSmallBlock } from '../../src/compression/lz4-small-block.ts';

/** A reference LZ4 decoder. Returns `undefined` if the block is malformed. */
function naiveDecode(input: Uint8Array): Uint8Array | undefined {
  const output: number[] = [];
  let at = 0;
  const length = (short: number): number => {
    let sum = short;
    for (let more = short === 15 ? 255 : 0; more === 255; sum += more) more = input[at++] ?? 0;
    return sum;
  };
  while (at < input.length) {
    const token = input[at++] as number;
    const literals = length(token >> 4);
    output.push(...input.subarray(at, at + literals));
    at += literals;
    if (at === input.length) return Uint8Array.from(output);
    const offset = (input[at++] ?? 0) + 256 * (input[at++] ?? 0);
    if (offset === 0 || offset > output.length) return undefined;
    for (let left = length(token & 15) + 4; left > 0; left -= 1) output.push(output.at(-offset) as number);
  }
  return undefined;
}

/** Generates repeated patterns, which produce LZ4 matches at all small offsets and lengths that need several bytes. */
const blocks = fc
  .array(fc.tuple(fc.uint8Array({ minLength: 1, maxLength: 40, size: 'max' }), fc.integer({ min: 1, max: 20 })))
  .map((runs) =>
    Uint8Array.from(runs.flatMap(([bytes, times]) => Array.from({ length: times }, () => [...bytes]).flat())),
  );

test('valid, corrupted and truncated blocks decode the same as with a reference decoder', async () => {
  const changes = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 2 });
  const property = fc.property(blocks, changes, fc.constantFrom(0, 0, 0, 1, 2, 7), (block, changed, cut) => {
    const whole = compressLz4Block(block);
    for (const [at, byte] of changed) whole[at % whole.length] = byte;
    const input = whole.subarray(0, Math.max(0, whole.length - cut));
    const expected = naiveDecode(input);
    const output = new Uint8Array(block.length);
    assert.equal(decodeSmallBlock(input, output), expected?.length === block.length);
    if (expected?.length === block.length) assert.deepEqual(output, expected);
  });
  await fc.assert(property, { numRuns: 500 });
});

test('blocks near the size limit of the fast path round-trip', () => {
  for (let size = 32 * 1024 - 160; size <= 32 * 1024 + 16; size += 1) {
    for (const period of [7, size]) {
      const block = new Uint8Array(size);
      for (let at = 0, state = 1; at < size; at += 1) {
        state = Math.imul(state, 1664525) + 1013904223;
        block[at] = at < period ? state >>> 24 : (block[at - period] as number);
      }
      assert.deepEqual(decompressLz4Block(compressLz4Block(block), size), block);
    }
  }
});
