/** Lists, chooses, verifies and prunes the points of invented histories. Times are in seconds. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BackupArchive, newBackupId } from '../../../src/backup/archive.ts';
import { LockedFile } from '../../../src/backup/backup-error.ts';
import { chooseState } from '../../../src/backup/choose-state.ts';
import { encodeManifest, type Manifest } from '../../../src/backup/manifest.ts';
import { PointHistory } from '../../../src/backup/points/history.ts';
import { writePoint } from '../../../src/backup/points/point-file.ts';
import { findDamagedPoints } from '../../../src/backup/points/verify-points.ts';
import { prune, type PruneOptions } from '../../../src/backup/prune.ts';
import { MemoryTarget } from '../memory-target.ts';

/**
 * The point at 30 is a write whose reply was lost. The comparisons at 100 and 110 began after a flush, and one failed.
 */
const POINTS: readonly (readonly [time: number, previous: number, gapFrom?: number])[] = [
  [10, 0],
  [20, 10],
  [30, 20],
  [31, 20],
  [40, 31],
  [50, 40],
  [90, 50, 60],
  [100, 0],
  [105, 100],
  [110, 105],
  [120, 110],
];
const BACKED_UP = [10, 40, 110];

class Location extends MemoryTarget {
  readonly archive: BackupArchive = new BackupArchive(this);

  static async create(): Promise<Location> {
    const location = new Location();
    let backup: string | null = null;
    for (const [time, previous, gapFrom = 0] of POINTS) {
      const times = {
        timeMs: time * 1000,
        takenMs: time * 1000 + 50,
        previousMs: previous * 1000,
        gapFromMs: gapFrom * 1000,
      };
      if (previous === 0) backup = null;
      await writePoint(location.archive, times, { cursors: {}, backup, hints: {}, unreachable: [] }, undefined);
      if (BACKED_UP.includes(time)) backup = await location.addBackup(time, true);
    }
    return location;
  }

  async addBackup(time: number, isOfPoint: boolean): Promise<string> {
    const [id, point] = [
      newBackupId([], time * 1000),
      isOfPoint ? { timeMs: time * 1000, emptyShares: [] } : undefined,
    ];
    const manifest = {
      id,
      storeId: 1,
      startedMs: time * 1000,
      finishedMs: time * 1000,
      hints: {},
      unreachable: [],
      shares: [],
      point,
    };
    await this.put(`${id}/manifest`, [encodeManifest(manifest as unknown as Manifest)]);
    return id;
  }

  fileOf(pattern: RegExp): string {
    return [...this.files.keys()].find((name) => pattern.test(name)) ?? assert.fail();
  }

  async ranges(): Promise<string> {
    const { ranges } = await PointHistory.read(this.archive);
    return ranges.map(({ fromMs, toMs }) => `${fromMs / 1000}-${Math.ceil(toMs / 1000)}`).join(' ');
  }

  async problems(): Promise<string> {
    return (await findDamagedPoints(this.archive, await PointHistory.read(this.archive), () => {})).join('\n');
  }

  /** Returns the time of the chosen point, or the refusal. */
  choose(time: number | undefined): Promise<number | string | undefined> {
    return chooseState(this.archive, undefined, time && time * 1000).then(
      ({ lineage }) => lineage && (lineage.points.at(-1)?.timeMs ?? 0) / 1000,
      (error: unknown) => (error as Error).message,
    );
  }

  prune(keep: PruneOptions['keep'], sparesCreated = false): ReturnType<typeof prune> {
    return prune(this.archive, { keep, sparesCreated, isDryRun: false, nowMs: 130_000 });
  }
}

test('a late point and a failed comparison are gaps, in which no point is chosen', async () => {
  const location = await Location.create();
  assert.equal(await location.ranges(), '10-60 90-100 110-120');
  assert.equal(await location.problems(), '');
  const times = [20, 20.02, 20.05, 35, 59, 999, undefined];
  assert.deepEqual(await Promise.all(times.map((time) => location.choose(time))), [20, 10, 20, 31, 50, 120, 120]);
  assert.match(String(await location.choose(5)), /before the oldest/);
  assert.match(String(await location.choose(70)), /no recovery point covers .* --at 1970-01-01T00:00:50/);
  assert.match(String(await location.choose(106)), /no recovery point covers/);
  await location.addBackup(125, false);
  assert.deepEqual(
    [await location.choose(undefined), await location.choose(999), await location.choose(124)],
    [undefined, undefined, 120],
  );
  const unfinished = { timeMs: 126_000, takenMs: 126_050, previousMs: 0, gapFromMs: 0 };
  await writePoint(location.archive, unfinished, { cursors: {}, backup: null, hints: {}, unreachable: [] }, undefined);
  assert.equal(await location.choose(undefined), undefined);
});

test('a missing or damaged point, or a missing backup, is found, and is never passed over', async () => {
  for (const [file, problem, ranges] of [
    [/\/20000-/, /00:00:20.000Z is missing/, '10-10 40-60 90-100 110-120'],
    [/\/31000-/, /00:00:31.000Z is missing/, '10-30 40-60 90-100 110-120'],
    [/\/10000-/, /00:00:10.000Z is missing/, '40-60 90-100 110-120'],
    [/T000150Z.*manifest/, /the backup .* which recovery points need, is missing/, '10-60 90-100'],
  ] as const) {
    const location = await Location.create();
    await location.delete(location.fileOf(file));
    assert.match(await location.problems(), problem);
    assert.equal(await location.ranges(), ranges);
    assert.equal((await location.choose(undefined)) === 120, ranges.endsWith('120'));
  }
  const location = await Location.create();
  const name = location.fileOf(/\/50000-/);
  await location.put(name, [(location.files.get(name) as Uint8Array).with(20, 0)]);
  assert.match(await location.problems(), /50000-.*point is damaged/);
});

test('the loss of the newest points is found, also after pruning, and no time after it is chosen', async () => {
  const location = await Location.create();
  await location.delete(location.fileOf(/\/120000-/));
  await location.prune({ forMs: 100_000 });
  assert.match(await location.problems(), /00:02:00.000Z is missing/);
  for (const time of [undefined, 115, 999])
    assert.match(String(await location.choose(time)), /no recovery point covers .* --at 1970-01-01T00:01:50/);
  assert.equal(await location.choose(110), 110);
  await location.addBackup(115, false);
  assert.match((await chooseState(location.archive)).warnings.join(), /later recovery point .* is missing/);
  for (const name of location.files.keys()) if (name.endsWith('.point')) await location.delete(name);
  assert.match(await location.problems(), /00:02:00.000Z is missing/);
});

test('a backup of the missing newest point is chosen, even if no point is left', async () => {
  const location = await Location.create();
  const id = await location.addBackup(120, true);
  for (const lost of [/\/120000-/, /\.point$/]) {
    for (const name of location.files.keys()) if (lost.test(name)) await location.delete(name);
    const { manifest, lineage, warnings } = await chooseState(location.archive);
    assert.deepEqual([manifest.id, lineage, warnings], [id, undefined, []]);
  }
});

test('the loss of the newest points can be accepted by deleting the folder that the message names', async () => {
  const location = await Location.create();
  await location.delete(location.fileOf(/\/120000-/));
  const folder = /delete the location's folder (\S+)/.exec(await location.problems())?.[1];
  for (const name of location.files.keys()) if (name.startsWith(`${folder}/`)) await location.delete(name);
  assert.deepEqual([await location.problems(), await location.choose(undefined)], ['', 110]);
});

test('a copy in the order of names reaches the receipts before the points', async () => {
  const location = await Location.create();
  assert.ok(location.fileOf(/receipts\/120000$/) < location.fileOf(/\/10000-/));
});

test('neither a crash before a receipt nor a listing that overlaps a new point is a loss', async (context) => {
  const location = await Location.create();
  const listed = (await location.list(/./)).filter(({ name }) => !name.includes('/120000-'));
  context.mock.method(location, 'list', async () => listed, { times: 1 });
  assert.equal(await location.problems(), '');
  await location.delete('point-receipts/120000');
  assert.deepEqual([await location.problems(), await location.choose(undefined)], ['', 120]);
});

test('pruning at any limit, and again at any later one, keeps every choice since then, and no more', async () => {
  const whole = await Location.create();
  for (const limits of [[5, 25, 30.5, 35, 45, 70, 95, 102, 107, 115, 129], [107], [129]]) {
    const location = await Location.create();
    for (const since of limits) {
      await location.prune({ forMs: 130_000 - since * 1000 });
      assert.equal(await location.problems(), '');
      for (let time = since; time < 130; time += 4) assert.equal(await location.choose(time), await whole.choose(time));
    }
    assert.equal(location.files.size, limits.includes(129) ? 4 : 10);
  }
});

test("pruning by count leaves the points alone, and a follower's pruning leaves other backups alone", async () => {
  const location = await Location.create();
  const [first, second] = [await location.addBackup(1, false), await location.addBackup(2, false)];
  assert.deepEqual((await location.prune(1)).deleted, [first]);
  assert.equal(await location.ranges(), '10-60 90-100 110-120');
  assert.ok((await location.prune({ forMs: 1000 }, true)).kept.includes(second));
  assert.deepEqual((await location.prune({ forMs: 1000 })).deleted, [second]);
});

test('a point that the bucket has locked keeps all that it needs, and older ones are deleted', async (context) => {
  const location = await Location.create();
  context.mock.method(location, 'delete', async (name: string) => {
    if (Number(/(\d+)-[\d-]+\.point$/.exec(name)?.[1]) >= 50_000) throw new LockedFile('locked');
    location.files.delete(name);
  });
  const { deletedPoints, deleted, locked } = await location.prune({ forMs: 1000 });
  assert.deepEqual([deletedPoints, deleted.length, locked.length], [4, 1, 1]);
  assert.equal(await location.ranges(), '40-60 90-100 110-120');
  assert.equal(await location.problems(), '');
});

test('the parts of an unfinished point are pruned once they are abandoned', async () => {
  const [location, part] = [await Location.create(), 'points-19700101T00/125000-1.data'];
  await location.put(part, [new Uint8Array(1)]);
  await location.prune(1);
  assert.ok(location.files.has(part));
  await prune(location.archive, { keep: 1, isDryRun: false, nowMs: 3_600_000 });
  assert.ok(!location.files.has(part));
});
