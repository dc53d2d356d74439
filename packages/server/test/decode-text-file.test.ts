/** Tests that a settings file decodes to the same text, whichever editor or shell saved it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeTextFile } from '../src/process/decode-text-file.ts';

const TEXT = '# für alle\nport = 7379\nmemory = "2gb"\n';
const WINDOWS = TEXT.replaceAll('\n', '\r\n');

for (const [what, bytes] of [
  ['UTF-8', Buffer.from(TEXT)],
  ['UTF-8 with a byte-order mark, from Windows', Buffer.from(`\uFEFF${WINDOWS}`)],
  ['UTF-16, as PowerShell writes it', Buffer.from(`\uFEFF${WINDOWS}`, 'utf16le')],
  ['big-endian UTF-16', Buffer.from(`\uFEFF${TEXT}`, 'utf16le').swap16()],
  ['UTF-16 without a byte-order mark', Buffer.from(TEXT, 'utf16le')],
  ['big-endian UTF-16 without a byte-order mark', Buffer.from(TEXT, 'utf16le').swap16()],
  ['UTF-16 that ends in the middle of a character', Buffer.from([...Buffer.from(TEXT, 'utf16le'), 0x20])],
  ['text with CR line endings', Buffer.from(TEXT.replaceAll('\n', '\r'))],
  ['text that ends with Ctrl-Z', Buffer.from(`${TEXT}\u001A`)],
] as const) {
  test(`a settings file is decoded from ${what}`, () => {
    assert.equal(decodeTextFile(bytes), TEXT);
  });
}

test('an empty file and a one-character file decode unchanged', () => {
  assert.equal(decodeTextFile(Buffer.alloc(0)), '');
  assert.equal(decodeTextFile(Buffer.from('#')), '#');
});
