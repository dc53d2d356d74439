/** The requests with which `torc backup follow` reads a store: its feeds, its snapshots and its changed keys. */
import { ByteWriter } from '@torc/base/byte-writer';
import { latin1Text } from '@torc/base/bytes';
import { STRING } from '@torc/base/record/value-type';
import type { BackupPlan, BackupPlanPartition, ClientAddress } from '@torc/server/admin/backup-plan';
import { shareContains } from '@torc/server/backup/backup-partition';
import type { BackupDigestsReply } from '@torc/server/backup/batch';
import { type CompressedBlock, unpackBlocks } from '@torc/server/backup/block';
import { HASH_RING_POSITION_COUNT } from '@torc/server/backup/digest-list';
import { NO_BYTES, writeEntry } from '@torc/server/backup/entry';
import { areCursorsOfSameFeed } from '@torc/server/backup/feed-identity';
import { databaseListText } from '@torc/server/settings/database-list';
import { BackupError, LostFeed, TransientBackupError } from '../backup-error.ts';
import { inParallel } from '../in-parallel.ts';
import { KeptSnapshot } from '../joint-snapshot.ts';
import { decodeEntries } from '../layer.ts';
import { BATCH_BYTES, BATCH_ENTRIES, requireCurrentRelease } from '../live-keys.ts';
import type { StoreSettings } from '../manifest.ts';
import type { NodeConnections } from '../node-connections.ts';
import type { EntryReader } from '../stored-state.ts';
import { readUsersAndLibraries } from '../users-and-libraries.ts';
import { compareKeys, type PlacedKey, placeOfKey } from './key-cursor.ts';
import { type EntryChunks, mergeChanges, readerOf } from './merge.ts';
import type { PointHeader } from './point-file.ts';

/**
 * The number of keys in one read of a feed. The first `SMALL_PAGES` reads are small, because the node serves no client
 * while it builds a reply. Later reads are large, to catch up with a long backlog.
 */
const PAGE_KEYS = { small: 1000, large: 10_000 };
const SMALL_PAGES = 16;
const DATABASES_AT_ONCE = 4;
/** These limits are published in `docs/reference/limits.md`. Beyond them, all keys are compared. */
const MAX_NAMES = { count: 500_000, bytes: 64 * 1024 * 1024, pages: 1000 };

export type FeedCursors = PointHeader['cursors'];

export interface TimedSnapshot {
  readonly kept: KeptSnapshot;
  /** See `PointTimes`. */
  readonly timeMs: number;
  readonly takenMs: number;
  readonly plan: BackupPlan;
  readonly settings: StoreSettings;
}

export class FollowedStore {
  readonly #link: NodeConnections;
  readonly #note: (line: string) => void;
  #clusterId: string | null = null;
  #others: readonly ClientAddress[] = [];

  constructor(link: NodeConnections, note: (line: string) => void) {
    this.#link = link;
    this.#note = note;
  }

  async plan(): Promise<BackupPlan> {
    const plan = await this.#link.plan();
    requireCurrentRelease(plan, 'torc backup follow');
    if (!this.#link.hasTurned) [this.#clusterId, this.#others] = [plan.clusterId, plan.others];
    // From this machine, the address of a member may lead to a node of another store.
    if (plan.clusterId !== this.#clusterId) throw new TransientBackupError("a member's address leads to another store");
    return plan;
  }

  /** Call after a failure, which may be that of the node that receives the requests. */
  turnToNextMember(): void {
    this.#link.turnToNextOf(this.#others);
  }

  /** Starts the feeds that are off, and returns their cursors for the present. */
  async cursors({ databases }: BackupPlan): Promise<FeedCursors> {
    const started: number[] = [];
    const cursors = await inParallel(databases, DATABASES_AT_ONCE, async ({ db }) => {
      const running = await this.#cursorIfRunning(db);
      if (running !== undefined) return [db, running] as const;
      await this.#link.ask(['TORC.FEED', 'START'], db);
      started.push(db);
      return [db, await this.#cursor(db)] as const;
    });
    if (started.length > 0)
      this.#note(
        `started the change feed of database ${databaseListText(started.sort((a, b) => a - b))}, which runs until torc backup unfollow`,
      );
    return Object.fromEntries(cursors);
  }

  /** Whether the database's feed has neither stopped nor restarted since it gave the cursor. */
  async hasFeedRunSince(db: number, cursor: string): Promise<boolean> {
    const present = await this.#cursorIfRunning(db);
    return present !== undefined && areCursorsOfSameFeed(cursor, present);
  }

  async #cursorIfRunning(db: number): Promise<string | undefined> {
    try {
      return await this.#cursor(db);
    } catch (error) {
      if (!(error instanceof LostFeed)) throw error;
      return undefined;
    }
  }

  async #cursor(db: number): Promise<string> {
    return latin1Text((await this.#link.ask(['TORC.FEED', 'CURSOR'], db)) as Uint8Array);
  }

  /** Reads all feeds to the present. Resolves to the reason if they cannot name all keys that have changed. */
  async namesAfter(cursors: FeedCursors): Promise<{ cursor: FeedCursors; names: PlacedKey[] } | string> {
    const names: PlacedKey[] = [];
    let [sizeBytes, pageCount] = [0, 0];
    let reason: string | undefined;
    const read = async ([name, first]: [string, string]): Promise<[string, string]> => {
      const [db, seen] = [Number(name), new Set<string>()];
      let cursor = first;
      while (reason === undefined) {
        const maxKeys = pageCount < SMALL_PAGES ? PAGE_KEYS.small : PAGE_KEYS.large;
        const reply = await this.#link.ask(['TORC.FEED', 'READ', cursor, 'COUNT', String(maxKeys)], db);
        const [next, isCurrent, changes] = reply as [Uint8Array, number, [unknown, Uint8Array | null][]];
        cursor = latin1Text(next);
        for (const [, key] of changes) {
          if (key === null) reason = `database ${db} was flushed, or one command changed very many of its keys`;
          else if (seen.size < seen.add(latin1Text(key)).size) {
            names.push({ db, key, place: placeOfKey({ db, key }) });
            sizeBytes += key.length;
          }
        }
        if (names.length > MAX_NAMES.count || sizeBytes > MAX_NAMES.bytes || pageCount > MAX_NAMES.pages)
          reason = 'too many keys have changed';
        if (isCurrent === 1) break;
        pageCount += 1;
      }
      return [name, cursor];
    };
    try {
      const reached = await inParallel(Object.entries(cursors), DATABASES_AT_ONCE, read);
      return reason ?? { cursor: Object.fromEntries(reached), names };
    } catch (error) {
      if (!(error instanceof LostFeed)) throw error;
      return 'a change feed was restarted, or no longer has all changes since the last point';
    }
  }

  /** The result's time is above `afterMs`, even if the clock has been set back. */
  async snapshot(afterMs: number): Promise<TimedSnapshot> {
    const timeMs = Math.max(Date.now(), afterMs + 1);
    const [plan, shared] = await Promise.all([this.plan(), readUsersAndLibraries(this.#link)]);
    const settings = { databases: plan.databases.map((database) => ({ ...database, keys: 0 })), ...shared };
    const kept = new KeptSnapshot(this.#link, await this.#link.takeJointSnapshot());
    return { kept, timeMs, takenMs: Math.max(Date.now() + 1, timeMs), plan, settings };
  }

  /** Passes the marked entries of these keys to `use`. The location must have the state of `earlier`. */
  async readChanges<T>(
    names: readonly PlacedKey[],
    { plan }: KeptSnapshot,
    earlier: KeptSnapshot | undefined,
    use: (changes: EntryReader) => Promise<T>,
  ): Promise<T> {
    const sorted = names.toSorted(compareKeys);
    const distinct = sorted.filter((name, at) => at === 0 || compareKeys(sorted[at - 1] as PlacedKey, name) !== 0);
    const [shareOf, earlierShareOf] = [shareFinderOf(plan.shares), earlier && shareFinderOf(earlier.plan.shares)];
    // After a change of leaders, a node's keys have different earlier snapshots. It uses only its own.
    const groups = Map.groupBy(distinct, (name) => `${shareOf(name).snapshot} ${earlierShareOf?.(name).snapshot}`);
    const streams = [...groups.values()].map((group) => {
      const first = group[0] as PlacedKey;
      return this.#entriesOf(group, shareOf(first), earlierShareOf?.(first).snapshot ?? 'none');
    });
    try {
      return await use(mergeChanges(streams.map(readerOf)));
    } finally {
      await Promise.all(streams.map((stream) => stream.return()));
    }
  }

  async *#entriesOf(names: readonly PlacedKey[], share: BackupPlanPartition, earlierId: string): EntryChunks {
    const link = this.#link;
    const place = [String(share.databases[0]), String(share.first)];
    for (let at = 0; at < names.length;) {
      const request = new ByteWriter();
      for (const end = Math.min(names.length, at + BATCH_ENTRIES); at < end && request.end < BATCH_BYTES; at += 1)
        writeEntry(request, { ...(names[at] as PlacedKey), kind: STRING, number: 0, value: NO_BYTES });
      const opening = ['TORC.BACKUP', 'CHANGES', ...place, share.snapshot ?? '', earlierId, request.written];
      const id = (await link.read(share, opening)) as Uint8Array;
      let timer: NodeJS.Timeout | undefined;
      try {
        for (let number = 0, hasMore = true; hasMore; number += 1) {
          const batch = [...place, id, String(number)];
          clearInterval(timer);
          timer = link.keepAlive(['TORC.BACKUP', 'DIGESTS', ...batch], share);
          const [summary, blocks] = (await Promise.all(
            ['DIGESTS', 'ENTRIES'].map((subcommand) => link.read(share, ['TORC.BACKUP', subcommand, ...batch])),
          )) as [BackupDigestsReply, CompressedBlock[]];
          hasMore = summary[3] === 0;
          yield* decodeEntries('the changes of a point', unpackBlocks(blocks));
        }
      } finally {
        clearInterval(timer);
        await link.releaseSnapshot(share, ['TORC.BACKUP', 'CLOSE', ...place, id]);
      }
    }
  }
}

/** The result is fast for keys in ascending order. */
function shareFinderOf(shares: readonly BackupPlanPartition[]): (name: PlacedKey) => BackupPlanPartition {
  let last: BackupPlanPartition | undefined;
  return ({ db, place }) => {
    const contains = (share: BackupPlanPartition): boolean =>
      shareContains(share, db, place % HASH_RING_POSITION_COUNT);
    if (last === undefined || !contains(last)) last = shares.find(contains);
    if (last === undefined) throw new BackupError(`the snapshot lacks a part of database ${db}`);
    return last;
  };
}
