/** The format of flush marks, as they are replicated and stored. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { decodeRecord } from '@torc/base/record/codec';
import { slotGroupOf } from '@torc/base/position';
import { encodeFlushMark, flushMarkKeyAt } from '@torc/storage/flush-marks/mark';
import { keyText } from '@torc/storage/inspect/key-text';
import { EngineKey } from '@torc/storage/key';
import { LocalRecordOverwriter } from '@torc/node/store/local-record-overwriter';
import { asBytes, NodeWorld } from '@torc/testkit/node-world';
import { encodeChangeList } from '../../src/hints/merged-replica-and-hint-records.ts';
import { ChangeListReader } from '../../src/replication/replica-store/change-list.ts';

test('version 1 of the format is still written and understood', async () => {
  // Two log entries: a pending mark for the slots of "a" that counts three keys, and a finished one for those of "b".
  const fixture = new Uint8Array(readFileSync(new URL('../fixtures/flush-marks-1', import.meta.url)));
  const stamp = 0x7_5cd7_8800_0000;
  const positionOf = (name: string): number => new EngineKey().pointAt(0, asBytes(name), 0, name.length).position;
  const keys = ['a', 'b'].map((name) => flushMarkKeyAt(0, slotGroupOf(positionOf(name))));
  const written = encodeChangeList(keys, (key) =>
    decodeRecord(encodeFlushMark(stamp, key === keys[0] ? 3 : undefined)),
  );
  assert.deepEqual([...written], [...fixture]);
  const world = new NodeWorld();
  await world.open();
  for (const key of ['a', 'b']) world.write(key, 'old');
  await world.turn();
  const texts: string[] = [];
  for (const reader = new ChangeListReader(fixture); reader.next();) {
    const key = new EngineKey().pointAtEncoded(fixture, reader.keyStart, reader.keyEnd);
    new LocalRecordOverwriter(world.node.engine).put(key, fixture, reader.keyEnd, reader.end);
    texts.push(keyText(fixture.subarray(reader.keyStart, reader.keyEnd)));
  }
  assert.deepEqual(texts, ['0:flush mark of slots 15488 to 15503', '0:flush mark of slots 3296 to 3311']);
  await world.turn();
  await world.restart();
  assert.deepEqual([world.value('a'), world.value('b')], [undefined, 'old']);
  assert.match(world.node.explain(0, asBytes('a'), 0, 1).join(), /deleted by a flush/);
  assert.ok(world.write('a', 'new') > stamp);
});
