/** Tests that manifest edits and contents round-trip through their encoding, and that malformed bytes are rejected. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ByteWriter } from '@torc/base/byte-writer';
import { CodecError } from '@torc/base/errors';
import { applyEdit, emptyManifestContents, contentsToSnapshotEdit } from '../../src/manifest/contents.ts';
import { readEdit, writeEdit } from '../../src/manifest/edit-codec.ts';
import type { VersionEdit } from '../../src/manifest/edit.ts';
import { SAMPLE_EDITS, edits, pairs, anyManifestTable } from './manifest-fixture.ts';
import * as fc from 'fast-check';

function encode(edit: VersionEdit): { bytes: Uint8Array; items: number } {
  const writer = new ByteWriter();
  const items = writeEdit(writer, edit);
  return { bytes: writer.bytes.slice(0, writer.end), items };
}

test('an edit round-trips through its encoding', async () => {
  await fc.assert(
    fc.property(edits, (edit) => {
      const { bytes, items } = encode(edit);
      assert.deepEqual(readEdit(bytes, 0, bytes.length, items), { edit });
    }),
    { numRuns: 400 },
  );
});

test('the manifest state and the hash seed round-trip through an encoded snapshot', async () => {
  const secret = fc.integer();
  const tables = fc.uniqueArray(anyManifestTable(fc.nat(500)), { maxLength: 6, selector: ({ meta }) => meta.number });
  await fc.assert(
    fc.property(secret, secret, tables, pairs, pairs, (hashKey0, hashKey1, put, state, counts) => {
      const empty = emptyManifestContents({ hashKey0, hashKey1 });
      const contents = applyEdit(empty, { put, state, counts, logFloor: 7, nextTable: 600 });
      const writer = new ByteWriter(512, 96);
      const items = writeEdit(writer, contentsToSnapshotEdit(contents), contents);
      const { edit, hashKeys } = readEdit(writer.bytes, 96, writer.end, items);
      assert.deepEqual(hashKeys, { hashKey0, hashKey1 });
      assert.deepEqual(applyEdit(empty, edit), contents);
    }),
    { numRuns: 200 },
  );
});

test('an edit that is truncated or has a wrong item count is rejected', () => {
  for (const edit of SAMPLE_EDITS) {
    const { bytes, items } = encode(edit);
    for (let end = 0; end < bytes.length; end += 1) {
      assert.throws(() => readEdit(bytes, 0, end, items), CodecError, `cut at ${end}`);
    }
    for (const wrong of [0, items - 1, items + 1, 0xffffffff]) {
      assert.throws(() => readEdit(bytes, 0, bytes.length, wrong), CodecError, `${wrong} items`);
    }
  }
});

test('arbitrary bytes either decode as an edit or throw a CodecError', async () => {
  const tagged = fc.tuple(fc.integer({ min: 1, max: 9 }), fc.uint8Array({ maxLength: 60 }));
  await fc.assert(
    fc.property(tagged, fc.nat(5), ([tag, rest], items) => {
      const bytes = Uint8Array.of(tag, ...rest);
      try {
        const { edit } = readEdit(bytes, 0, bytes.length, items);
        const again = encode(edit);
        assert.ok(again.bytes.length <= bytes.length);
      } catch (error) {
        assert.ok(error instanceof CodecError, String(error));
      }
    }),
    { numRuns: 3000 },
  );
});

test('an item with an unknown tag is rejected', () => {
  for (const tag of [0, 9, 255]) {
    assert.throws(() => readEdit(Uint8Array.of(tag, 0), 0, 2, 1), /tag \d+, possibly written by a later release/);
  }
});

test('a duplicate single-valued item or map key is rejected', () => {
  for (const item of [
    [4, 1],
    [5, 0],
    [6, 0],
    [7, 0],
    [8, 1],
    [1, 0, 0, 0, 0, 0, 0, 0, 0],
  ]) {
    const bytes = Uint8Array.from([...item, ...item]);
    assert.doesNotThrow(() => readEdit(bytes, 0, item.length, 1));
    assert.throws(() => readEdit(bytes, 0, bytes.length, 2), /duplicate item/);
  }
  assert.throws(() => readEdit(Uint8Array.of(5, 2, 1, 0, 1, 1, 0, 2), 0, 8, 1), /duplicate map key/);
});

test('decoding a manifest edit fails if a length field exceeds the remaining bytes', () => {
  const writer = new ByteWriter();
  writer.u8(5);
  writer.varint(Number.MAX_SAFE_INTEGER);
  assert.throws(() => readEdit(writer.bytes, 0, writer.end, 1), CodecError);
});

test('safe integers round-trip, and non-canonical or oversized encodings are rejected', async () => {
  await fc.assert(
    fc.property(fc.maxSafeInteger(), (value) => {
      const writer = new ByteWriter();
      const edit = { countChanges: new Map([[1, value]]) };
      writeEdit(writer, edit);
      assert.deepEqual(readEdit(writer.bytes, 0, writer.end, 1), { edit });
    }),
  );
  const refused = [
    [0x80, 0x00],
    [0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x1f],
    [0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01],
  ];
  for (const bytes of refused) {
    assert.throws(
      () => readEdit(Uint8Array.of(3, ...bytes), 0, bytes.length + 1, 1),
      /variable-length integer|varint|integer exceeds/,
      String(bytes),
    );
  }
  assert.throws(() => readEdit(Uint8Array.of(7, 1, 1, 1, 0), 0, 5, 1), /invalid sign byte/);
});
