/** Parses `FT.SEARCH`. Its pipeline only ranks names: the reply takes its content from the winners' documents. */
import { Arguments } from '../arguments.ts';
import { type Location, locationOutsideSchema } from '../index/document.ts';
import type { Schema } from '../index/schema.ts';
import { parseQuery } from '../query/parser.ts';
import type { Query } from '../query/tree.ts';
import { type Pipeline, PipelineBuilder } from '../results/pipeline.ts';
import { FIRST_DISTANCE_SLOT, SCORE_SLOT, STAMP_SLOT } from '../results/record.ts';
import type { SortKey } from '../results/sorter.ts';
import { CommonOptions, DEFAULT_COUNT, readAliases, readDirection, readLimit, withoutAtSign } from './options.ts';

/** A value in the content of a hit: a distance in a slot of its record, or a part of its document. */
export type Column = { readonly name: string } & ({ readonly slot: number } | { readonly location: Location });

export interface SearchRequest {
  readonly pipeline: Pipeline;
  readonly timeoutMs: number;
  /** It is `undefined` if the reply has no content, and so needs no documents. */
  readonly columns: readonly Column[] | undefined;
  /** Whether the whole document follows the columns. */
  readonly returnsAll: boolean;
  readonly withScores: boolean;
  readonly withSortKeys: boolean;
  readonly sortSlot: number | undefined;
  /** When Redis returns a whole hash, it shows a field that is not `SORTABLE` as a text in the sort key too. */
  readonly hasTextSortKey: boolean;
}

/** Parses the arguments that follow the name of the index. */
export function parseSearch(schema: Schema, request: readonly string[]): SearchRequest {
  const args = new Arguments(request);
  const text = args.text('FT.SEARCH');
  const options = new CommonOptions();
  let limit = { offset: 0, count: DEFAULT_COUNT };
  let sortBy: { name: string; isDescending: boolean } | undefined;
  let returned: ReturnType<typeof readAliases> | undefined;
  let [hasContent, withScores, withSortKeys] = [true, false, false];
  while (!args.isDone) {
    if (args.accept('NOCONTENT')) hasContent = false;
    else if (args.accept('WITHSCORES')) withScores = true;
    else if (args.accept('WITHSORTKEYS')) withSortKeys = true;
    else if (args.accept('LIMIT')) limit = readLimit(args);
    else if (args.accept('RETURN')) returned = readAliases(args, 'RETURN');
    else if (args.accept('SORTBY'))
      sortBy = { name: withoutAtSign(args.text('SORTBY')), isDescending: readDirection(args) };
    else options.read(args, 'FT.SEARCH');
  }
  const query = parseQuery(schema, text, options);
  const builder = new PipelineBuilder(schema, query);
  const sortKey = sortBy && { slot: builder.slotOf(sortBy.name), isDescending: sortBy.isDescending };
  builder.sort(sortKey === undefined ? byRelevance(query) : [sortKey], limit.offset, limit.count);
  // BM25 gives every row of an index without text the score 0.
  const hasScores = options.scorer === 'TFIDF' || schema.fields.values().some(({ type }) => type === 'TEXT');
  const needsScores = hasScores && limit.count > 0 && (withScores || sortBy === undefined);
  const pipeline = builder.finish(needsScores ? options.scorer : undefined);
  const sources = returned ?? [...pipeline.properties.keys()].map((source) => ({ source, alias: undefined }));
  const columns = sources.flatMap(({ source, alias }) => columnOf(pipeline, source, alias ?? source) ?? []);
  const isUnsortable = sortBy !== undefined && schema.fields.get(sortBy.name)?.flags.has('SORTABLE') === false;
  return {
    pipeline,
    timeoutMs: options.timeoutMs,
    columns: hasContent && returned?.length !== 0 ? columns : undefined,
    returnsAll: returned === undefined,
    withScores,
    withSortKeys,
    sortSlot: sortKey?.slot,
    hasTextSortKey: isUnsortable && schema.source === 'HASH' && hasContent && returned === undefined,
  };
}

/** Among equal scores, the nearest neighbour or else the oldest document comes first. */
function byRelevance({ neighbourCount }: Query): SortKey[] {
  return [
    { slot: SCORE_SLOT, isDescending: true },
    { slot: neighbourCount === undefined ? STAMP_SLOT : FIRST_DISTANCE_SLOT, isDescending: false },
  ];
}

function columnOf({ schema, query }: Pipeline, source: string, name: string): Column | undefined {
  const distance = query.distances.findIndex((candidate) => candidate.name === source);
  if (distance >= 0) return { name, slot: FIRST_DISTANCE_SLOT + distance };
  const location = schema.fields.get(source)?.location ?? locationOutsideSchema(schema.source, source);
  return location && { name, location };
}
