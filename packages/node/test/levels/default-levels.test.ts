/** The file with the default levels of databases. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { asciiBytes } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import { decodeDocumentFile } from '../../src/documents/shared-document.ts';
import { LEVELS_DOCUMENT } from '../../src/levels/default-levels.ts';
import { withChecksum } from '../../src/documents/small-file.ts';

test('a version 1 file is read, and written with the same bytes', () => {
  const fixture = new Uint8Array(readFileSync(new URL('../fixtures/levels-1', import.meta.url)));
  const entries = decodeDocumentFile(LEVELS_DOCUMENT, fixture);
  assert.deepEqual(
    entries.map(({ name, value }) => `${name} ${value}`),
    ['read.1 strict', 'read.2 default', 'write.1 strict', 'write.2 3'],
  );
  assert.deepEqual(LEVELS_DOCUMENT.wire.encode(entries), fixture);
});

test('a file with the level sloppy has version 2, and only such a file', () => {
  const fixture = new Uint8Array(readFileSync(new URL('../fixtures/levels-2', import.meta.url)));
  const entries = decodeDocumentFile(LEVELS_DOCUMENT, fixture);
  assert.deepEqual(
    entries.map(({ name, value }) => `${name} ${value}`),
    ['read.1 sloppy', 'write.1 sloppy', 'write.2 quorum'],
  );
  assert.deepEqual(LEVELS_DOCUMENT.wire.encode(entries), fixture);
  for (const text of ['torc levels 1\nread.1 5 sloppy\n', 'torc levels 3\nread.1 5 one\n'])
    assert.throws(() => LEVELS_DOCUMENT.wire.decode(asciiBytes(withChecksum(text))), CodecError, text);
});

test('an entry with an unknown name or level is rejected', () => {
  for (const line of ['read.1 5 most', 'read.1 5 0', 'read.1 5 17', 'read.1 5', 'scan.1 5 one']) {
    const bytes = asciiBytes(withChecksum(`torc levels 1\n${line}\n`));
    assert.throws(() => LEVELS_DOCUMENT.wire.decode(bytes), CodecError, line);
  }
});
