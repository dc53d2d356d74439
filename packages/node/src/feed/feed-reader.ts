/**
 * Reads one leader's share of a page of a change feed (`docs/internals/change-feed.md`). The result may include
 * uncommitted records, so the caller must confirm it before it is used, also if it is an error.
 */
import { ByteWriter } from '@torc/base/byte-writer';
import { SLOT_GROUP_COUNT, slotGroupOf } from '@torc/base/position';
import type { FeedPlace, FeedQuery, FeedShare } from '@torc/wire/peer/feed-messages';
import type { RingPositionRange } from '@torc/wire/peer/listing-messages';
import type { FeedDeps } from './feed-deps.ts';
import type { FeedLogs } from './feed-logs.ts';
import { decodeChanges, hasPrefix, type LogEntry, type LogHead, type LogId, writeChange } from './feed-records.ts';
import { addHead, NO_FEED_TOTALS } from './feed-totals.ts';

/** A share ends after this many entries or bytes, whether or not their keys have the prefix. */
const MAX_EXAMINED = { entries: 16_384, bytes: 4 * 1024 * 1024 };

/** The work between yields to the event loop, in records. `RECORD_BYTES` of names count as another. */
const PAUSE_EVERY = 512;
const RECORD_BYTES = 128;

/** A log that has had an entry, and the reader's place in it. */
interface OpenLog extends LogId {
  readonly head: LogHead;
  number: number;
  check: number;
}

export class FeedReader {
  /** The time of the oldest entry that has been read. */
  oldestMs: number = Infinity;
  readonly #deps: FeedDeps;
  readonly #logs: FeedLogs;
  readonly #query: FeedQuery;
  readonly #changes = new ByteWriter();
  #keys = 0;
  #foundChecks = 0;
  readonly #examined = { entries: 0, bytes: 0 };
  #work = 0;

  constructor(deps: FeedDeps, logs: FeedLogs, query: FeedQuery) {
    this.#deps = deps;
    this.#logs = logs;
    this.#query = query;
  }

  /** The positions must consist of whole slot groups. */
  async read(db: number, positions: readonly RingPositionRange[]): Promise<FeedShare> {
    const { probe } = this.#deps.ports;
    const places = this.#query.after && new Map(this.#query.after.map((place) => [place.group, place]));
    const skipsMissing = probe.planted('feed-heads-only-for-partitions');
    const open: OpenLog[] = [];
    let [totals, logs] = [NO_FEED_TOTALS, 0];
    for (const { from, to } of positions) {
      for (let group = slotGroupOf(from); group <= slotGroupOf(to); group += 1, logs += 1) {
        const head = this.#logs.exist(db) ? await this.#logs.loadHead({ db, group }) : undefined;
        if (head === undefined && skipsMissing) totals = { ...totals, runningLogs: totals.runningLogs + 1 };
        if (head === undefined) continue;
        totals = addHead(totals, head);
        const place = places === undefined ? { number: head.last, check: head.lastCheck } : places.get(group);
        if (head.last > 0 || place !== undefined) open.push({ db, group, head, number: 0, check: 0, ...place });
        if ((this.#work += 1) >= PAUSE_EVERY) await this.#pause();
      }
    }
    const read = probe.planted('feed-skips-idle-logs') ? open.filter((log) => this.#isActive(log)) : open;
    const isOvertaken = totals.runningLogs === logs && !((await this.#areValid(read)) && (await this.#advance(read)));
    return {
      logs,
      totals,
      isOvertaken,
      isCurrent: read.every(({ number, head }) => number === head.last),
      places: read.flatMap(({ group, number, check }): FeedPlace[] => (number === 0 ? [] : [{ group, number, check }])),
      changes: this.#changes.written,
      ...(this.#foundChecks !== 0 && { foundChecks: this.#foundChecks }),
    };
  }

  async #areValid(open: readonly OpenLog[]): Promise<boolean> {
    const forgetsCheck = this.#deps.ports.probe.planted('feed-trims-cursor-entry');
    for (const log of open) {
      const { head, number } = log;
      if (number < head.trimmed || number > head.last || (forgetsCheck && number > 0 && number === head.trimmed))
        return false;
      const known = number === head.last ? head.lastCheck : number === head.trimmed ? head.trimmedCheck : undefined;
      const found = known ?? (await this.#loadCheck(log));
      if (log.check === 0) this.#foundChecks = (this.#foundChecks + found) >>> 0;
      else if (found !== log.check) return false;
      log.check = found;
    }
    return true;
  }

  async #loadCheck(log: OpenLog): Promise<number> {
    const stored = await this.#logs.loadEntry(log, log.number, ({ check }) => check);
    if (stored !== undefined) return stored;
    // The entry may have been trimmed since the head was read.
    const head = await this.#logs.loadHead(log);
    // A cursor taken right after a damaged head was replaced has no entry at its place, which counts as check 0.
    return head?.trimmed === log.number ? head.trimmedCheck : 0;
  }

  /** The logs take turns, from a random one on, so that none starves. Returns false if an entry has been trimmed. */
  async #advance(open: readonly OpenLog[]): Promise<boolean> {
    const behind = open.filter(({ number, head }) => number < head.last);
    const { maxKeys, maxBytes } = this.#query;
    const examined = this.#examined;
    for (let at = behind.length > 1 ? this.#deps.random.below(behind.length) : 0; behind.length > 0;) {
      const isFull = this.#keys >= maxKeys || this.#changes.end >= maxBytes;
      if (isFull || examined.entries >= MAX_EXAMINED.entries || examined.bytes >= MAX_EXAMINED.bytes) break;
      at %= behind.length;
      const log = behind[at] as OpenLog;
      const check = await this.#logs.loadEntry(log, log.number + 1, (entry) => this.#take(entry));
      if (check === undefined) return false;
      [log.number, log.check] = [log.number + 1, check];
      if (log.number === log.head.last) behind.splice(at, 1);
      else at += 1;
      if (this.#work >= PAUSE_EVERY) await this.#pause();
    }
    return true;
  }

  #take({ check, timeMs, changes }: LogEntry): number {
    const { prefix } = this.#query;
    this.oldestMs = Math.min(this.oldestMs, timeMs);
    for (const { event, key } of decodeChanges(changes)) {
      if (!hasPrefix(key, prefix) && event !== 'all') continue;
      writeChange(this.#changes, event, key, 0, key.length);
      this.#keys += 1;
    }
    this.#examined.entries += 1;
    this.#examined.bytes += changes.length;
    this.#work += 1 + changes.length / RECORD_BYTES;
    return check;
  }

  /** For a planted bug. */
  #isActive({ db, group }: LogId): boolean {
    return group % (SLOT_GROUP_COUNT >>> this.#deps.backgroundWriter.scope.partitions.bitsOfDatabase(db)) === 0;
  }

  async #pause(): Promise<void> {
    this.#work = 0;
    await this.#deps.engine.pause();
    this.#deps.engine.log.requireRunning();
  }
}
