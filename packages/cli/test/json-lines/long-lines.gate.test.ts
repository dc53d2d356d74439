/** Tests that the decoder accepts the longest lines that the encoder writes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RdbEvent } from '@torc/rdb/events';
import { JsonLinesDecoder } from '../../src/json-lines/decoder.ts';
import { JsonLinesEncoder } from '../../src/json-lines/encoder.ts';

const MIB = 1024 * 1024;

test('a hash with a 1 MiB value followed by a 16 MiB value, all NUL bytes, survives a JSON Lines round trip', () => {
  const fields = [
    { field: Buffer.alloc(0), value: Buffer.alloc(MIB), expiresAtMs: undefined },
    { field: Buffer.alloc(MIB), value: Buffer.alloc(16 * MIB), expiresAtMs: undefined },
  ];
  const events: RdbEvent[] = [
    { kind: 'begin', key: { db: 0, name: Buffer.alloc(64 * 1024), expiresAtMs: undefined }, type: 'hash' },
    { kind: 'fields', fields },
    { kind: 'end' },
  ];
  const encoder = new JsonLinesEncoder();
  const file = Buffer.from(events.map((event) => encoder.encode(event)).join(''));
  assert.deepEqual([...new JsonLinesDecoder(file).push(file)], events);
});
