/** The passes of `torc import` over its source: the check, the import or its dry run, following, and verification. */
import process from 'node:process';
import { BudgetWatch } from '../budget/budget-watch.ts';
import { countWithNounText } from '../table.ts';
import { type LiveStatusLine, showProgress, type ProgressState } from '../work-progress.ts';
import { DATABASE_COUNT, type DatabaseMap } from './database-map.ts';
import type { ChangeFeed, FollowTarget } from './follow/change-feed.ts';
import { SourceFollower } from './follow/follower.ts';
import { NotificationFeed } from './follow/notification-feed.ts';
import { ReplicationFeed } from './follow/replication-feed.ts';
import { FullBudgetError, ImportError } from './import-error.ts';
import { KeyFilter } from './key-filter.ts';
import { DISCARDING_SINK, type KeySink } from './key-sink.ts';
import { KeyVerifier } from './key-verifier.ts';
import { KeyWriter } from './key-writer.ts';
import { onInterrupt } from './on-interrupt.ts';
import { RepeatedKeys } from './repeated-keys.ts';
import { FileSource } from './source/file-source.ts';
import { ReplicationLink } from './source/replication-link.ts';
import type { ServerSource } from './source/server-source.ts';
import type { ImportSource, RdbEventBatches, ReadProgress } from './source/source.ts';
import { type ImportSummary, ImportTally } from './tally.ts';
import { TargetDatabaseChecker } from './target/target-database-checker.ts';
import type { ImportTarget } from './target/target.ts';

export interface ImportOptions {
  readonly map: DatabaseMap;
  readonly maxValueBytes: number;
  /** Whether the target may have keys of its own. */
  readonly replace: boolean;
}

const REPLACE_ADVICE =
  'add --replace to overwrite keys of the same name, or choose another database with --map; --verify --dry-run only compares';
const FOLLOW_ADVICE = '--follow needs it empty, so empty it with FLUSHDB, or choose another database with --map';
const OUTDATED_KEY =
  'it has an earlier value, although its last occurrence is expired or empty: delete it, or import files instead of a pipe';
const TOO_MANY_REPEATS =
  'note: there are too many expired keys to track; if some also occur earlier in the files, they have the earlier value';

export class ImportRun {
  /** The counts of the import or dry run so far. They are also needed after a failure. */
  readonly tally: ImportTally = new ImportTally((line) => this.note(line));
  /** Set if `--follow` used keyspace notifications. They can miss changes, so the result must be verified. */
  needsVerification = false;
  /** Set if the target has evicted or rejected keys for lack of room. */
  exceedsBudget = false;
  readonly #options: ImportOptions;
  #repeats: RepeatedKeys | undefined;
  /** The databases that the import has written to. */
  #claimed: ReadonlySet<number> = new Set();
  #isImported = false;
  #filter: KeyFilter | undefined;
  #line: LiveStatusLine | undefined;

  constructor(options: ImportOptions) {
    this.#options = options;
  }

  /** At the end: whether the target may have been left with a part of the source. */
  get isPartial(): boolean {
    return !this.#isImported && (this.#filter?.hasPassedKeys ?? false);
  }

  /** Prints a line on standard error, above the progress. */
  note(line: string): void {
    if (this.#line === undefined) process.stderr.write(`${line}\n`);
    else this.#line.note(line);
  }

  /** Without a target, only the source is examined. */
  async dryRun(source: ImportSource, target: ImportTarget | undefined): Promise<ImportSummary> {
    const { map, maxValueBytes, replace } = this.#options;
    const openDatabase = async (db: number): Promise<void> => {
      if (replace || target === undefined || (await target.countKeys(db, 1)) === 0) return;
      this.note(`note: database ${db} of the target has keys, so the import needs --replace or --map`);
    };
    await this.#check(source);
    const filter = new KeyFilter({ ...DISCARDING_SINK, openDatabase }, this.tally, map, maxValueBytes, this.#repeats);
    await this.#pass('reading', source, filter, this.tally);
    const budgets = target && (await this.#watchBudgets(target));
    for (const problem of budgets?.predict(filter.size) ?? []) this.tally.report(undefined, problem);
    return this.tally.summary();
  }

  async import(source: ImportSource, target: ImportTarget): Promise<ImportSummary> {
    const { map, maxValueBytes, replace } = this.#options;
    const databases = new TargetDatabaseChecker(target, replace ? undefined : REPLACE_ADVICE);
    await this.#check(source, databases);
    const writer = new KeyWriter(target, this.tally, databases, replace);
    const filter = new KeyFilter(writer, this.tally, map, maxValueBytes, this.#repeats);
    await this.#write({ target, databases, filter }, () => this.#pass('importing', source, filter, this.tally));
    if (source instanceof FileSource) await this.#reportOutdatedKeys(source, target);
    return this.tally.summary();
  }

  /** The counts are those of the snapshot. */
  async follow(source: ServerSource, target: ImportTarget): Promise<ImportSummary & { readonly changes: number }> {
    const { tally } = this;
    const { map, maxValueBytes } = this.#options;
    const databases = new TargetDatabaseChecker(target, FOLLOW_ADVICE);
    const writer = new KeyWriter(target, tally, databases, false);
    const filter = new KeyFilter(writer, tally, map, maxValueBytes);
    const to: FollowTarget = { target, map, databases, filter, writer, tally, note: (line) => this.note(line) };
    const link = new ReplicationLink(source.server);
    const feeds: ChangeFeed[] = [];
    async function* read(progress: ReadProgress, stop: AbortSignal): RdbEventBatches {
      const isReplica = await source.startReplication(link, true, stop);
      if (!isReplica) link.close();
      const feed = isReplica ? new ReplicationFeed(source.server, link, to) : await NotificationFeed.open(source, to);
      feeds.push(feed);
      yield* feed.firstCopy(progress, stop);
    }
    this.#claimed = databases.claimed;
    try {
      const summary = await this.#write(to, async (requireAllKeys) => {
        await this.#pass('importing', { databases: source.databases, read }, filter, tally);
        const snapshot = structuredClone(tally.summary());
        // Later copies mostly replace keys, so they would inflate the estimate.
        filter.size.freeze();
        const [feed] = feeds as [ChangeFeed];
        const follower = new SourceFollower(feed, requireAllKeys);
        this.#line = follower.line;
        await follower.run();
        this.needsVerification = feed instanceof NotificationFeed;
        return { ...snapshot, changes: feed.changeCount };
      });
      const { problemCount, problems } = tally.summary();
      return { ...summary, problemCount, problems };
    } finally {
      for (const part of [link, ...feeds]) part.close();
    }
  }

  /** The result counts the keys that are equal. */
  async verify(source: ImportSource, target: ImportTarget): Promise<ImportSummary> {
    const { map, maxValueBytes, replace } = this.#options;
    const tally = new ImportTally((line) => this.note(line));
    const verifier = new KeyVerifier(target, tally);
    await this.#check(source);
    await this.#pass('verifying', source, new KeyFilter(verifier, tally, map, maxValueBytes, this.#repeats), tally);
    for (const db of replace ? [] : new Set([...verifier.keyCounts.keys(), ...this.#claimed])) {
      const surplus = (await target.countKeys(db)) - (verifier.keyCounts.get(db) ?? 0);
      if (surplus > 0)
        tally.report(undefined, `database ${db} has ${countWithNounText(surplus, 'key')} more than the source`);
    }
    return tally.summary();
  }

  /**
   * Reads the files once without writing, to find repeated keys. With `databases`, it also finds damage or a refused
   * database before the first write.
   */
  async #check(source: ImportSource, databases?: TargetDatabaseChecker): Promise<void> {
    if (!(source instanceof FileSource) || this.#repeats !== undefined) return;
    const { map, maxValueBytes } = this.#options;
    const repeats = new RepeatedKeys(() => source.mayRepeatKeys);
    const sink: KeySink = { ...DISCARDING_SINK, openDatabase: async (db) => databases?.claim(db) };
    // The next pass reports the keys that it skips.
    const tally = new ImportTally(() => {});
    const read = async function* (progress: ReadProgress, stop: AbortSignal): RdbEventBatches {
      for await (const events of source.preview(progress, stop)) {
        if (databases === undefined && !source.mayRepeatKeys) return;
        yield events;
      }
    };
    // This pass omits pipes. If there is one, the next pass records the keys instead.
    const filter = new KeyFilter(sink, tally, map, maxValueBytes, source.isRereadable ? repeats : undefined);
    await this.#pass('checking', { databases: [], read }, filter, tally);
    if (source.isRereadable) repeats.seal();
    this.#repeats = repeats;
  }

  /** Reports the keys that may have been imported although a later occurrence is expired or empty. */
  async #reportOutdatedKeys(source: FileSource, target: ImportTarget): Promise<void> {
    const repeats = this.#repeats as RepeatedKeys;
    if (repeats.hasOverflowed) this.note(TOO_MANY_REPEATS);
    for (const key of source.isRereadable ? [] : repeats.absentKeys()) {
      if (key.db < DATABASE_COUNT && (await target.attempt(key.db, 'EXISTS', key.name)) === 1)
        this.tally.report(key, OUTDATED_KEY);
    }
  }

  /**
   * Runs `work`, which writes the keys, and then reports the budgets that have not kept them. `work` receives a
   * function that rejects if keys have been evicted already.
   */
  async #write<Result>(
    { target, databases, filter }: Pick<FollowTarget, 'target' | 'databases' | 'filter'>,
    work: (requireAllKeys: () => Promise<void>) => Promise<Result>,
  ): Promise<Result> {
    const budgets = await this.#watchBudgets(target);
    const losses = (): Promise<string[]> => budgets.finish([...databases.claimed], () => filter.size);
    this.#filter = filter;
    try {
      const result = await work(async () => {
        if (await budgets.hasLostKeys([...databases.claimed])) throw new ImportError((await losses()).join('; '));
      });
      const problems = await losses();
      for (const problem of problems) this.tally.report(undefined, problem);
      this.exceedsBudget = problems.length > 0;
      this.#isImported = !this.exceedsBudget;
      return result;
    } catch (error) {
      if (!(error instanceof FullBudgetError)) throw error;
      this.exceedsBudget = true;
      throw new ImportError(await budgets.explainRejection([...databases.claimed], filter.size));
    }
  }

  #watchBudgets(target: ImportTarget): Promise<BudgetWatch> {
    return BudgetWatch.start({ ask: () => target.budgets(), note: this.tally.note, replaces: this.#options.replace });
  }

  async #pass(label: string, source: ImportSource, filter: KeyFilter, tally: ImportTally): Promise<void> {
    const progress: ReadProgress = { doneBytes: 0, totalBytes: undefined };
    const line = showProgress(label, () => workOf(progress, source, filter.readCount, tally));
    this.#line = line;
    const stop = new AbortController();
    const restoreSignals = onInterrupt(() => stop.abort());
    try {
      for (const { db } of source.databases) await filter.expect(db);
      await filter.run(source.read(progress, stop.signal));
    } catch (error) {
      if (!stop.signal.aborted || !(error instanceof ImportError)) throw error;
    } finally {
      restoreSignals();
      line.end();
    }
    if (stop.signal.aborted) throw new ImportError(`interrupted while ${label}`);
  }
}

/** A server may send its snapshot without a size, so the total is estimated from the number of its keys. */
function workOf(
  { doneBytes, totalBytes }: ReadProgress,
  source: ImportSource,
  readCount: number,
  tally: ImportTally,
): ProgressState {
  const expectedCount = source.databases.reduce((sum, { keyCount }) => sum + keyCount, 0);
  const canEstimate = readCount > 0 && readCount < expectedCount;
  return {
    doneBytes,
    totalBytes: canEstimate ? (doneBytes * expectedCount) / readCount : totalBytes,
    detail: countWithNounText(tally.keys, 'key'),
  };
}
