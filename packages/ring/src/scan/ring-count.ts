/** Counts the keys of a sharded database, by adding up the counts that its leaders keep for their slots. */
import { slotGroupOf } from '@torc/base/position';
import { sleep } from '@torc/node/time/sleep';
import type { CountKeysReply } from '@torc/wire/peer/listing-messages';
import type { RejectedOutcome } from '../outcome.ts';
import { refusalReply, type ReplyBody } from '../peers/peer-request.ts';
import type { PageDeps, PageSources, PositionsToRead } from './page-sources.ts';
import { type AskedPositions, NOT_HERE, SOURCE_WAIT_MS, SourceCheck } from './source-check.ts';

/** The time for which a count waits while sources read their slots for the first time. */
const MAX_CENSUS_MS = 60_000;

export class RingCount {
  readonly #deps: PageDeps;
  readonly #sources: PageSources;

  constructor(deps: PageDeps, sources: PageSources) {
    this.#deps = deps;
    this.#sources = sources;
    sources.serve('count-keys', (ask, deadlineMs) => this.#serve(ask, deadlineMs));
  }

  /** The result is rejected as `unsupported` if only a scan can count the keys at the moment. */
  async count(read: PositionsToRead): Promise<number | RejectedOutcome> {
    const patient = { ...read, maxWaitMs: MAX_CENSUS_MS };
    const replies = await this.#sources.askAll(patient, (share) => ({ kind: 'count-keys', ...share }));
    if ('outcome' in replies) return replies;
    return (replies as readonly CountKeysReply[]).reduce((sum, { count }) => sum + count, 0);
  }

  async #serve(ask: AskedPositions, deadlineMs: number): Promise<ReplyBody> {
    const { clock, node } = this.#deps;
    const { bucket: db, ranges } = ask;
    const scope = { db, positions: ranges };
    const check = new SourceCheck(this.#deps, ask);
    if (!check.isHere) return NOT_HERE;
    if (!this.#isFlushPending(ask) && node.slotCensus.countOf(scope) === undefined)
      await Promise.race([node.whileOpen(node.slotCensus.take(scope)), sleep(clock, SOURCE_WAIT_MS)]);
    for (let flush; (flush = node.keyLocks.barrierOf(db)) !== undefined;) await flush.waited;
    node.engine.commitNow();
    if (!check.begin()) return NOT_HERE;
    if (this.#isFlushPending(ask)) return refusalReply('no-index', 'the counts still include flushed keys');
    const count = node.slotCensus.countOf(scope);
    if (count === undefined) return refusalReply('rebuilding', 'the keys are still being counted: try again');
    return (await check.confirm(deadlineMs)) ? { kind: 'counted-keys', count } : NOT_HERE;
  }

  #isFlushPending({ bucket: db, ranges }: AskedPositions): boolean {
    const { flushMarks } = this.#deps.node.engine;
    return ranges.some(
      ({ from, to }) => flushMarks.pendingStampIn({ db, first: slotGroupOf(from), last: slotGroupOf(to) }) > 0,
    );
  }
}
