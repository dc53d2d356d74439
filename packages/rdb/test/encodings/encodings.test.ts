/** Tests the checksum, the decompressor and listpacks on their own. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Crc64 } from '../../src/encodings/crc64.ts';
import { listpackItems, ListpackWriter } from '../../src/encodings/listpack.ts';
import { decompressLzf } from '../../src/encodings/lzf.ts';

test('CRC-64 has its published check value, however the input is split', () => {
  const bytes = Buffer.from('123456789');
  for (let at = 0; at <= bytes.length; at += 1) {
    const digest = new Crc64().update(bytes, 0, at).copy().update(bytes, at).digest();
    assert.equal(Buffer.from(digest).readBigUInt64LE(), 0xe9c6d914c4b8d9can);
  }
});

test('LZF decompression expands overlapping back-references, and rejects out-of-bounds lengths and offsets', () => {
  const decompress = (hex: string, size: number): string =>
    Buffer.from(decompressLzf(Buffer.from(hex, 'hex'), size)).toString();
  assert.equal(decompress('0161626001', 7), 'abababa');
  for (const [hex, size] of [
    ['0161626001', 6],
    ['0161626001', 8],
    ['0161626002', 7],
    ['01616260', 7],
    ['016162e000', 11],
    ['026162', 3],
  ] as const) {
    assert.throws(() => decompress(hex, size), /compressed string is invalid/, hex);
  }
});

test('a 16,383-byte listpack item is written with a padded back-length, and read with or without padding', () => {
  const string = new Uint8Array(16_378).fill(1);
  const writer = new ListpackWriter();
  writer.string(string);
  const padded = writer.finish();
  assert.deepEqual([...padded.subarray(-4)], [0x00, 0xff, 0xff, 0xff]);
  const minimal = Uint8Array.from([...padded.subarray(0, -4), 0x7f, 0xff, 0xff]);
  new DataView(minimal.buffer).setUint32(0, minimal.length, true);
  for (const listpack of [padded, minimal]) assert.deepEqual([...listpackItems(listpack)], [string]);
});

test('a listpack round-trips its items, even more than its 16-bit header count can hold', () => {
  const integers = [0, 127, 128, -1, 32_767, 32_768, -32_769, 2 ** 31 - 1, 2n ** 31n, -(2n ** 63n), 2n ** 63n - 1n];
  const strings = [0, 63, 64, 4095, 4096, 16_378].map((length) => new Uint8Array(length).fill(length));
  const writer = new ListpackWriter();
  for (const integer of integers) writer.integer(integer);
  for (const string of strings) writer.string(string);
  for (let left = 70_000; left > 0; left -= 1) writer.integer(1);
  const items = [...listpackItems(writer.finish())];
  assert.deepEqual(items.slice(0, -70_000), [...integers, ...strings]);
});
