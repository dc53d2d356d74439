/** Tests that `EntriesWriter` preserves the entries of every append, although it delays or avoids copying them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dataViewOf } from '@torc/base/bytes';
import * as fc from 'fast-check';
import {
  type PackedLogEntries,
  EntriesWriter,
  type Entry,
  unpackEntries,
} from '../../../src/replication/codec/entries.ts';

test('EntriesWriter returns the same entries as an array model for random sequences of operations', async () => {
  const batch = Uint8Array.from({ length: 250 }, (_, n) => n);
  const words = dataViewOf(batch);
  const step = fc.tuple(fc.constantFrom('next', 'apart', 'apart', 'remove', 'take'), fc.nat(1));
  const property = fc.property(fc.array(step, { minLength: 20, maxLength: 50 }), (steps) => {
    const writer = new EntriesWriter();
    const appends: [PackedLogEntries, Entry[]][] = [];
    let gathered: Entry[] = [];
    let end = 0;
    for (const [what, partition] of steps) {
      if (what === 'take') appends.push([writer.take(), gathered.splice(0)]);
      else if (what === 'remove') {
        writer.remove(partition);
        gathered = gathered.filter((entry) => entry.partition !== partition);
      } else {
        end += what === 'next' ? 3 : 5;
        writer.add(partition, { words, start: end - 3, end });
        gathered.push({ partition, changes: batch.slice(end - 3, end) });
      }
    }
    for (const [taken, expected] of appends) assert.deepEqual(unpackEntries(taken), expected);
  });
  await fc.assert(property, { seed: 1, numRuns: 300 });
});
