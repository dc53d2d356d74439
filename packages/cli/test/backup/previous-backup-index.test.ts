/** Checks that an incremental backup finds exactly the unchanged entries. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { packBlocks } from '@torc/server/backup/block';
import { type EntryDigest, EntryDigestListWriter } from '@torc/server/backup/digest-list';
import { BackupArchive } from '../../src/backup/archive.ts';
import { PreviousBackupIndex, ENTRY_NOT_FOUND_INDEX } from '../../src/backup/previous-backup-index.ts';
import { MemoryTarget } from './memory-target.ts';

const COUNT = 150_000;
const PART_DIGESTS = 10_000;

for (const [name, perPlace] of [
  ['keys', 1],
  ['the pages of one large collection', COUNT],
] as const) {
  test(`the previous backup's index recognises unchanged ${name}, but not changed or new ones`, async () => {
    const old = Array.from({ length: COUNT }, (_, at): EntryDigest => {
      return { place: Math.floor(at / perPlace), content: at, version: 7 };
    });
    const archive = new BackupArchive(new MemoryTarget());
    const parts = [];
    for (let at = 0; at < COUNT; at += PART_DIGESTS) {
      const writer = new EntryDigestListWriter();
      for (const { place, content, version } of old.slice(at, at + PART_DIGESTS)) writer.add(place, content, version);
      parts.push(await archive.write(`index/${at}`, packBlocks(writer.list())));
    }
    const current = old.flatMap((digest, at): [EntryDigest, number][] => {
      if (at % 11 === 0 || (at > 70_000 && at < 120_000)) return [];
      if (at % 13 === 0) return [[{ ...digest, version: 8 }, ENTRY_NOT_FOUND_INDEX]];
      return at % 17 === 0
        ? [
            [{ ...digest, content: COUNT + at }, ENTRY_NOT_FOUND_INDEX],
            [digest, at],
          ]
        : [[digest, at]];
    });
    const index = new PreviousBackupIndex(archive, parts);
    for (let at = 0; at < current.length; at += 7000) {
      const batch = current.slice(at, at + 7000);
      assert.deepEqual(
        await index.find(batch.map(([digest]) => digest)),
        batch.map(([, number]) => number),
      );
    }
  });
}
