/**
 * Tests each size limit of peer messages. A message at the limit is accepted, and one above it can be neither encoded
 * nor decoded.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { InvariantError } from '@torc/base/assert';
import { writeU16, writeU32 } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import { decodeMessage } from '@torc/wire/peer/codec';
import { PEER_LIMITS, type PeerLimitName } from '@torc/wire/peer/limits';
import type { PeerMessage } from '@torc/wire/peer/messages';
import { encodeMessage } from './encode.ts';
import { EXAMPLES } from './examples.ts';

const NONE = new Uint8Array(0);
const REQUEST = { stamp: 1, id: 2, remainingMs: 3 };
const REPLY = { stamp: 1, id: 2 };

/**
 * Each byte field with a four-byte length: its name, its limit, and a builder of a message with no other long field.
 */
const BLOBS: readonly (readonly [string, PeerLimitName, (field: Uint8Array) => PeerMessage])[] = [
  ['fetch.key', 'keyBytes', (key) => ({ kind: 'fetch', ...REQUEST, bucket: 5, key })],
  ['fetched.record', 'recordBytes', (record) => ({ kind: 'fetched', ...REPLY, record })],
  [
    'refused.topology',
    'documentBytes',
    (topology) => ({ kind: 'refused', ...REPLY, code: 'rebuilding', text: '', topology }),
  ],
  ['replicas-changed.document', 'documentBytes', (document) => ({ kind: 'replicas-changed', ...REPLY, document })],
  ['topology.document', 'documentBytes', (document) => ({ kind: 'topology', stamp: 1, document })],
  ['listed-keys.key', 'keyBytes', (key) => page([key])],
];

function page(keys: readonly Uint8Array[]): PeerMessage {
  return { kind: 'listed-keys', ...REPLY, next: 0, keys };
}

function decode(bytes: Uint8Array): PeerMessage {
  return decodeMessage(bytes, 0, bytes.length);
}

function codecError(pattern: RegExp): (error: unknown) => boolean {
  return (error) => error instanceof CodecError && pattern.test(error.message);
}

/** Returns the offset of the four-byte little-endian length prefix of a field that holds `length` bytes of 0xaa. */
function lengthAt(bytes: Uint8Array, length: number): number {
  const head = new Uint8Array(4);
  writeU32(head, 0, length);
  const at = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).indexOf(Buffer.of(...head, 0xaa, 0xaa));
  assert.ok(at >= 0);
  return at;
}

for (const [field, limit, make] of BLOBS) {
  test(`${field} is accepted at the limit ${limit}, and rejected by encoder and decoder above it`, () => {
    const max = PEER_LIMITS[limit];
    const bytes = encodeMessage(make(new Uint8Array(max).fill(0xaa)));
    assert.deepEqual(encodeMessage(decode(bytes)), bytes);
    const beyond = codecError(new RegExp(`${limit}: ${max + 1}, maximum ${max}`));
    assert.throws(() => encodeMessage(make(new Uint8Array(max + 1).fill(0xaa))), beyond);
    // Extend the field by one byte, so that the message is well formed and only exceeds the limit.
    const at = lengthAt(bytes, max);
    const longer = new Uint8Array(bytes.length + 1);
    longer.set(bytes.subarray(0, at + 4 + max));
    longer[at + 4 + max] = 0xaa;
    longer.set(bytes.subarray(at + 4 + max), at + 5 + max);
    writeU32(longer, at, max + 1);
    assert.throws(() => decode(longer), beyond);
    // The limit is checked first: a declared length of 4 GiB fails on the limit, although only four bytes follow.
    writeU32(longer, at, 0xffffffff);
    assert.throws(() => decode(longer.subarray(0, at + 8)), codecError(new RegExp(`${limit}: 4294967295`)));
  });
}

test('a message is accepted at the total size limit, and rejected above it', () => {
  const body = new Uint8Array(PEER_LIMITS.messageBytes - 14);
  const bytes = encodeMessage({ kind: 'lead', stamp: 1, body });
  assert.equal(bytes.length, PEER_LIMITS.messageBytes);
  assert.deepEqual(decode(bytes), { kind: 'lead', stamp: 1, body });
  const beyond = codecError(/messageBytes: 25165825, maximum 25165824/);
  assert.throws(() => encodeMessage({ kind: 'lead', stamp: 1, body: new Uint8Array(body.length + 1) }), beyond);
  assert.throws(() => decode(new Uint8Array(bytes.length + 1)), beyond);
});

test('the largest record or document fits within the message size limit', () => {
  const { keyBytes, recordBytes, documentBytes, textBytes, messageBytes } = PEER_LIMITS;
  assert.ok(keyBytes + recordBytes + textBytes + 300 <= messageBytes);
  assert.ok(documentBytes + textBytes + 100 <= messageBytes);
});

test('a message may list 4,096 replicas, and one more is rejected', () => {
  const replica = { placementClass: 'm', partition: 1, placement: 2 };
  const ask = (count: number): PeerMessage => ({
    kind: 'change-replicas',
    ...REQUEST,
    change: 'filled',
    replicas: Array.from({ length: count }, () => replica),
  });
  const bytes = encodeMessage(ask(4096));
  assert.deepEqual(encodeMessage(decode(bytes)), bytes);
  const beyond = codecError(/replicas: 4097, maximum 4096/);
  assert.throws(() => encodeMessage(ask(4097)), beyond);
  const longer = new Uint8Array(bytes.length + 8);
  longer.set(bytes);
  writeU16(longer, 19, 4097);
  assert.throws(() => decode(longer), beyond);
});

test('a list-keys request or its reply is accepted with 4,096 keys, and rejected with 4,097', () => {
  const listed = (length: number): PeerMessage => page(Array.from({ length }, () => NONE));
  const asked = (limit: number): PeerMessage => ({ ...EXAMPLES['list-keys'], limit });
  const beyond = codecError(/pageEntries: 4097, maximum 4096/);
  for (const [make, countAt] of [
    [listed, 22],
    [asked, 25],
  ] as const) {
    const bytes = encodeMessage(make(4096));
    assert.deepEqual(decode(bytes), make(4096));
    assert.throws(() => encodeMessage(make(4097)), beyond);
    writeU16(bytes, countAt, 4097);
    assert.throws(() => decode(bytes), beyond);
  }
});

test('a text or code field that is too long or not printable ASCII is rejected', () => {
  const withCode = (placementClass: string): PeerMessage => ({
    ...EXAMPLES['change-replicas'],
    replicas: [{ placementClass, partition: 1, placement: 2 }],
  });
  const text = encodeMessage({ kind: 'refused', ...REPLY, code: 'damaged', text: 'a'.repeat(512) });
  const longer = Uint8Array.of(...text, 0x61);
  writeU16(longer, 16, 513);
  assert.throws(() => decode(longer), codecError(/textBytes: 513, maximum 512/));
  for (const byte of [0x0a, 0x1f, 0x7f, 0x80]) {
    text[100] = byte;
    assert.throws(() => decode(text), codecError(/not printable ASCII/));
  }
  const code = encodeMessage(withCode('c'.repeat(64)));
  const longerCode = Uint8Array.of(...code, 0x63);
  longerCode[21] = 65;
  assert.throws(() => decode(longerCode), codecError(/codeBytes: 65, maximum 64/));
  const noCode = code.slice();
  noCode[21] = 0;
  assert.throws(() => decode(noCode), codecError(/a code is empty/));
  for (const wrong of ['', 'c'.repeat(65), 'é']) {
    assert.throws(() => encodeMessage(withCode(wrong)), InvariantError);
  }
});

test('the limits match those documented in peer-messages.md', () => {
  const page = readFileSync(new URL('../../../../docs/internals/protocols/peer-messages.md', import.meta.url), 'utf8');
  const published = page.split('\n').filter((row) => row.includes('`packages/wire/src/peer/limits.ts`'));
  const sizes = published.map((row) => row.split('|')[2]?.trim());
  assert.deepEqual(sizes, [
    shown(PEER_LIMITS.messageBytes),
    shown(PEER_LIMITS.keyBytes),
    shown(PEER_LIMITS.recordBytes),
    shown(PEER_LIMITS.documentBytes),
    shown(PEER_LIMITS.textBytes),
    shown(PEER_LIMITS.codeBytes),
    PEER_LIMITS.pageEntries.toLocaleString('en-US'),
  ]);
});

function shown(bytes: number): string {
  if (bytes % (1024 * 1024) === 0) return `${bytes / 1024 / 1024} MiB`;
  return bytes % 1024 === 0 ? `${bytes / 1024} KiB` : `${bytes} bytes`;
}
