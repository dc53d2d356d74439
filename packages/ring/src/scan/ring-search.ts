/**
 * Runs a task of a search at the sources of all positions of a database (`docs/internals/search.md#queries`). Tasks and
 * answers are opaque here.
 *
 * 1. Each position is covered by exactly one answer. The positions of a source that fails are divided again, and the
 *    other answers are kept, because positions do not depend on the layout.
 * 2. A task may outlast a request, so its source says that it is still working, and is asked again. It ends a task for
 *    which it is no longer asked.
 */
import type { Level } from '@torc/base/consistency-level';
import { CodecError, Refusal } from '@torc/base/errors';
import type { Timer } from '@torc/base/ports/clock';
import type { Random } from '@torc/base/ports/random';
import { LAST_POSITION } from '@torc/node/store/scan-cursor';
import { sleep } from '@torc/node/time/sleep';
import type { EngineKey } from '@torc/storage/key';
import { PEER_LIMITS } from '@torc/wire/peer/limits';
import type { RingPositionRange } from '@torc/wire/peer/listing-messages';
import { type RejectedOutcome, rejectedOutcome } from '../outcome.ts';
import { refusalReply, type ReplyBody, type RequestBody } from '../peers/peer-request.ts';
import { withSloppyAdvice } from '../routing/request-failures.ts';
import {
  FINAL_REFUSALS,
  type PageDeps,
  type PageSources,
  refusalOfFailedRead,
  RETRY_MS,
  type Share,
} from './page-sources.ts';
import { loadAndDeleteExpiredKey, NOT_HERE, SOURCE_WAIT_MS, SourceCheck } from './source-check.ts';

/** Published in `docs/reference/limits.md`. It includes the answers that wait to be fetched. */
const MAX_TASKS = 16;
const ABANDONED_MS = 4 * SOURCE_WAIT_MS;

const WORKING = refusalReply('rebuilding', 'the search is still running');

type QueryRequest = Extract<RequestBody, { kind: 'query-index' }>;

export interface RingSearchRequest {
  readonly bucket: number;
  readonly level: Level;
  readonly task: Uint8Array;
  /** The time for which a position may lack a working source. */
  readonly timeoutMs: number;
  /** Throws if the search must end. */
  check(): void;
}

interface RunningTask {
  readonly source: SourceCheck;
  readonly reply: Promise<ReplyBody>;
  abandonment: Timer | undefined;
}

export class RingSearch {
  readonly #deps: PageDeps;
  readonly #sources: PageSources;
  readonly #random: Random;
  readonly #tasks = new Map<number, RunningTask>();

  constructor(deps: PageDeps, sources: PageSources, random: Random) {
    this.#deps = deps;
    this.#sources = sources;
    this.#random = random;
    sources.serve('query-index', (ask, deadlineMs) => this.#serve(ask, deadlineMs));
  }

  async ask(request: RingSearchRequest): Promise<readonly Uint8Array[] | RejectedOutcome> {
    const { clock, peers } = this.#deps;
    const { bucket, level, timeoutMs } = request;
    const impossible = this.#sources.impossibility(bucket, 0, level);
    if (impossible !== undefined) return impossible;
    const answers: Uint8Array[] = [];
    const limit = { deadlineMs: clock.monotonicMs() + timeoutMs };
    let left: readonly RingPositionRange[] = [{ from: 0, to: LAST_POSITION }];
    for (let attempt = 0; clock.monotonicMs() < limit.deadlineMs; attempt += 1) {
      if (peers.isClosed) return rejectedOutcome('stopped', 'the node is stopping');
      const shares = this.#sharesOf(request, left, attempt);
      const replies = await Promise.all(shares.map((share) => this.#askUntilDone(request, share, limit)));
      for (const reply of replies) {
        if (reply?.kind === 'index-answer') answers.push(reply.answer);
        const code = reply?.kind === 'refused' ? FINAL_REFUSALS[reply.code] : undefined;
        if (reply?.kind === 'refused' && code !== undefined) return rejectedOutcome(code, reply.text);
      }
      left = shares.flatMap(({ ranges }, at) => (replies[at]?.kind === 'index-answer' ? [] : ranges));
      if (left.length === 0) return answers;
      if (attempt > 0) await sleep(clock, RETRY_MS);
    }
    const text = 'a partition could not be read: no leader answered before the deadline';
    return rejectedOutcome('unavailable', withSloppyAdvice(text, level));
  }

  #sharesOf({ bucket, level }: RingSearchRequest, ranges: readonly RingPositionRange[], attempt: number): Share[] {
    const all = ranges
      .toSorted((a, b) => a.from - b.from)
      .flatMap((range) => this.#sources.sharesOf({ bucket, level, deadlineMs: 0, ...range }, attempt).shares);
    const bySource = Map.groupBy(all, ({ actor, fromAnyReplica }) => `${actor} ${fromAnyReplica}`);
    return Array.from(bySource.values(), (some) => ({
      ...(some[0] as Share),
      ranges: some.flatMap((one) => one.ranges),
    }));
  }

  /** A source that is working moves the deadline. */
  async #askUntilDone(
    request: RingSearchRequest,
    { actor, ...share }: Share,
    limit: { deadlineMs: number },
  ): Promise<ReplyBody | undefined> {
    const { clock } = this.#deps;
    const token = this.#random.uint32() * 2 ** 21 + (this.#random.uint32() >>> 11);
    const ask = { kind: 'query-index', ...share, token, task: request.task } as const;
    for (;;) {
      request.check();
      const reply = await this.#sources.ask(actor, ask, limit.deadlineMs);
      if (reply?.kind !== 'refused' || reply.code !== 'rebuilding') return reply;
      limit.deadlineMs = clock.monotonicMs() + request.timeoutMs;
      await sleep(clock, RETRY_MS);
    }
  }

  async #serve(ask: QueryRequest, deadlineMs: number): Promise<ReplyBody> {
    const { clock } = this.#deps;
    const { token } = ask;
    if (!this.#tasks.has(token)) {
      const source = new SourceCheck(this.#deps, ask);
      if (!source.isHere) return NOT_HERE;
      if (this.#tasks.size >= MAX_TASKS) return WORKING;
      // The task starts once it is registered. The request's bytes are valid only during this call.
      const copy = { ...ask, task: new Uint8Array(ask.task) };
      const reply = this.#deps.node.whileOpen(Promise.resolve().then(() => this.#run(copy, source)));
      this.#tasks.set(token, { source, reply, abandonment: undefined });
    }
    const task = this.#tasks.get(token) as RunningTask;
    task.abandonment?.cancel();
    task.abandonment = clock.setTimer(ABANDONED_MS, () => this.#tasks.delete(token));
    const waited = Promise.withResolvers<ReplyBody>();
    const waitMs = Math.min(SOURCE_WAIT_MS, (deadlineMs - clock.monotonicMs()) / 2);
    const timer = clock.setTimer(Math.max(0, waitMs), () => waited.resolve(WORKING));
    const reply = await Promise.race([task.reply, waited.promise]).finally(() => timer.cancel());
    if (reply === WORKING) return reply;
    task.abandonment.cancel();
    this.#tasks.delete(token);
    if (reply.kind === 'refused') return reply;
    return task.source.begin() && (await task.source.confirm(deadlineMs)) ? reply : NOT_HERE;
  }

  async #run(
    { bucket: db, ranges, fromAnyReplica, token, task }: QueryRequest,
    source: SourceCheck,
  ): Promise<ReplyBody> {
    const { node, peers } = this.#deps;
    const check = (): void => {
      // A leader needs only one check here, because its reply is confirmed in the same terms.
      const isHere = (source.terms !== undefined && !fromAnyReplica) || source.begin();
      if (!isHere || peers.isClosed || this.#tasks.get(token)?.source !== source)
        throw new Refusal('stopped', 'the search was interrupted');
    };
    const onExpired = fromAnyReplica ? undefined : (key: EngineKey) => loadAndDeleteExpiredKey(this.#deps, key);
    try {
      const scope = { db, positions: ranges, check, onExpired };
      return { kind: 'index-answer', answer: await node.search.answerEncoded(scope, task, PEER_LIMITS.recordBytes) };
    } catch (error) {
      return error instanceof CodecError ? refusalReply('bad-message', error.message) : refusalOfFailedRead(error);
    }
  }
}
