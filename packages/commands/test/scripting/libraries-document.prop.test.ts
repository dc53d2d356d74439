/** Nodes that merge the same changes to function libraries in any order agree. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asciiBytes } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import { SimRandom } from '@torc/sim/random';
import {
  decodeLibraries,
  encodeLibraries,
  type SortedFunctionLibraries,
  mergeLibraries,
} from '../../src/scripting/libraries-document.ts';

function change(random: SimRandom): SortedFunctionLibraries {
  const source = random.pick(['', 'a', 'b\n"\xff']);
  const functions = source === '' ? [] : [{ name: 'f', description: source === 'a' ? undefined : source, flags: [] }];
  return [{ name: random.pick(['x', 'y', 'z']), stamp: random.below(3), source, functions }];
}

test('merging lists of function libraries gives the same result if they are reordered, repeated or re-encoded', () => {
  for (let seed = 0; seed < 200; seed += 1) {
    const random = new SimRandom(seed);
    const changes = Array.from({ length: 6 }, () => change(random));
    const direct = changes.reduce(mergeLibraries, []);
    const relayed = [...changes, ...changes].reduceRight(
      (own, other) => decodeLibraries(encodeLibraries(mergeLibraries(other, own))),
      [],
    );
    assert.deepEqual(encodeLibraries(relayed), encodeLibraries(direct), `seed ${seed}`);
  }
});

test('decoding a malformed list of function libraries throws a CodecError', () => {
  const entry = '{"name":"x","stamp":1,"source":"","functions":[]}\n';
  for (const body of ['null\n', '{\n', '{"name":"x"}\n', entry + entry, entry.trimEnd()]) {
    assert.throws(() => decodeLibraries(asciiBytes(`torc functions 1\n${body}`)), CodecError, body);
  }
});
