/** FUNCTION RESTORE rejects payloads that are malformed or too large, although their checksum is right. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OPCODE } from '@torc/rdb/format';
import { appendDumpTrailer } from '@torc/rdb/payload';
import { RdbOutput } from '@torc/rdb/write/rdb-output';
import { decodeFunctionDumpPayload, encodeFunctionDumpPayload } from '../../src/scripting/libraries-payload.ts';

function sealed(...bytes: number[]): Uint8Array {
  const out = new RdbOutput(64);
  out.raw(Uint8Array.from(bytes));
  return appendDumpTrailer(out);
}

test('encoding and decoding a payload preserves every byte of its sources', () => {
  const sources = ['\0\xff', 'x'.repeat(256 * 1024)];
  assert.deepEqual([...decodeFunctionDumpPayload(encodeFunctionDumpPayload(sources))], sources);
});

test('a FUNCTION RESTORE payload is rejected if a library source is truncated or has an unknown encoding', () => {
  for (const rest of [[], [5, 0x61], [0xff]]) {
    assert.throws(
      () => [...decodeFunctionDumpPayload(sealed(OPCODE.library, ...rest))],
      /^CommandAborted: ERR .*malformed/,
    );
  }
});

test('a FUNCTION RESTORE payload is rejected if one library, or their total, is over the size limit', () => {
  assert.throws(
    () => [...decodeFunctionDumpPayload(encodeFunctionDumpPayload(['x'.repeat(256 * 1024 + 1)]))],
    /at most 262144 bytes/,
  );
  const many = Array.from({ length: 17 }, () => 'x'.repeat(256 * 1024));
  assert.throws(() => [...decodeFunctionDumpPayload(encodeFunctionDumpPayload(many))], /must not exceed 4194304 bytes/);
});
