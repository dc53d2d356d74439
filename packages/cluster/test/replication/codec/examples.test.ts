/** The examples in `docs/internals/protocols/leader-messages.md` are what the code writes and reads, byte for byte. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { decodeReplicationMessage, encodeReplicationMessage } from '../../../src/replication/codec/codec.ts';
import { EXAMPLES } from './examples.ts';

const PAGE = readFileSync(
  new URL('../../../../../docs/internals/protocols/leader-messages.md', import.meta.url),
  'utf8',
);

/** Parses the hex dump under a heading of the page, and checks the offset at the start of each line. */
function bytesUnder(heading: string): Uint8Array {
  const section = PAGE.split(`\n### \`${heading}\`\n`)[1]?.split('\n### ')[0] ?? '';
  const bytes: number[] = [];
  for (const [row, offset = '', hex = ''] of section.matchAll(/^([\da-f]{4}) {2}((?:[\da-f]{2} )+)/gm)) {
    assert.equal(Number.parseInt(offset, 16), bytes.length, row);
    for (const pair of hex.trim().split(' ')) bytes.push(Number.parseInt(pair, 16));
  }
  return Uint8Array.from(bytes);
}

test('the protocol documentation has exactly one example of each message type', () => {
  const headings = [...PAGE.matchAll(/^### `(.*)`$/gm)].map(([, heading]) => heading);
  assert.deepEqual(headings, ['append', 'ack', 'ballot', 'hints']);
  assert.deepEqual(Object.keys(EXAMPLES), headings);
});

for (const [type, message] of Object.entries(EXAMPLES)) {
  test(`${type}: the example bytes in the docs match the encoder and the decoder`, () => {
    assert.deepEqual(bytesUnder(type), encodeReplicationMessage(message));
    assert.deepEqual(decodeReplicationMessage(bytesUnder(type)), message);
  });
}
