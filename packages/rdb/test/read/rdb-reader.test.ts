/** Tests the reader with files that are spelled out byte by byte. `servers.extended.test.ts` uses real ones. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RdbReader, hasRdbMagic } from '../../src/read/rdb-reader.ts';
import { RdbOutput } from '../../src/write/rdb-output.ts';
import { writeStreamNode } from '../../src/write/stream-node-writer.ts';
import { fuzz, largestAllocation } from './fuzzing.ts';
import { bytesOf, fileOf } from './hex-files.ts';
import { keyContentsOf, eventsOf, describeSkippedData } from './read-events.ts';

function valuesIn(file: Uint8Array, db = 0): Record<string, unknown> {
  return Object.fromEntries([...keyContentsOf(eventsOf(file), db)].map(([name, { value }]) => [name, value]));
}

const ID = '0000000000000005 0000000000000001';
const TIME = 'e803000000000000';

/** A stream with the entry 5-1, which is pending for the consumer c of the group g. */
function streamHex({ length = '01', owned = ID } = {}): string {
  const out = new RdbOutput();
  writeStreamNode(out, [{ id: { ms: 5n, sequence: 1n }, strings: [Buffer.from('f'), Buffer.from('v')] }]);
  const node = Buffer.from(out.written).toString('hex');
  return `13 'stream' 01 ${node} ${length} 0501 0501 0000 01  01 'g' 0501 01  01 ${ID} ${TIME} 02  01 'c' ${TIME} 01 ${owned}`;
}

const SAMPLE = fileOf(`
  fa 'redis-bits' c040   f5 'code'   fe 00  fb 01 00  f4 01 02 03
  fd 01000000  f8 05  00 'seconds' c1 18fc
  f9 07  00 'lzf' c3 05 14 0061 e0 0a 00
  01 'list' 02 'a' c2 00000080
  0a 'ziplist' 13 13000000 0f000000 0200 00 03616263 05 fe f6 ff
  12 'nodes' 02  01 'plain'  02 0c 0c000000 0200 0701 df ff 02 ff
  0b 'intset' 0c 02000000 02000000 ffff 0200
  03 'scores' 03 'a' '1.5' 'b' fe 'c' ff
  05 'binary' 01 'a' 000000000000f03f
  18 'hash' ${TIME} 02 00 'a' '1' 03 'b' '2'
  ${streamHex()}
  fe 03  00 'other' 'db'`);

test('reads each value encoding, including those that only old Redis versions write', () => {
  const { stream, ...others } = valuesIn(SAMPLE);
  assert.deepEqual(others, {
    seconds: '-1000',
    lzf: 'a'.repeat(20),
    list: ['a', '-2147483648'],
    ziplist: ['abc', '-10'],
    nodes: ['plain', '7', '-1'],
    intset: new Set(['-1', '2']),
    scores: new Map(Object.entries({ a: 1.5, b: Infinity, c: -Infinity })),
    binary: new Map([['a', 1]]),
    hash: new Map(Object.entries({ a: ['1', undefined], b: ['2', 1002] })),
  });
  const consumers = new Map([['c', { seenAtMs: '1000', pending: [['5-1', '1000', '2']] }]]);
  const groups = new Map([['g', { lastDeliveredId: '5-1', entriesRead: '1', consumers }]]);
  const entries = [['5-1', ['f', 'v']]];
  assert.deepEqual(stream, { entries, lastId: '5-1', maxDeletedId: '0-0', entriesAdded: '1', groups });
  assert.deepEqual(valuesIn(SAMPLE, 3), { other: 'db' });
});

test('an expiry applies only to the next key', () => {
  const contents = keyContentsOf(eventsOf(SAMPLE));
  assert.deepEqual([contents.get('seconds')?.expiresAtMs, contents.get('lzf')?.expiresAtMs], [1000, undefined]);
});

test('the reader emits the same events however the input is split into chunks', () => {
  for (const chunkBytes of [1, 2, 3, 7, 50]) assert.deepEqual(eventsOf(SAMPLE, chunkBytes), eventsOf(SAMPLE));
});

test('a file that is truncated anywhere, or has any bit flipped, is rejected', () => {
  for (let at = 1; at < SAMPLE.length; at += 1) {
    assert.throws(() => eventsOf(SAMPLE.subarray(0, at)), /truncated/);
    const flipped = Buffer.from(SAMPLE);
    flipped[at] = (SAMPLE[at] as number) ^ (1 << (at % 8));
    assert.throws(() => eventsOf(flipped), { name: 'CodecError' }, `byte ${at}`);
  }
});

test('an all-zero checksum disables verification, and bytes after the end of the RDB file are left unread', () => {
  const reader = new RdbReader();
  reader.push(Buffer.concat([SAMPLE.subarray(0, -8), Buffer.alloc(8), Buffer.from('*1\r\n')]));
  while (reader.next() !== undefined);
  assert.deepEqual([reader.isDone, reader.offset], [true, SAMPLE.length]);
});

test('value type 22 and opcode 243 are decoded differently in Redis and Valkey files', () => {
  const hash = `16 'h' 02 'a' '1' ffffffffffffffff 'b' '2' ${TIME}`;
  const fields = new Map(Object.entries({ a: ['1', undefined], b: ['2', 1000] }));
  assert.deepEqual(valuesIn(fileOf(hash, 'VALKEY080')), { h: fields });
  assert.throws(() => eventsOf(fileOf(hash)), { name: 'CodecError' });
  const metadata = `f3 01 01020304 02 05 00  00 'k' 'v'  00 'next' 'v'`;
  assert.deepEqual(describeSkippedData(eventsOf(fileOf(metadata))), ['omitted k: metadata of a module']);
  assert.throws(() => eventsOf(fileOf(metadata, 'VALKEY080')), /while it was importing slots/);
});

test('an RDB file is recognized by its first six bytes', () => {
  const starts = ['REDIS0', 'VALKEY', 'REDIS ', '{"key"'].map((start) => hasRdbMagic(Buffer.from(start)));
  assert.deepEqual(starts, [true, true, false, false]);
});

test('a non-RDB file is rejected, and a newer version only at a type or an opcode that is unknown', () => {
  assert.throws(() => eventsOf(Buffer.from('{"key": "a"}')), /not an RDB file/);
  assert.throws(() => eventsOf(fileOf('', 'REDIS1006')), /internal to Redis Enterprise/);
  for (const header of ['REDIS0015', 'REDIS0017', 'REDIS0080', 'VALKEY081']) {
    assert.deepEqual(valuesIn(fileOf(`00 'a' '1'`, header)), { a: '1' });
    const unknownType = /the type 50 is unknown in RDB version \d+: .*too new.* \(at byte 12, in the key "k"\)/;
    assert.throws(() => eventsOf(fileOf(`32 'k' 00`, header)), unknownType);
    assert.throws(() => eventsOf(fileOf('e6', header)), /the opcode 230 is unknown/);
  }
});

test('module data is skipped and reported with its type name', () => {
  const id = '81 45e25238df912c05';
  const data = `01 05  02 4100  03 00000000  04 0000000000000000  05 'text'  00`;
  const events = eventsOf(fileOf(`f7 ${id} 02 02 ${data}   07 'doc' ${id} ${data}   00 'next' 'v'`), 1);
  assert.deepEqual(describeSkippedData(events), [
    'omitted -: global data of the module type ReJSON-RL',
    'skipped doc: a value of the module type ReJSON-RL in encoding 5',
  ]);
  assert.deepEqual([...keyContentsOf(events).keys()], ['next']);
});

test('a key with an oversized string is skipped and reported', () => {
  const long = `'${'x'.repeat(17)}'`;
  const file = fileOf(
    `00 'a' ${long}  01 'b' 03 'x' ${long} 'y'  00 'c' c3 05 14 0061e00a00  10 'd' ${long}  00 'e' 'v'`,
  );
  for (const chunkBytes of [1, 1000]) {
    const events = eventsOf(file, chunkBytes, { maxStringBytes: 16 });
    const sizes = Object.entries({ a: 17, b: 17, c: 20, d: 17 });
    assert.deepEqual(
      describeSkippedData(events),
      sizes.map(([name, size]) => `skipped ${name}: a string of ${size} bytes`),
    );
    assert.deepEqual([...keyContentsOf(events).keys()], ['e']);
    assert.ok(!events.some(({ kind }) => kind === 'elements'));
  }
});

test('a NaN score, a malformed listpack or a stream with inconsistent metadata is rejected', () => {
  for (const [body, message] of [
    [`05 'z' 01 'a' 000000000000f87f`, /not a number/],
    [`10 'h' 09 09000000 0100 0701 ff`, /ends within an element/],
    [`14 's' 09 09000000 0200 0701 ff`, /wrong number of items/],
    [streamHex({ length: '02' }), /does not match its entries/],
    [streamHex({ owned: ID.replace('5', '6') }), /not pending/],
  ] as const) {
    assert.throws(() => eventsOf(fileOf(body)), message);
  }
});

test('a stream whose consumers list the same pending entry twice is rejected, even if the entry count matches', () => {
  const group = `01 'g' 0601 01  02 ${ID} ${TIME} 01 ${ID.replace('5', '6')} ${TIME} 01`;
  for (const consumers of [`02 'a' ${TIME} 01 ${ID} 'b' ${TIME} 01 ${ID}`, `01 'a' ${TIME} 02 ${ID} ${ID}`]) {
    const file = fileOf(`13 'stream' 00 00 0601 0000 0000 02  ${group}  ${consumers}`);
    assert.throws(() => eventsOf(file), /pending entry is assigned twice/);
  }
});

test('the elements of a huge key are emitted in batches while it is still arriving', () => {
  const reader = new RdbReader();
  reader.push(Buffer.concat([Buffer.from('REDIS0010'), bytesOf(`01 'huge' 81 0000010000000000`)]));
  const lengths = (element: Buffer, count: number): number[] => {
    const found: number[] = [];
    for (let left = count; left > 0; left -= 1) {
      reader.push(element);
      for (let event = reader.next(); event !== undefined; event = reader.next()) {
        if (event.kind === 'elements') found.push(event.elements.length);
      }
    }
    return found;
  };
  assert.deepEqual(lengths(bytesOf(`'a'`), 2048), [1024, 1024]);
  assert.deepEqual(lengths(Buffer.concat([bytesOf('80 00060000'), Buffer.alloc(0x60000)]), 7), [3, 3]);
});

test('a huge declared string length in a short file is rejected without a large allocation', () => {
  for (const value of ['80 01f00000 61', 'c3 02 80 01f00000 0061', '81 7fffffffffffffff']) {
    const file = fileOf(`00 'k' ${value}`);
    assert.ok(largestAllocation(() => assert.throws(() => eventsOf(file, 5), { name: 'CodecError' })) < 10_000);
  }
  // The observer does see the reader's allocations.
  const expanding = fileOf(`00 'k' c3 412e 80 00006721 0061 ${'e0ff00'.repeat(100)}`);
  assert.equal(
    largestAllocation(() => eventsOf(expanding)),
    26_401,
  );
});

test('a randomly corrupted file throws no error other than CodecError, and causes no oversized allocation', () => {
  const rejected = fuzz(SAMPLE, 1, 1500);
  assert.ok(rejected > 500 && rejected < 1500, `${rejected} files were rejected`);
});
