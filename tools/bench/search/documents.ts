/** The parts `documents` and `text`. A document is a function of its number, so that every answer can be checked. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { seededRandom } from '@torc/base/distributions/random';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { type Reply, replyToText } from '@torc/testkit/clients/reply-reader';
import type { ReservedSql, Sql } from 'postgres';
import type { SearchOptions } from './options.ts';
import { rateResult, type Report, type Result } from './result.ts';
import type { SearchRun } from './search-run.ts';
import { createIndex, ftSearch, timeSearches } from './searches.ts';
import { timeRespWrites, timeWrites, WRITERS } from './writes.ts';

const HITS = 20;
const KINDS = 10;
const VOCABULARY = 50_000;
const INDEX = 'docs ON HASH PREFIX 1 doc: SCHEMA team TAG kind TAG n NUMERIC';

type Document = Readonly<Record<'key' | 'team' | 'kind' | 'n' | 'body', string>>;

/** One server's two searches, and the conversion of their answers. */
interface Finder<Answer> {
  byTeam(team: string): Promise<Answer>;
  byRange(min: number, max: number): Promise<Answer>;
  documentsOf(answer: Answer): Document[];
}

export function measureDocuments(run: SearchRun): Promise<void> {
  const { options } = run;
  const overResp = (port: number, report: Report): Promise<void> => measureOverResp(port, run, report);
  return run.compare(`${options.documents} documents`, options.memoryMiB, {
    torc: overResp,
    kvrocks: overResp,
    postgres: ({ sql }, report) => measureOverSql(sql, options, report),
  });
}

export function measureText(run: SearchRun): Promise<void> {
  const { documents, memoryMiB, seconds } = run.options;
  return run.compare(`${documents} documents with a text index`, memoryMiB, {
    async torc(port, report) {
      report('writes without an index', await writeHashes(port, documents));
      using client = await RawRespClient.connect(port);
      const beganMs = performance.now();
      await createIndex(client, `${INDEX} body TEXT`);
      while (replyToText(await client.command('FT.SEARCH', 'docs', 'absent')).includes('being built')) await sleep(10);
      report('a build', rateResult(documents, performance.now() - beganMs));
      await run.settle();
      const time = (draw: (random: () => number) => string[]): Promise<Result> =>
        timeSearches(seconds, { draw, send: (words) => ftSearch(client, 'docs', ...words) });
      report('one word, ranked', await time((random) => [`w${below(VOCABULARY, random)}`]));
      report('a tenth of all, sorted', await time((random) => [`@kind:{k${below(KINDS, random)}}`, 'SORTBY', 'n']));
    },
  });
}

async function measureOverResp(port: number, run: SearchRun, report: Report): Promise<void> {
  const { options } = run;
  using client = await RawRespClient.connect(port);
  // Kvrocks has no TEXT, and returns only the fields of the schema.
  await createIndex(client, `${INDEX} body TAG NOINDEX`);
  report('indexed writes', await writeHashes(port, options.documents));
  await run.settle();
  const find = (query: string): Promise<Reply[]> => ftSearch(client, 'docs', query, 'LIMIT', '0', String(HITS));
  await measureSearches(options, report, {
    byTeam: (team) => find(`@team:{${team}}`),
    byRange: (min, max) => find(`@n:[${min} ${max}]`),
    documentsOf: (hits) =>
      pairsOf(hits).map(([key, fields]) => {
        const entries = pairsOf(fields as Reply[]).map(([name, value]) => [name, replyToText(value)]);
        return { key, ...Object.fromEntries(entries) } as Document;
      }),
  });
}

async function measureOverSql(sql: Sql, options: SearchOptions, report: Report): Promise<void> {
  // The client returns a bigint as a string, as RESP does.
  await sql`create table docs (key text primary key, team text, kind text, n bigint, body text)`;
  for (const column of ['team', 'kind', 'n']) await sql`create index on docs (${sql(column)})`;
  const connections = await Promise.all(Array.from({ length: WRITERS }, () => sql.reserve()));
  const insert = (connection: ReservedSql, { key, team, kind, n, body }: Document): Promise<unknown> =>
    connection`insert into docs values (${key}, ${team}, ${kind}, ${n}, ${body})`;
  const writers = connections.map(
    (connection) => (numbers: readonly number[]) =>
      Promise.all(numbers.map((n) => insert(connection, documentOf(n, options.documents)))),
  );
  report('indexed writes', await timeWrites(writers, options.documents));
  for (const connection of connections) connection.release();
  await sql`vacuum analyze docs`;
  const reader = await sql.reserve();
  await measureSearches<readonly Document[]>(options, report, {
    byTeam: (team) => reader<Document[]>`select * from docs where team = ${team}`,
    byRange: (min, max) => reader<Document[]>`select * from docs where n between ${min} and ${max}`,
    documentsOf: (rows) => [...rows],
  });
  reader.release();
}

async function measureSearches<Answer>(options: SearchOptions, report: Report, finder: Finder<Answer>): Promise<void> {
  const { documents, seconds } = options;
  const teams = teamCount(documents);
  // The hits are the documents with the numbers `first`, `first + step` and so on.
  const time = (firstBelow: number, step: number, send: (first: number) => Promise<Answer>): Promise<Result> =>
    timeSearches(seconds, {
      draw: (random) => below(firstBelow, random),
      send,
      check(answer, first) {
        const found = finder.documentsOf(answer).toSorted((a, b) => Number(a.n) - Number(b.n));
        const expected = Array.from({ length: HITS }, (_, at) => documentOf(first + at * step, documents));
        assert.deepEqual(found, expected);
      },
    });
  report('one tag', await time(teams, teams, (first) => finder.byTeam(`t${first}`)));
  report('a range', await time(documents - HITS, 1, (first) => finder.byRange(first, first + HITS - 1)));
}

function writeHashes(port: number, documents: number): Promise<Result> {
  return timeRespWrites(port, documents, (number) => {
    const { key, team, kind, n, body } = documentOf(number, documents);
    return ['HSET', key, 'team', team, 'kind', kind, 'n', n, 'body', body];
  });
}

/** A team has 20 documents, spread evenly over all. The few that remain get teams that no search asks for. */
function documentOf(n: number, documents: number): Document {
  const [random, teams] = [seededRandom(n), teamCount(documents)];
  let body = `w${below(VOCABULARY, random)}`;
  for (let words = 1; words < 10; words += 1) body += ` w${below(VOCABULARY, random)}`;
  return { key: `doc:${n}`, team: `t${n < HITS * teams ? n % teams : n}`, kind: `k${n % KINDS}`, n: String(n), body };
}

function teamCount(documents: number): number {
  return Math.floor(documents / HITS);
}

/** Splits a list of alternating names and values. */
function pairsOf(items: readonly Reply[]): [string, Reply][] {
  return Array.from({ length: items.length / 2 }, (_, at) => [replyToText(items[2 * at]), items[2 * at + 1] as Reply]);
}

function below(limit: number, random: () => number): number {
  return Math.floor(random() * limit);
}
