/** The examples in `docs/internals/protocols/peer-messages.md` are what the code writes and reads, byte for byte. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { decodeMessage } from '@torc/wire/peer/codec';
import { documentedBytes } from '../support/documented-bytes.ts';
import { encodeMessage } from './encode.ts';
import { EXAMPLES } from './examples.ts';

const PAGE = readFileSync(new URL('../../../../docs/internals/protocols/peer-messages.md', import.meta.url), 'utf8');

test('peer-messages.md has an example of every message kind, and no others', () => {
  assert.deepEqual([...documentedBytes(PAGE).keys()].sort(), Object.keys(EXAMPLES).sort());
});

for (const [kind, message] of Object.entries(EXAMPLES)) {
  test(`message "${kind}" encodes to and decodes from its documented bytes`, () => {
    const bytes = documentedBytes(PAGE).get(kind);
    assert.ok(bytes !== undefined);
    assert.deepEqual(bytes, encodeMessage(message));
    assert.deepEqual(decodeMessage(bytes, 0, bytes.length), message);
  });
}
