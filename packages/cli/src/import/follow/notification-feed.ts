/**
 * Follows a source that forbids replication. It subscribes to keyspace notifications before the initial scan, and
 * copies a key again in full whenever a notification names it.
 *
 * Some changes send no notification. To catch deliveries and acknowledgements in consumer groups, and new function
 * libraries, those streams and the libraries are copied again at the end. FLUSHDB and SWAPDB are detected only by the
 * verification, which is therefore mandatory.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { RdbEvent, RdbKey } from '@torc/rdb/events';
import { countWithNounText } from '../../table.ts';
import { DATABASE_COUNT } from '../database-map.ts';
import type { KeyScanner } from '../source/scan/key-scanner.ts';
import { ServerConnection } from '../source/server-connection.ts';
import type { ServerSource } from '../source/server-source.ts';
import type { RdbEventBatches, ReadProgress } from '../source/source.ts';
import { type ChangeFeed, type FollowTarget, type SourcePosition, writeCounterOf } from './change-feed.ts';
import { KeyNotifications, KeySet } from './key-notifications.ts';
import { SourceControlConnection } from './source-control-connection.ts';

const IDLE_MS = 20;
const KEYS_PER_COPY = 1024;
const UNCONFIRMED =
  'note: the source hides its notify-keyspace-events, which must include EA. ' +
  'A switch is called safe only after a notification has arrived';
const SILENT = 'note: the source is being written to, but sends no notifications: set its notify-keyspace-events to EA';

export class NotificationFeed implements ChangeFeed {
  changeCount = 0;
  readonly #source: ServerSource;
  readonly #to: FollowTarget;
  readonly #notifications: KeyNotifications;
  readonly #copyConnection: SourceControlConnection;
  readonly #pollConnection: SourceControlConnection;
  #scanner: KeyScanner | undefined;
  readonly #streamsWithGroups = new KeySet();
  #open: RdbKey | undefined;
  /** Each round copies the keys that had changed before it began. */
  #begunRounds = 0;
  #endedRounds = 0;
  #copyingCount = 0;
  #needsLastRound = false;
  #firstWriteCounter: string | undefined;
  #hasNotedSilence = false;
  #isClosed = false;

  private constructor(source: ServerSource, to: FollowTarget, notifications: KeyNotifications) {
    this.#source = source;
    this.#to = to;
    this.#notifications = notifications;
    this.#copyConnection = new SourceControlConnection(source.server);
    this.#pollConnection = new SourceControlConnection(source.server);
  }

  static async open(source: ServerSource, to: FollowTarget): Promise<NotificationFeed> {
    const notifications = await KeyNotifications.subscribe(source.server, (db) => to.map.includes(db));
    to.note('note: following keyspace notifications; they do not show every change, so the import ends with --verify');
    if (!notifications.isConfirmed) to.note(UNCONFIRMED);
    return new NotificationFeed(source, to, notifications);
  }

  get writeCount(): number {
    return this.#notifications.writeCount;
  }

  get isWorking(): boolean {
    return this.#notifications.isConfirmed || this.#notifications.count > 0;
  }

  get lagText(): string {
    const count = this.#notifications.changed.size + this.#copyingCount;
    return this.isWorking ? `lag ${countWithNounText(count, 'key')}` : 'no notification yet';
  }

  async *firstCopy(progress: ReadProgress, stop: AbortSignal): RdbEventBatches {
    using connection = await ServerConnection.open(this.#source.server);
    connection.closeOn(stop);
    this.#firstWriteCounter = writeCounterOf(await connection.attempt('INFO'));
    this.#scanner = await this.#source.openScanner(connection);
    yield* this.#watch(this.#scanner.scan(connection, progress));
  }

  async apply(): Promise<void> {
    try {
      while (!this.#isClosed) {
        this.#notifications.requireComplete();
        const isIdle = this.#notifications.changed.size === 0;
        this.#begunRounds += 1;
        await this.#copyChanges();
        this.#endedRounds += 1;
        if (isIdle) await sleep(IDLE_MS);
      }
    } finally {
      this.#copyConnection.close();
    }
  }

  async poll(isLast: boolean): Promise<SourcePosition> {
    const writeCounter = writeCounterOf(await this.#pollConnection.runOnce((connection) => connection.attempt('INFO')));
    await this.#notifications.sync();
    this.#notifications.requireComplete();
    if (!this.isWorking && !this.#hasNotedSilence && Number(writeCounter) > Number(this.#firstWriteCounter)) {
      this.#hasNotedSilence = true;
      this.#to.note(SILENT);
    }
    this.#needsLastRound = isLast;
    const round = this.#begunRounds + 1;
    return { writeCounter, isReached: () => this.#endedRounds >= round };
  }

  close(): void {
    this.#isClosed = true;
    this.#notifications.close();
    this.#pollConnection.close();
  }

  async #copyChanges(): Promise<void> {
    const { changed } = this.#notifications;
    const isLast = this.#needsLastRound;
    this.#needsLastRound = false;
    this.#notifications.changed = new KeySet();
    this.changeCount += changed.size;
    if (isLast) for (const key of this.#streamsWithGroups) changed.add(key);
    this.#copyingCount = changed.size;
    const byDb = new Map<number, Uint8Array[]>();
    for (const { db, name } of changed) {
      const names = byDb.getOrInsert(db, []);
      if (names.push(name) === KEYS_PER_COPY) await this.#copy(db, names.splice(0));
    }
    for (const [db, names] of byDb) await this.#copy(db, names);
    if (isLast) await this.#copyConnection.run((connection) => this.#to.filter.run(this.#libraries(connection)));
  }

  async #copy(sourceDb: number, names: readonly Uint8Array[]): Promise<void> {
    const { databases, filter, map, writer } = this.#to;
    const db = map.targetOf(sourceDb) as number;
    if (db < DATABASE_COUNT) await databases.claim(db);
    await this.#copyConnection.run((connection) => {
      // Delete each key first, because the copy writes nothing for a key that is gone or has become too large.
      for (const name of db < DATABASE_COUNT ? names : []) {
        this.#streamsWithGroups.delete({ db: sourceDb, name });
        writer.delete(db, name);
      }
      return filter.run(this.#watch((this.#scanner as KeyScanner).read(connection, sourceDb, names)));
    });
    this.#copyingCount -= names.length;
  }

  async *#libraries(connection: ServerConnection): RdbEventBatches {
    yield await (this.#scanner as KeyScanner).libraries(connection);
  }

  async *#watch(source: RdbEventBatches): RdbEventBatches {
    for await (const events of source) {
      this.#notifications.requireComplete();
      yield this.#watched(events);
    }
  }

  *#watched(events: Iterable<RdbEvent>): Generator<RdbEvent> {
    for (const event of events) {
      if (event.kind === 'begin') this.#open = event.key;
      else if (event.kind === 'group') this.#streamsWithGroups.add(this.#open as RdbKey);
      yield event;
    }
  }
}
