/**
 * `torc backup undo`: returns the keys that changed in a window to their state at the last point before it.
 *
 * 1. The plan compares the points around the window, and asks the store about each key that differs (`verdict.ts`).
 * 2. Each write is conditional on the stamp that the plan saw, so a key that is written meanwhile stays.
 * 3. The undo's own writes are later than the window. A repetition therefore changes only the remaining keys.
 */
import { assert } from '@torc/base/assert';
import { writeU53 } from '@torc/base/bytes';
import { stampFromWallMs } from '@torc/base/record/dot';
import type { BackupPlan } from '@torc/server/admin/backup-plan';
import { DELETED_MARK_KIND, isMark, NO_BYTES, REPLACED_MARK_KIND } from '@torc/server/backup/entry';
import { BackupError } from '../backup-error.ts';
import { inParallel } from '../in-parallel.ts';
import type { EncodedBackupEntry } from '../layer.ts';
import { BATCH_ENTRIES, type LastWrite, readLastWrites } from '../live-keys.ts';
import { type NodeConnections, retryOnTransientBackupError } from '../node-connections.ts';
import { PartitionRestorer, type RestoreJob } from '../partition-restorer.ts';
import { ChangeRun } from '../points/change-run.ts';
import { compareKeys, KeyCursor, type MarkedKey, type PlacedKey, placeOfKey } from '../points/key-cursor.ts';
import { chunksOf, EntryChunk, type EntryChunks, markOf, readerOf } from '../points/merge.ts';
import type { ListedPoint } from '../points/point-file.ts';
import { mergePoints, type OpenPoint, openPoint, type PointReading } from '../points/point-state.ts';
import { type EntryReader, hasExpired, isSelected, type KeySelection, selectedEntryFilter } from '../stored-state.ts';
import { timeText } from '../times.ts';
import { KeyList } from './key-list.ts';
import { requireFeedsSinceWindow, type UndoPoints } from './undo-points.ts';
import { type KeyEvidence, type UndoWindow, verdictOf } from './verdict.ts';

const SHARES_AT_ONCE = 8;
const EXISTS = Uint8Array.of(1);

export interface UndoOptions extends UndoWindow {
  readonly db?: number | undefined;
  readonly prefix?: Uint8Array | undefined;
}

/** What the plan does with the keys that differ. The last two stay as they are. */
export type UndoLists = Record<'recreate' | 'revert' | 'delete' | 'since' | 'earlier', KeyList>;

export interface UndoResult {
  readonly changedKeys: number;
  /** The planned keys that were written after the plan, and stay as they are. */
  readonly overtaken: KeyList;
  /** Keys whose reply was lost, so it is unknown whether the undo or a client has written them. */
  readonly uncertain: KeyList;
  readonly problems: readonly string[];
}

interface Difference extends PlacedKey, Omit<KeyEvidence, 'present'> {
  readonly existedBefore: boolean;
}

export class UndoPlan {
  readonly lists: UndoLists = {
    recreate: new KeyList(),
    revert: new KeyList(),
    delete: new KeyList(),
    since: new KeyList(),
    earlier: new KeyList(),
  };
  readonly #link: NodeConnections;
  readonly #before: OpenPoint;
  readonly #selection: KeySelection;
  readonly #databasesWithRecreatedKeys = new Set<number>();
  /** A mark for each key to change, with the condition for the write. */
  #actions: ChangeRun | undefined;

  private constructor(link: NodeConnections, before: OpenPoint, { db, prefix }: UndoOptions) {
    this.#link = link;
    this.#before = before;
    const databases = before.settings.databases.map((database) => database.db).sort((a, b) => a - b);
    this.#selection = { databases: databases.filter((one) => one === (db ?? one)), prefix };
  }

  /** It reads everything that `apply` needs, and changes nothing. */
  static async make(
    link: NodeConnections,
    reading: PointReading,
    points: UndoPoints,
    options: UndoOptions,
  ): Promise<UndoPlan> {
    const { history } = points;
    const plan = new UndoPlan(link, await openPoint(reading, history.lineageOf(points.before)), options);
    const after = await openPoint(reading, history.lineageOf(points.after));
    const lastWritesIn = async (afterMs: number, untilMs: number): Promise<EntryReader> => {
      const chosen = history.points.filter(({ timeMs }) => afterMs < timeMs && timeMs <= untilMs);
      const adapt = (changes: EntryReader, { previousMs, takenMs }: ListedPoint): EntryReader => {
        // A delete without a tombstone has no time. Unless its point lies in the window, it counts as later.
        const isInside = previousMs >= options.fromMs && takenMs <= options.toMs;
        return readerOf(lastWritesOf(changes, plan.#selection, isInside ? 0 : stampFromWallMs(options.toMs + 1)));
      };
      return (await mergePoints(reading, chosen, () => {}, adapt)).read();
    };
    const differences = differencesOf(
      readerOf(entriesInOrder(plan.#before, plan.#selection, reading)),
      readerOf(entriesInOrder(after, plan.#selection, reading)),
      await lastWritesIn(points.before.timeMs, points.after.timeMs),
      await lastWritesIn(points.after.timeMs, Infinity),
    );
    const store = await retryOnTransientBackupError(() => link.plan());
    const actions = plan.#decide(differences, store, options, points);
    plan.#actions = await ChangeRun.write(reading.scratch, readerOf(actions));
    // This follows the reads of the stamps, so the feeds that the marks name are those that have run since the window.
    await requireFeedsSinceWindow(link, reading.archive, points, options, plan.#databasesThatNeedFeeds(store));
    return plan;
  }

  get changeCount(): number {
    return this.lists.recreate.count + this.lists.revert.count + this.lists.delete.count;
  }

  /** `onDone` receives the sizes of the entries that have been dealt with. */
  async apply(onDone: (sizeBytes: number) => void): Promise<UndoResult> {
    const [link, actions] = [this.#link, this.#actions as ChangeRun];
    const [overtaken, uncertain, problems] = [new KeyList(), new KeyList(), new Set<string>()];
    let changedKeys = 0;
    const job: RestoreJob = {
      link,
      ...this.#selection,
      mode: 'undo',
      problems,
      onDone,
      onKey(entry, outcome): void {
        if (outcome === 'kept') overtaken.add(entry);
        else if (outcome === 'uncertain') uncertain.add(entry);
        else changedKeys += 1;
      },
    };
    const store = await retryOnTransientBackupError(() => link.plan());
    await inParallel(this.#before.shares, SHARES_AT_ONCE, (share) => {
      const open = (): EntryReader => readerOf(withEarlierEntries(actions.readShare(share), share.open()));
      return new PartitionRestorer(job, { open }).run(store);
    });
    // After a purge or a flush, the leader cannot tell whether a key without a record has been written.
    const writes = await readLastWrites(link, store, [...overtaken.names, ...uncertain.names]);
    if (writes.some(({ stamp }) => stamp === 0))
      problems.add('the undo is incomplete: it left keys alone that may not have been written, so run it again');
    return { changedKeys, overtaken, uncertain, problems: [...problems] };
  }

  /** A standalone node or a database with siblings records the delete of a missing key only while its feed runs. */
  #databasesThatNeedFeeds({ clusterId, databases }: BackupPlan): number[] {
    return databases
      .filter(
        ({ db, conflict }) =>
          this.#databasesWithRecreatedKeys.has(db) && (clusterId === null || conflict === 'siblings'),
      )
      .map(({ db }) => db);
  }

  async *#decide(
    batches: AsyncIterable<Difference[]>,
    store: BackupPlan,
    window: UndoWindow,
    { knownUntilMs, laterComparisonMs }: UndoPoints,
  ): EntryChunks {
    for await (const batch of batches) {
      const writes = await readLastWrites(this.#link, store, batch);
      yield batch.flatMap((key, index) => {
        const present = writes[index] as LastWrite;
        if (!key.existedBefore && !present.exists) return [];
        const verdict = verdictOf({ ...key, present }, window);
        const action = !key.existedBefore ? 'delete' : present.exists ? 'revert' : 'recreate';
        this.lists[verdict === 'undo' ? action : verdict].add(key);
        if (verdict !== 'undo') return [];
        if (laterComparisonMs !== undefined && present.stamp === 0) throw unknownDeleteError(laterComparisonMs);
        if (action === 'recreate') this.#databasesWithRecreatedKeys.add(key.db);
        const kind = key.existedBefore ? REPLACED_MARK_KIND : DELETED_MARK_KIND;
        return [
          markOf(kind, key, present.stamp, present.exists ? NO_BYTES : absenceConditionOf(present, knownUntilMs)),
        ];
      });
    }
  }
}

/** See `isUnchangedSincePlan`. */
function absenceConditionOf({ feed = 0 }: LastWrite, knownUntilMs: number): Uint8Array {
  const condition = new Uint8Array(16);
  writeU53(condition, 0, stampFromWallMs(knownUntilMs));
  writeU53(condition, 8, feed);
  return condition;
}

function unknownDeleteError(comparisonMs: number): BackupError {
  return new BackupError(
    `some keys may have been flushed or deleted after the window, so nothing was changed: the follower could not name the changes before ${timeText(comparisonMs)}. If those belong to the mistake, use that time for --to. Otherwise restore into another store`,
  );
}

/** Reads the selected keys of a point in one ascending stream, however the store was partitioned. */
async function* entriesInOrder(point: OpenPoint, selection: KeySelection, { onRead }: PointReading): EntryChunks {
  for (const db of selection.databases) {
    const shares = point.shares.filter((share) => share.databases.includes(db) && point.mayHaveKeys(share, db));
    for (const share of shares.sort((a, b) => a.first - b.first)) {
      const isWanted = selectedEntryFilter({ ...selection, databases: [db] });
      for await (const entries of chunksOf(share.open())) {
        onRead(entries.reduce((sum, { bytes }) => sum + bytes.length, 0));
        yield entries.filter(isWanted);
        if ((entries.at(-1)?.db ?? db) > db) break;
      }
    }
  }
}

/** Reduces each selected change to a mark without entries, whose value says whether the key exists. */
async function* lastWritesOf(changes: EntryReader, selection: KeySelection, unknownStamp: number): EntryChunks {
  for await (const entries of chunksOf(changes)) {
    const marks = entries.filter((entry) => isMark(entry.kind) && isSelected(selection, entry));
    yield marks.map((mark) =>
      markOf(DELETED_MARK_KIND, mark, mark.number || unknownStamp, mark.kind === DELETED_MARK_KIND ? NO_BYTES : EXISTS),
    );
  }
}

/** The streams are the states before and after the window, and the last writes within and after it. */
async function* differencesOf(
  ...streams: [EntryReader, EntryReader, EntryReader, EntryReader]
): AsyncGenerator<Difference[]> {
  const cursors = await Promise.all(streams.map((stream) => KeyCursor.open(stream)));
  const [before, after, within, later] = cursors as [KeyCursor, KeyCursor, KeyCursor, KeyCursor];
  const lastWriteOf = (key: MarkedKey | undefined): LastWrite | undefined =>
    key && { stamp: key.stamp, exists: key.mark?.value.length === EXISTS.length };
  let batch: Difference[] = [];
  while (before.current !== undefined || after.current !== undefined) {
    const order =
      before.current === undefined ? 1 : after.current === undefined ? -1 : compareKeys(before.current, after.current);
    const { db, key: name, place } = (order <= 0 ? before.current : after.current) as MarkedKey;
    const { isEqual, last } = await compareEntries(order <= 0 ? before : undefined, order >= 0 ? after : undefined);
    if (!isEqual) {
      // A view of the key would keep its whole part in memory.
      const key = { db, key: new Uint8Array(name), place };
      const writes = { within: lastWriteOf(await within.find(key)), later: lastWriteOf(await later.find(key)) };
      const existedBefore = last !== undefined && !hasExpired(last, Date.now());
      if (batch.push({ ...key, ...writes, existedBefore, existsAfter: order >= 0 }) === BATCH_ENTRIES) {
        yield batch;
        batch = [];
      }
    }
    if (order <= 0) await before.next();
    if (order >= 0) await after.next();
  }
  yield batch;
}

/** Reads the entries of one key from the cursors that have it. `last` is the last entry of `before`. */
async function compareEntries(
  before: KeyCursor | undefined,
  after: KeyCursor | undefined,
): Promise<{ isEqual: boolean; last: EncodedBackupEntry | undefined }> {
  let isEqual = before !== undefined && after !== undefined;
  let last: EncodedBackupEntry | undefined;
  for (let entry; (entry = await before?.entry()) !== undefined; last = entry)
    isEqual &&= Buffer.compare(entry.bytes, (await after?.entry())?.bytes ?? NO_BYTES) === 0;
  return { isEqual, last };
}

/** Follows each mark with the key's entries from the earlier state, unless the key is to be deleted. */
async function* withEarlierEntries(marks: EntryReader, state: EntryReader): EntryChunks {
  const chunk = new EntryChunk();
  let earlier: KeyCursor | undefined;
  for await (const entries of chunksOf(marks)) {
    for (const mark of entries) {
      if (chunk.add(mark)) yield chunk.take();
      if (mark.kind === DELETED_MARK_KIND) continue;
      earlier ??= await KeyCursor.open(state);
      const found = await earlier.find({ db: mark.db, key: mark.key, place: placeOfKey(mark) });
      assert(found !== undefined, 'the plan has found the key in the same state');
      for (let entry; (entry = await earlier.entry()) !== undefined;) if (chunk.add(entry)) yield chunk.take();
    }
  }
  yield chunk.take();
}
