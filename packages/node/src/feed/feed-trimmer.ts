/**
 * Deletes the entries that are older than their feed's retention, on a standalone node and on the leaders of a ring
 * (`docs/internals/change-feed.md`).
 *
 * 1. Entries are deleted in order. The head keeps the check of the last deleted one, so a cursor there stays valid.
 * 2. In a stopped log, every entry counts as old. A stopped log's head goes with its last entry.
 * 3. A node that is short of space can have one round delete the entries before a time (`feed-space-guard.ts`).
 * 4. The work shares the time slices of background expiry, but takes a step in every turn while the node appends
 *    entries faster than it deletes them.
 */
import { assert } from '@torc/base/assert';
import { DamageError, DiskError, Refusal } from '@torc/base/errors';
import type { Timer } from '@torc/base/ports/clock';
import { SLOT_GROUP_COUNT } from '@torc/base/position';
import { winningSiblingIsTombstone, winningSiblingValueOffset } from '@torc/base/record/encoded-record';
import { runInBackground } from '@torc/storage/background-errors';
import { POSITIONS_PER_SLOT_GROUP } from '@torc/storage/flush-marks/mark';
import { compareKeys, encodeKey, EngineKey, keyRangeOfRingPositions } from '@torc/storage/key';
import { RecordWalk } from '../store/record-walk.ts';
import type { FeedDeps } from './feed-deps.ts';
import type { FeedLogs } from './feed-logs.ts';
import { decodeEntry, type LogHead, type LogId, logKeyOf, numberOfEntryKey } from './feed-records.ts';
import { addHead, type FeedTotals, NO_FEED_TOTALS } from './feed-totals.ts';
import type { FeedWriter } from './feed-writer.ts';

const TICK_MS = 1000;

/** A round reads all heads that this node leads. Rounds are a tenth of the shortest retention apart, up to this. */
const MAX_ROUND_INTERVAL_MS = 30_000;

/** A step ends after reading this many records or bytes. */
const STEP = { records: 512, bytes: 1024 * 1024 };

interface LedLog extends LogId {
  readonly partition: number;
  readonly term: object;
}

/** The entries that one step deletes, and what they leave in the head. */
interface Step extends Pick<LogHead, 'trimmed' | 'trimmedCheck'> {
  readonly entries: { readonly number: number; readonly sizeBytes: number }[];
  /** The time of the first entry that stays, if the step has seen it. */
  readonly oldestMs?: number;
}

export class FeedTrimmer {
  /** By database, the totals of the logs that this node led in the last round. */
  totals: ReadonlyMap<number, FeedTotals> = new Map();
  readonly #deps: FeedDeps;
  readonly #logs: FeedLogs;
  readonly #writer: Pick<FeedWriter, 'appendedEntries' | 'logDeferredNames'>;
  #timer: Timer | undefined;
  #round: Promise<void> | undefined;
  #isClosed = false;
  #dueMs = 0;
  /** A time that has certainly passed. It is asked for at most once in a round. */
  #confirmedMs: Promise<number> | undefined;
  /** While `FeedWriter.appendedEntries` exceeds this, the node appends faster than it trims. */
  #matchedEntries = 0;
  #sliceBeganMs = 0;
  /** By database, the time before which the current round deletes all entries, and that of the next round. */
  #cuts = { current: new Map<number, number>(), next: new Map<number, number>() };

  constructor(deps: FeedDeps, logs: FeedLogs, writer: Pick<FeedWriter, 'appendedEntries' | 'logDeferredNames'>) {
    this.#deps = deps;
    this.#logs = logs;
    this.#writer = writer;
  }

  /** A follower ticks too, because it may become the leader. */
  begin(): void {
    const { clock } = this.#deps.ports;
    if (this.#isClosed) return;
    this.#timer = clock.setTimer(TICK_MS, () => {
      if (clock.monotonicMs() >= this.#dueMs)
        this.#round ??= runInBackground(
          clock,
          this.#runRound().finally(() => (this.#round = undefined)),
        );
      this.begin();
    });
  }

  /** Has the next tick run a round. */
  hasten(): void {
    this.#dueMs = 0;
  }

  cut(db: number, beforeMs: number): void {
    const { next } = this.#cuts;
    next.set(db, Math.max(beforeMs, next.get(db) ?? 0));
    this.hasten();
  }

  /** Stops all further writes. Resolves when the current round has stopped reading tables. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    await this.#round;
  }

  async #runRound(): Promise<void> {
    const { buckets, pacer, ports } = this.#deps;
    const totals = new Map<number, FeedTotals>();
    this.#sliceBeganMs = ports.clock.monotonicMs();
    this.#dueMs = this.#sliceBeganMs + MAX_ROUND_INTERVAL_MS;
    this.#confirmedMs = undefined;
    this.#cuts = { current: this.#cuts.next, next: new Map() };
    this.#matchedEntries = this.#writer.appendedEntries;
    for (const { db } of buckets) {
      for (let group = 0; group < SLOT_GROUP_COUNT && this.#logs.exist(db) && !this.#isClosed; group += 1) {
        const log = this.#ledLog(db, group);
        const head = log && (await this.#tryToTrim(log));
        if (head === undefined) continue;
        totals.set(db, addHead(totals.get(db) ?? NO_FEED_TOTALS, head));
        this.#dueMs = Math.min(this.#dueMs, ports.clock.monotonicMs() + head.keepSeconds * 100);
      }
    }
    pacer.worked('expiry', this.#sliceBeganMs);
    this.totals = totals;
  }

  #ledLog(db: number, group: number): LedLog | undefined {
    const { scope } = this.#deps.backgroundWriter;
    const partition = scope.partitions.at(db, group * POSITIONS_PER_SLOT_GROUP);
    const term = partition === undefined ? undefined : scope.termOf(partition);
    return partition === undefined || term === undefined ? undefined : { db, group, partition, term };
  }

  /** Resolves to the head that is left, if it can be read. */
  async #tryToTrim(log: LedLog): Promise<LogHead | undefined> {
    try {
      let head = await this.#logs.loadHead(log);
      while (head !== undefined && (await this.#step(log, head))) head = await this.#logs.loadHead(log);
      return head;
    } catch (error) {
      if (!(error instanceof Refusal || error instanceof DiskError || error instanceof DamageError)) throw error;
      return undefined;
    }
  }

  /** Resolves to whether it has made progress. */
  async #step(log: LedLog, head: LogHead): Promise<boolean> {
    const { backgroundWriter, clock, engine, ports } = this.#deps;
    const [keepMs, cutMs] = [head.keepSeconds * 1000, this.#cuts.current.get(log.db) ?? 0];
    const nowMs = clock.wallMs();
    // An entry from a clock that was far ahead would keep all later ones.
    const isOldAt = (passedMs: number, timeMs: number): boolean =>
      keepMs === 0 || timeMs < Math.max(passedMs - keepMs, cutMs) || timeMs > nowMs + keepMs;
    const isDue = head.trimmed < head.last ? isOldAt(nowMs, head.oldestMs) : head.keepSeconds === 0;
    if (!isDue || !this.#mayWrite(log)) return false;
    // The head may list an entry of the open batch, which the disk can refuse during any of the following waits.
    const { refusedBatches } = engine;
    const passedMs = keepMs === 0 ? 0 : await (this.#confirmedMs ??= backgroundWriter.scope.confirmTime(nowMs));
    const step = await this.#list(log, head, (timeMs) => isOldAt(passedMs, timeMs));
    this.#writer.logDeferredNames();
    const isSameLog = engine.refusedBatches === refusedBatches && this.#mayWrite(log);
    const current = isSameLog ? this.#logs.head(log) : undefined;
    if (current?.trimmed !== head.trimmed || current.keepSeconds !== head.keepSeconds) return false;
    const hasEffect = step.trimmed > head.trimmed || (step.oldestMs ?? 0) !== head.oldestMs || head.keepSeconds === 0;
    if (!hasEffect || !backgroundWriter.write(log.partition, () => this.#apply(log, current, step))) return false;
    ports.probe.reached(head.oldestMs < cutMs ? 'feed: trimmed for lack of space' : 'feed: trimmed');
    await this.#pace(step.entries.length);
    return true;
  }

  async #list(log: LogId, head: LogHead, isOld: (timeMs: number) => boolean): Promise<Step> {
    const { engine } = this.#deps;
    const { bucket, position, bytes: name } = logKeyOf(log, head.trimmed + 1);
    const range = { ...keyRangeOfRingPositions(bucket, position, position), from: encodeKey(bucket, position, name) };
    const snapshot = engine.snapshots.takeUncommitted();
    const walk = new RecordWalk(engine, snapshot, range, engine.parts.blocks.uncached);
    const entries: Step['entries'] = [];
    let { trimmed, trimmedCheck } = head;
    let [records, bytes] = [0, 0];
    try {
      for (let more = await walk.begin(); more; more = walk.nextNow() ?? (await walk.next())) {
        const { recordBytes, recordStart, recordEnd } = walk.cursor;
        const [number, sizeBytes] = [numberOfEntryKey(walk.key), recordEnd - recordStart];
        const entry = winningSiblingIsTombstone(recordBytes, recordStart)
          ? undefined
          : decodeEntry(recordBytes, winningSiblingValueOffset(recordBytes, recordStart), recordEnd);
        const { check = 0, timeMs = head.oldestMs } = entry ?? {};
        if (number > head.last || records >= STEP.records || bytes >= STEP.bytes || !isOld(timeMs))
          return { entries, trimmed, trimmedCheck, oldestMs: timeMs };
        if (entry !== undefined) entries.push({ number, sizeBytes });
        [trimmed, trimmedCheck, records, bytes] = [number, check, records + 1, bytes + sizeBytes];
      }
      return { entries, trimmed: head.last, trimmedCheck: head.lastCheck };
    } catch (error) {
      if (!(error instanceof DamageError)) throw error;
      if (trimmed > head.trimmed) return { entries, trimmed, trimmedCheck, oldestMs: head.oldestMs };
      const step = await this.#listByNumber(log, head, isOld);
      if (step !== undefined) return step;
      // The numbers have a gap, which a damaged head has left. Skip the damaged block.
      const after = engine.parts.compactor.rangeOfDamage(error)?.to;
      const isInLog = after !== undefined && range.to !== undefined && compareKeys(after, range.to) < 0;
      const next = isInLog ? numberOfEntryKey(new EngineKey().pointAtEncoded(after, 0, after.length)) : Infinity;
      trimmed = await this.#endOfGap(log, trimmed + 1, Math.min(next - 1, head.last));
      return { entries, trimmed, trimmedCheck: 0, oldestMs: head.oldestMs };
    } finally {
      snapshot.close();
    }
  }

  /**
   * Passes a damaged block, whose key range may also cover readable entries of newer tables. Resolves to `undefined` if
   * none of the next entries exists.
   */
  async #listByNumber(log: LogId, head: LogHead, isOld: (timeMs: number) => boolean): Promise<Step | undefined> {
    const entries: Step['entries'] = [];
    let { trimmed, trimmedCheck, oldestMs } = head;
    let [hasAny, bytes] = [false, 0];
    // A damaged filter also fails the lookups of absent entries, and a gap has too many numbers to try them all.
    const hasGap = head.trimmed < lastUncountedNumber(head);
    for (const last = Math.min(head.last, trimmed + STEP.records); trimmed < last && bytes < STEP.bytes; trimmed += 1) {
      const entry = await this.#logs.loadSummary(log, trimmed + 1);
      hasAny ||= entry === 'damaged' ? !hasGap : entry !== undefined;
      if (typeof entry === 'object') {
        oldestMs = entry.timeMs;
        if (!isOld(oldestMs)) break;
        entries.push({ number: trimmed + 1, sizeBytes: entry.sizeBytes });
        bytes += entry.sizeBytes;
      }
      trimmedCheck = typeof entry === 'object' ? entry.check : trimmed + 1 === head.last ? head.lastCheck : 0;
    }
    return hasAny ? { entries, trimmed, trimmedCheck, oldestMs } : undefined;
  }

  /** Finds by bisection the last number up to `high` without a readable entry. `low` has none. */
  async #endOfGap(log: LogId, low: number, high: number): Promise<number> {
    while (low < high) {
      const middle = low + Math.ceil((high - low) / 2);
      if (typeof (await this.#logs.loadSummary(log, middle)) === 'object') high = middle - 1;
      else low = middle;
    }
    return low;
  }

  #apply(log: LedLog, head: LogHead, { entries, trimmed, trimmedCheck, oldestMs }: Step): void {
    const { backgroundWriter, clock, stamps } = this.#deps;
    assert(trimmed >= head.trimmed, 'a deleted entry never returns');
    assert(trimmed <= Math.max(head.last, head.trimmed), 'only existing entries are trimmed');
    assert(
      entries.every(({ number }) => number > head.trimmed && number <= trimmed),
      'entries are deleted in order',
    );
    // From tombstones, an absent replica learns of the deletes page by page, instead of all in one turn.
    const needsTombstones = !backgroundWriter.scope.areAllCaughtUp(log.partition);
    this.#logs.removeEntries(log, entries, needsTombstones ? stamps.last : undefined);
    const isEmpty = trimmed === head.last;
    if (isEmpty && head.keepSeconds === 0) return this.#logs.removeHead(log);
    const counted = entries.filter(({ number }) => number > lastUncountedNumber(head));
    const leftBytes = counted.reduce((left, { sizeBytes }) => Math.max(0, left - sizeBytes), head.sizeBytes);
    const left = { sizeBytes: isEmpty ? 0 : leftBytes, oldestMs: oldestMs ?? Math.floor(clock.wallMs()) };
    this.#logs.putHead(log, { ...head, trimmed, trimmedCheck, ...left });
  }

  /** On a full disk the memtables cannot be flushed, so trimming continues until they reach their hard limit. */
  #mayWrite({ db, group, partition, term }: LedLog): boolean {
    const { backgroundWriter, engine } = this.#deps;
    const hasRoom = !(engine.isFull ? engine.isOverHardLimit : engine.isMemoryFull) && !engine.parts.dropping.any;
    const now = this.#ledLog(db, group);
    const isSame = now?.partition === partition && now.term === term;
    return !this.#isClosed && hasRoom && isSame && backgroundWriter.scope.canWrite(partition);
  }

  async #pace(trimmedEntries: number): Promise<void> {
    const { engine, pacer, ports } = this.#deps;
    this.#matchedEntries += trimmedEntries;
    if (this.#matchedEntries < this.#writer.appendedEntries) await engine.pause();
    else {
      this.#matchedEntries = this.#writer.appendedEntries;
      pacer.worked('expiry', this.#sliceBeganMs);
      await pacer.slice('expiry');
    }
    this.#sliceBeganMs = ports.clock.monotonicMs();
  }
}

/**
 * The replacement of a damaged head leaves a gap in the numbers, and counts only the sizes of later entries. Each has
 * at least one byte, so all of them come after this number.
 */
function lastUncountedNumber({ last, sizeBytes }: LogHead): number {
  return last - sizeBytes;
}
