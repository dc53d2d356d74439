/** A list of 13 MB that does not compress, so that it spans several parts of a backup. It is in database 2. */
import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import { arrayOf, sendCommands } from '@torc/testkit/clients/store-contents';

const ELEMENT_COUNT = 1300;

export async function writeLargeList(port: number): Promise<void> {
  await sendCommands(port, ['SELECT', '2'], ...arrayOf(ELEMENT_COUNT, () => ['RPUSH', 'list', randomBytes(10_000)]));
}

export async function hashLargeList(port: number): Promise<string> {
  const reads = arrayOf(ELEMENT_COUNT, (index) => ['LINDEX', 'list', String(index)]);
  const [, length, ...elements] = await sendCommands(port, ['SELECT', '2'], ['LLEN', 'list'], ...reads);
  assert.equal(Number(length), ELEMENT_COUNT);
  return createHash('sha256')
    .update(Buffer.concat(elements as Buffer[]))
    .digest('hex');
}
