/**
 * FT.SEARCH and FT.AGGREGATE. The client's node merges the results from the nodes with the rows
 * (`docs/internals/search.md`).
 */
import { latin1Bytes } from '@torc/base/bytes';
import type { Steps } from '@torc/json/steps';
import { noSuchIndex } from '@torc/search/errors';
import { type AggregateRequest, parseAggregate } from '@torc/search/requests/aggregate';
import { contentOfHit, type HitContent, writeAggregateReply, writeSearchReply } from '@torc/search/requests/replies';
import { parseSearch, type SearchRequest } from '@torc/search/requests/search';
import { mergePartials, stillMatches } from '@torc/search/results/execution';
import { MemoryLimit, NAME_SLOT, type ResultRecord } from '@torc/search/results/record';
import { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import { type ReplyRenderer, withReplyMemoryAccounting } from '../render.ts';
import { PAGE_KEYS } from '../routing/ring-listing.ts';
import type { CommandTableRow } from '../table/row.ts';
import { DocumentReader } from './document-reader.ts';
import { defineSearchCommand, openIndex } from './index-access.ts';
import { IndexTasks } from './index-tasks.ts';
import { SearchRun } from './search-run.ts';

/** The results that a scan keeps in reserve, to replace winners that no longer match when they are read. */
const FIRST_SPARE_COUNT = 16;

const COMPLEXITY = 'O(N) with N matching documents';
const COMMON_OPTIONS =
  '[VERBATIM] [SCORER <BM25STD | TFIDF>] [TIMEOUT milliseconds:integer] [PARAMS {count:integer {name value} ...}] [DIALECT dialect:integer]';
const LIMIT = '[LIMIT {offset:integer count:integer}]';

const ftSearch = defineSearchCommand(
  {
    name: 'ft.search',
    summary: 'Returns the number of documents that match a query, and a page of them.',
    complexity: COMPLEXITY,
    syntax: `index query [NOCONTENT] [WITHSCORES] [WITHSORTKEYS] [RETURN {count:integer field ...}] [SORTBY {field [ASC | DESC]}] ${LIMIT} ${COMMON_OPTIONS}`,
  },
  async (search) => {
    const index = await openIndex(search, noSuchIndex(search.name));
    const request = parseSearch(index.schema, search.args);
    const run = new SearchRun(search.call, request.timeoutMs);
    return run.within(() => runSearch(run, new IndexTasks(run, index, 'search', search.args), request));
  },
);

async function runSearch(run: SearchRun, tasks: IndexTasks, request: SearchRequest): Promise<ReplyRenderer> {
  const { pipeline } = request;
  // Each further scan has more spares, and the time limit ends them.
  for (let spareCount = FIRST_SPARE_COUNT; ; spareCount *= 4) {
    const partials = await tasks.scan(pipeline, spareCount);
    const hasAllMatches = partials.every(({ count, records }) => count === records.length);
    const winners = new Winners(run, request);
    while (hasAllMatches || winners.rejected.size <= spareCount) {
      const results = await run.steps(mergePartials(pipeline, partials, winners.rejected));
      if (await winners.read(results.records))
        return render(run, (reply) => writeSearchReply(reply, request, results, winners.contentFor));
    }
  }
}

/** The content of a search's winners. Their documents may have changed since the scan, so they are tested again. */
class Winners {
  /** The winners that no longer match. */
  readonly rejected = new Set<string>();
  readonly #request: SearchRequest;
  readonly #reader: DocumentReader;
  readonly #contents = new Map<string, HitContent>();
  readonly #memory = new MemoryLimit();

  constructor(run: SearchRun, request: SearchRequest) {
    const { columns = [], pipeline, returnsAll } = request;
    const locations = columns.flatMap((column) => ('location' in column ? column.location : []));
    this.#request = request;
    this.#reader = new DocumentReader(run, pipeline.schema, returnsAll ? 'all' : locations);
  }

  /** Reads the winners that have no content yet. Resolves to false if it has rejected one. */
  async read(records: readonly ResultRecord[]): Promise<boolean> {
    if (this.#request.columns === undefined) return true;
    const rejectedBefore = this.rejected.size;
    for (let at = 0; at < records.length; at += PAGE_KEYS) {
      const page = records.slice(at, at + PAGE_KEYS).filter((record) => !this.#contents.has(nameOf(record)));
      const unread = new Map(page.map((record) => [nameOf(record), record]));
      await this.#reader.read([...unread.keys()].map(latin1Bytes), ({ name, row, document }) => {
        if (!stillMatches(this.#request.pipeline.query, row)) return;
        const content = contentOfHit(this.#request, unread.get(name) as ResultRecord, document);
        this.#memory.add([...content].flat());
        this.#contents.set(name, content);
        unread.delete(name);
      });
      for (const name of unread.keys()) this.rejected.add(name);
    }
    return this.rejected.size === rejectedBefore;
  }

  readonly contentFor = (record: ResultRecord): HitContent => this.#contents.get(nameOf(record)) as HitContent;
}

function nameOf(record: ResultRecord): string {
  return record[NAME_SLOT] as string;
}

const ftAggregate = defineSearchCommand(
  {
    name: 'ft.aggregate',
    summary: 'Groups, computes, filters and sorts the values of the documents that match a query.',
    complexity: COMPLEXITY,
    syntax: `index query [ADDSCORES] [LOAD {count field ...}] [GROUPBY {count:integer property ... [REDUCE {function count:integer [property] [AS name]}] ...}] [APPLY {expression AS name}] [FILTER expression] [SORTBY {count:integer {property [ASC | DESC]} ... [MAX max:integer]}] ${LIMIT} ${COMMON_OPTIONS}`,
  },
  async (search) => {
    const index = await openIndex(search, noSuchIndex(search.name));
    const request = parseAggregate(index.schema, search.args);
    const run = new SearchRun(search.call, request.timeoutMs);
    return run.within(() => runAggregation(run, new IndexTasks(run, index, 'aggregate', search.args), request));
  },
);

async function runAggregation(run: SearchRun, tasks: IndexTasks, request: AggregateRequest): Promise<ReplyRenderer> {
  const { pipeline } = request;
  const results = await run.steps(mergePartials(pipeline, await tasks.scan(pipeline)));
  return render(run, (reply) => writeAggregateReply(reply, request, results));
}

/** Encodes the reply in slices, so that the last turn only copies bytes. */
async function render(run: SearchRun, write: (reply: ReplyBuffer) => Steps): Promise<ReplyRenderer> {
  const encoded = new ReplyBuffer(run.call.node.limits.replyBytes);
  encoded.protocol = run.call.reply.protocol;
  await run.steps(write(encoded));
  return withReplyMemoryAccounting(encoded.end, (reply) => reply.append(encoded));
}

export const QUERY_COMMANDS: readonly CommandTableRow[] = [ftSearch, ftAggregate];
