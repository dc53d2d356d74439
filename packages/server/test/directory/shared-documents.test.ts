/** Tests the files of the shared documents: version 1 keeps its bytes, and all damage is detected. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { DamageError } from '@torc/base/errors';
import { FUNCTIONS_DOCUMENT } from '@torc/commands/scripting/libraries-document';
import { decodeDocumentFile, type DocumentDefinition, SharedDocument } from '@torc/node/documents/shared-document';
import { readSmallFile, replaceSmallFile } from '@torc/node/documents/small-file';
import { usersDefinitionOf } from '../../src/acl/users-file.ts';
import { MemoryDisk } from '../../src/ports/disk-memory.ts';

function testFile<T>(definition: DocumentDefinition<T>, namesOf: (value: T) => string[], names: string[]): void {
  const { name } = definition;
  const fixture = new Uint8Array(readFileSync(new URL(`../fixtures/${name}-1`, import.meta.url)));

  test(`a version 1 ${name} file is read, and written with the same bytes`, async () => {
    const disk = new MemoryDisk();
    const document = new SharedDocument(definition, { disk });
    await document.commit(() => decodeDocumentFile(definition, fixture));
    assert.deepEqual(namesOf(document.value), names);
    assert.deepEqual(readSmallFile(disk, name, Infinity), fixture);
    assert.equal(
      Buffer.from(document.bytes).toString(),
      Buffer.from(fixture)
        .toString()
        .split(/^aclfile |^sum /m)[0],
    );
  });

  test(`any flipped bit or truncation of the ${name} file prevents loading, even with salvage`, async () => {
    const disk = new MemoryDisk();
    for (const [at, byte] of fixture.entries()) {
      const flipped = Array.from({ length: 8 }, (_, bit) => fixture.with(at, byte ^ (1 << bit)));
      for (const damaged of [...flipped, fixture.subarray(0, at)]) {
        await replaceSmallFile(disk, name, damaged);
        assert.throws(() => new SharedDocument(definition, { disk, salvage: true }), DamageError);
      }
    }
  });
}

testFile(usersDefinitionOf(), ({ document }) => [...document.keys()], ['app', 'default', 'guest']);
testFile(FUNCTIONS_DOCUMENT, (all) => all.flatMap((one) => [one, ...one.functions].map(({ name }) => name)), [
  'lib',
  'f',
  'old',
]);
