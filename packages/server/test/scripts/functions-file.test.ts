/** The stored format of the function libraries. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { DamageError } from '@torc/base/errors';
import { encodeLibraries } from '@torc/commands/scripting/libraries-document';
import { replaceSmallFile } from '@torc/node/membership/small-file';
import { MemoryDisk } from '../../src/ports/disk-memory.ts';
import { FUNCTIONS_FILE, readFunctionsFile } from '../../src/scripts/functions-file.ts';

const FIXTURE = readFileSync(new URL('../fixtures/functions-1', import.meta.url));

async function read(bytes: Uint8Array): Promise<ReturnType<typeof readFunctionsFile>> {
  const disk = new MemoryDisk();
  await replaceSmallFile(disk, FUNCTIONS_FILE, bytes);
  return readFunctionsFile(disk);
}

test('a version 1 functions file is read, and re-encodes to the same bytes', async () => {
  const libraries = (await read(FIXTURE)) ?? [];
  const contents = libraries.map(({ name, functions }) => [name, ...functions.map((one) => one.name)]);
  assert.deepEqual(contents, [['lib', 'f'], ['old']]);
  assert.equal(Buffer.from(encodeLibraries(libraries)).toString(), FIXTURE.toString().replace(/sum \w+\n$/, ''));
});

test('a changed byte or a truncation in the functions file is reported as corruption', async () => {
  for (let at = 0; at < FIXTURE.length; at += 1) {
    await assert.rejects(read(FIXTURE.map((byte, index) => (index === at ? byte ^ 1 : byte))), DamageError);
    await assert.rejects(read(FIXTURE.subarray(0, at)), DamageError);
  }
});
