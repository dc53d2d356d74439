/** The native copy agrees with the portable one, in shared memory and at every alignment. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bulkMemory } from '@torc/base/bulk-memory';
import { useNativeBulkMemory } from '../src/ports/bulk-memory-native.ts';

const portable = { ...bulkMemory };
useNativeBulkMemory();

const LENGTH = 5003;

for (const [name, { copy }] of Object.entries({ portable, native: bulkMemory }))
  test(`${name} bulk memory copies exactly the given range`, () => {
    const source = new Uint8Array(new SharedArrayBuffer(LENGTH + 16));
    source.set(source.map((_, at) => 1 + (at % 251)));
    for (const Memory of [ArrayBuffer, SharedArrayBuffer])
      for (let offset = 0; offset <= 8; offset += 1) {
        const whole = new Uint8Array(new Memory(LENGTH + 16));
        const [from, into] = [source.subarray(3, 3 + LENGTH), whole.subarray(offset, offset + LENGTH)];
        copy(from, into);
        assert.deepEqual([...whole], [...new Uint8Array(offset), ...from, ...new Uint8Array(16 - offset)]);
      }
  });
