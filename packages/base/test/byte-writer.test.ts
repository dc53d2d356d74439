/** Tests that the byte writer loses no data when its buffer grows during a write. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ByteWriter } from '../src/byte-writer.ts';

test('no byte is lost when the buffer grows during single-byte writes', () => {
  const writer = new ByteWriter();
  const count = 20_000;
  for (let n = 0; n < count; n += 1) writer.u8(1 + (n % 255));
  for (let n = 0; n < count; n += 1) assert.equal(writer.bytes[n], 1 + (n % 255), `byte ${n}`);
});
