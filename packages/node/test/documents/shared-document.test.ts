/** Tests the loading and saving of a shared document: crashes, failed writes, concurrent changes and damage. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asciiBytes, latin1Text } from '@torc/base/bytes';
import { CodecError, DamageError, DiskError, UnknownFormatError } from '@torc/base/errors';
import type { DiskFile } from '@torc/base/ports/disk';
import { SimClock } from '@torc/sim/clock';
import { SimDisk } from '@torc/sim/disk/disk';
import { UNSYNCED_DATA_LOSS_MODES } from '@torc/sim/disk/loss';
import { CRASH_TIMINGS_IN_OPERATION } from '@torc/sim/disk/operations';
import { SimRandom } from '@torc/sim/random';
import { Scheduler } from '@torc/sim/scheduler';
import { type DocumentCodec, type DocumentDefinition, SharedDocument } from '../../src/documents/shared-document.ts';
import { readSmallText, replaceSmallFile, withChecksum } from '../../src/documents/small-file.ts';

const CODEC: DocumentCodec<string> = {
  encode: (letters) => asciiBytes(`torc uses 1\n${letters}\n`),
  decode(bytes) {
    const letters = /^torc uses 1\n([a-z]*)\n$/.exec(latin1Text(bytes))?.[1];
    if (letters === undefined) throw new CodecError('not a set of letters');
    return letters;
  },
};

/** A set of letters, as a sorted string. */
const LETTERS: DocumentDefinition<string> = {
  name: 'uses',
  empty: '',
  wire: CODEC,
  fileBody: CODEC,
  merge: (own, other) => [...new Set(own + other)].sort().join(''),
  onDamage: 'refuse',
  damageDetail: 'the letters are invalid',
  peerChanges: 'at-once',
};

class TestDisk extends SimDisk {
  isFull = false;
  saveCount = 0;

  override create(path: string): DiskFile {
    if (this.isFull) throw new DiskError('full', path, 'no space');
    this.saveCount += 1;
    return super.create(path);
  }
}

function setUp(choices: Partial<DocumentDefinition<string>> = {}) {
  const scheduler = new Scheduler();
  const disk = new TestDisk({ clock: new SimClock(scheduler), random: new SimRandom(1) });
  const load = (salvage = false): SharedDocument<string> =>
    new SharedDocument({ ...LETTERS, ...choices }, { disk, salvage });
  return { disk, load, document: load(), settle: <T>(work: Promise<T>): Promise<T> => scheduler.settle(work) };
}

test('a merge that adds nothing writes nothing, reports no change, and keeps the same bytes', async () => {
  const { disk, document, settle } = setUp();
  const changes: string[] = [];
  document.onChange = (previous, source) => changes.push(`${source}: ${previous} > ${document.value}`);
  await settle(document.merge(CODEC.encode('')));
  assert.deepEqual(disk.list(''), []);
  await settle(document.add('a'));
  await settle(document.merge(CODEC.encode('b')));
  const { bytes } = document;
  await settle(document.merge(CODEC.encode('a')));
  await assert.rejects(document.merge(asciiBytes('other')), CodecError);
  assert.equal(document.bytes, bytes);
  assert.deepEqual([changes, disk.saveCount], [['here:  > a', 'peer: a > ab'], 2]);
});

test('a crash during a save leaves the old or the new version, and a crash after it the new one', async () => {
  for (const moment of CRASH_TIMINGS_IN_OPERATION)
    for (let operation = 1, isSaved = false; !isSaved; operation += 1) {
      const { disk, document, settle } = setUp();
      await settle(document.add('a'));
      disk.armCrash({ operation: disk.operations + operation, moment });
      await settle(Promise.allSettled([disk.alive(document.add('b'))]));
      isSaved = disk.crashed === undefined;
      assert.equal(document.durableValue, isSaved ? 'ab' : 'a');
      if (isSaved) disk.crash();
      for (const mode of UNSYNCED_DATA_LOSS_MODES) {
        const restarted = new SharedDocument(LETTERS, { disk: disk.restart(mode) });
        assert.match(restarted.value, isSaved ? /^ab$/ : /^ab?$/, `${mode}, ${moment} operation ${operation}`);
        await settle(restarted.add('c'));
      }
    }
});

test('on a full disk an addition stays in effect and is saved later, but a commit changes nothing', async () => {
  const { disk, document, load, settle } = setUp();
  disk.isFull = true;
  await assert.rejects(settle(document.commit(() => 'c')), DiskError);
  await settle(document.save());
  await assert.rejects(settle(document.add('a')), DiskError);
  assert.deepEqual([document.value, document.durableValue], ['a', '']);
  disk.isFull = false;
  await settle(document.save());
  assert.deepEqual([document.durableValue, load().value], ['a', 'a']);
});

test("the definition decides whether a peer's change takes effect on a full disk", async () => {
  for (const peerChanges of ['at-once', 'when-durable'] as const) {
    const { disk, document, settle } = setUp({ peerChanges });
    disk.isFull = true;
    await assert.rejects(settle(document.merge(CODEC.encode('a'))), DiskError);
    assert.equal(document.value, peerChanges === 'at-once' ? 'a' : '');
  }
});

test('concurrent commits, merges and saves lose no change, in any order and overlap', async () => {
  for (const peerChanges of ['at-once', 'when-durable'] as const) {
    for (let pattern = 0; pattern < 4 ** 4; pattern += 1) {
      const { document, load, settle } = setUp({ peerChanges });
      const pending: Promise<void>[] = [];
      for (const [at, letter] of ['a', 'b', 'c', 'd'].entries()) {
        const [isCommit, waits] = [(pattern >> (2 * at)) & 1, (pattern >> (2 * at)) & 2];
        const change = isCommit
          ? document.commit((value) => LETTERS.merge(value, letter))
          : document.merge(CODEC.encode(letter));
        pending.push(
          change.then(() => assert.ok(load().value.includes(letter))),
          document.save(),
        );
        if (waits) await settle(pending[at] as Promise<void>);
      }
      await settle(document.idle());
      assert.deepEqual([document.value, load().value], ['abcd', 'abcd'], `${peerChanges}, pattern ${pattern}`);
      await settle(Promise.all(pending));
    }
  }
});

test('additions during a save share the next save', async () => {
  const { disk, document, load, settle } = setUp();
  await settle(Promise.all(['a', 'b', 'c', 'd'].map((letter) => document.add(letter))));
  assert.deepEqual([load().value, disk.saveCount], ['abcd', 2]);
});

const UNREADABLE = [
  ['a wrong checksum', 'torc uses 1\na\nsum 00000000\n', DamageError],
  ['invalid content', withChecksum('torc uses 1\n?\n'), DamageError],
  ['a newer version', withChecksum('torc uses 2\na\n'), UnknownFormatError],
] as const;

for (const [problem, text, kind] of UNREADABLE) {
  test(`a file with ${problem} is handled as the definition says`, async () => {
    for (const onDamage of ['refuse', 'refuse-unless-salvage', 'start-empty'] as const) {
      for (const salvage of [false, true]) {
        const { disk, load, settle } = setUp({ onDamage });
        await settle(replaceSmallFile(disk, 'uses', asciiBytes(text)));
        const isRemoved = onDamage === 'refuse-unless-salvage' && salvage && kind === DamageError;
        const document = isRemoved || onDamage === 'start-empty' ? load(salvage) : undefined;
        if (document === undefined)
          assert.throws(
            () => load(salvage),
            (error: Error) => error.constructor === kind,
          );
        assert.equal(readSmallText(disk, 'uses', 100), isRemoved ? undefined : text);
        if (document === undefined) continue;
        await settle(document.save());
        assert.deepEqual([document.value, document.wasDamaged, load().wasDamaged], ['', true, false]);
      }
    }
  });
}
