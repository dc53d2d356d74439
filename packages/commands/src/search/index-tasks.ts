/** Runs the tasks of a search command where the rows are: on this node, or at the sources of a ring's partitions. */
import { SLOT_GROUP_COUNT } from '@torc/base/position';
import { sleep } from '@torc/node/time/sleep';
import { refuse } from '@torc/search/errors';
import type { Statistics } from '@torc/search/query/score';
import type { DocumentCounts } from '@torc/search/requests/info';
import {
  type BuildProgress,
  decodeAnswer,
  encodeTask,
  type IndexAnswer,
  type IndexTask,
} from '@torc/search/requests/tasks';
import type { Pipeline } from '@torc/search/results/pipeline';
import { PEER_LIMITS } from '@torc/wire/peer/limits';
import { abortCommand } from '../errors.ts';
import { errorReplyOfRejection } from '../render.ts';
import { scanConsistencyLevelOf } from '../routing/levels.ts';
import { MAX_RING_POSITION } from '../routing/ring-listing.ts';
import { type OpenIndex, refreshIndexes } from './index-access.ts';
import type { SearchRun } from './search-run.ts';

/** Published in `docs/reference/limits.md`. */
const MAX_BUILD_WAIT_MS = 3000;
const RETRY_MS = 10;

type AnswerOf<Kind extends IndexAnswer['kind']> = Extract<IndexAnswer, { kind: Kind }>;

export class IndexTasks {
  readonly #run: SearchRun;
  readonly #index: OpenIndex;
  readonly #task: Omit<IndexTask, 'kind'>;

  constructor(run: SearchRun, index: OpenIndex, command: IndexTask['command'], args: readonly string[]) {
    this.#run = run;
    this.#index = index;
    this.#task = { indexId: index.definition.id, command, args, spareCount: 0, statistics: undefined };
  }

  /** Runs the first stage of the pipeline on all rows. For `spareCount`, see `ScanOptions`. */
  async scan({ scorer }: Pipeline, spareCount = 0): Promise<AnswerOf<'partial'>[]> {
    const { db, node } = this.#run.call;
    // Scores from different nodes can be compared only if they rest on the same statistics.
    const isSpread = node.backgroundWriter.scope.partitions.bitsOfDatabase(db) > 0;
    const statistics = scorer !== undefined && isSpread ? await this.#measure() : undefined;
    return this.#ask({ ...this.#task, kind: 'scan', spareCount, statistics }, 'partial');
  }

  /** During a build, the counts are those of the rows so far. `builtShare` is between 0 and 1. */
  async count(): Promise<DocumentCounts & { readonly builtShare: number }> {
    const answers = await this.#ask({ ...this.#task, kind: 'count' }, 'counts');
    return {
      indexedCount: sumOf(answers, ({ indexedCount }) => indexedCount),
      failedCount: sumOf(answers, ({ failedCount }) => failedCount),
      builtShare: builtShareOf(answers),
    };
  }

  async #measure(): Promise<Statistics> {
    const answers = await this.#ask({ ...this.#task, kind: 'measure' }, 'statistics');
    return {
      rowCount: sumOf(answers, ({ rowCount }) => rowCount),
      totalLength: sumOf(answers, ({ totalLength }) => totalLength),
      candidateCounts: (answers[0]?.candidateCounts ?? []).map((_, at) =>
        sumOf(answers, ({ candidateCounts }) => candidateCounts[at] ?? 0),
      ),
    };
  }

  async #ask<Kind extends IndexAnswer['kind']>(task: IndexTask, kind: Kind): Promise<AnswerOf<Kind>[]> {
    const { call } = this.#run;
    const { clock } = call.server;
    const { definition, missingError } = this.#index;
    for (const endMs = clock.monotonicMs() + MAX_BUILD_WAIT_MS; ;) {
      const answers = await this.#askOnce(task);
      this.#run.check();
      for (const answer of answers) if (answer.kind === 'error') abortCommand(answer.message);
      if (answers.every((answer): answer is AnswerOf<Kind> => answer.kind === kind)) return answers;
      if (answers.some((answer) => answer.kind === 'missing')) {
        await refreshIndexes(call);
        if (call.node.indexes.find(definition.db, definition.name)?.id !== definition.id) abortCommand(missingError);
      }
      if (clock.monotonicMs() >= endMs) {
        const percent = Math.floor(100 * builtShareOf(answers.filter((answer) => 'builtCount' in answer)));
        abortCommand(`UNAVAILABLE the index is being built (${Math.min(percent, 99)} %): try again`);
      }
      await sleep(clock, RETRY_MS);
      this.#run.check();
    }
  }

  async #askOnce(task: IndexTask): Promise<IndexAnswer[]> {
    const run = this.#run;
    const { call } = run;
    const { db, node, ringHost } = call;
    const check = (): void => run.check();
    if (ringHost === undefined) {
      const answer = await node.search.answer({ db, positions: [{ from: 0, to: MAX_RING_POSITION }], check }, task);
      // The node may have become a ring member meanwhile, and given keys away.
      return node.member === undefined ? [answer] : this.#askOnce(task);
    }
    const bytes = encodeTask(task);
    if (bytes.length > PEER_LIMITS.recordBytes) refuse(`the arguments exceed ${PEER_LIMITS.recordBytes} bytes`);
    const replies = await ringHost.ring.search({ bucket: db, level: scanConsistencyLevelOf(call), task: bytes, check });
    if ('outcome' in replies) return abortCommand(errorReplyOfRejection(replies));
    const answers: IndexAnswer[] = [];
    for (const reply of replies) answers.push(await run.steps(decodeAnswer(reply)));
    return answers;
  }
}

/** The slot groups without an answer among these are complete. */
function builtShareOf(answers: readonly BuildProgress[]): number {
  return 1 - sumOf(answers, ({ groupCount, builtCount }) => groupCount - builtCount) / SLOT_GROUP_COUNT;
}

function sumOf<Item>(items: readonly Item[], amountOf: (item: Item) => number): number {
  return items.reduce((sum, item) => sum + amountOf(item), 0);
}
