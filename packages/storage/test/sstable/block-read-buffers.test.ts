/** The buffers of large blocks whose records are in use until the end of an event-loop turn. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { largeBuffers } from '@torc/base/large-buffers';
import { BlockReadBuffers } from '../../src/sstable/block-io.ts';

test('a command that reads many large records does not keep all their blocks in memory', (t) => {
  const give = t.mock.method(largeBuffers, 'give');
  const buffers = new BlockReadBuffers();
  for (let count = 0; count < 20; count += 1) {
    buffers.takeLarge(1024 * 1024);
    buffers.keepLarge();
  }
  assert.equal(give.mock.callCount(), 0, 'a block that may be in use is not reused');
  buffers.releaseLarge();
  assert.equal(give.mock.callCount(), 2, 'the others were left to the garbage collector');
});
