/**
 * The worked example of `docs/internals/formats/table.md`: the writer writes exactly those bytes, and they read back.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { encodeRecord } from '@torc/base/record/codec';
import { SimRandom } from '@torc/sim/random';
import {
  compareKeys,
  engineKey,
  type Entry,
  find,
  EvictingBlockSource,
  openTable,
  TABLE_PATH,
  recordOf,
  World,
  writeTable,
} from './table-fixture.ts';

const DOCUMENT = new URL('../../../../docs/internals/formats/table.md', import.meta.url);

/** The keys `{t}a` and `{t}b` share a hash tag, and therefore a hash position. */
const ENTRIES: readonly Entry[] = [
  { key: engineKey('{t}a'), record: encodeRecord(recordOf(0x1234, 'hello')) },
  { key: engineKey('{t}b'), record: encodeRecord(recordOf(0x1235)) },
].sort((a, b) => compareKeys(a.key, b.key));

/**
 * Parses the bytes of the documented example. Each line has an offset, two spaces, hex bytes and an optional remark.
 */
function bytesOfExample(): Uint8Array {
  const text = readFileSync(DOCUMENT, 'utf8');
  const bytes: number[] = [];
  for (const line of text.slice(text.indexOf('## Example')).split('\n')) {
    const [, offset, hex] = /^([0-9a-f]{4}) {2}((?:[0-9a-f]{2} ?)+)(?: {2}|$)/.exec(line) ?? [];
    if (offset === undefined || hex === undefined) continue;
    assert.equal(Number.parseInt(offset, 16), bytes.length, `the offset of "${line}"`);
    for (const byte of hex.trim().split(' ')) bytes.push(Number.parseInt(byte, 16));
  }
  return Uint8Array.from(bytes);
}

test('the table writer produces exactly the example in the format document', () => {
  const world = new World();
  const meta = writeTable(world.disk, ENTRIES);
  const bytes = new Uint8Array(meta.fileBytes);
  world.disk.open(TABLE_PATH).readNow(bytes, 0, bytes.length, 0);
  assert.equal(Buffer.from(bytesOfExample()).toString('hex'), Buffer.from(bytes).toString('hex'));
});

test('the example table in the format document can be read back', () => {
  const world = new World();
  const bytes = bytesOfExample();
  const file = world.disk.create(TABLE_PATH);
  for (let at = 0; at < bytes.length;) at += file.writeNow(bytes, at, bytes.length - at, at);
  const table = openTable(world.disk);
  const source = new EvictingBlockSource(new SimRandom(1), 0);
  for (const { key, record } of ENTRIES) {
    const found = find(table, source, key);
    assert.deepEqual(found?.recordBytes.slice(found.recordStart, found.recordEnd), record);
  }
});
