/**
 * Parses `FT.AGGREGATE`. Its steps can name the query's distances, and the query can use parameters that follow the
 * steps. So each step is first read into a function, which adds it to the pipeline once the query has been parsed.
 */
import { Arguments } from '../arguments.ts';
import { refuse } from '../errors.ts';
import type { Schema } from '../index/schema.ts';
import { MAX_PROPERTIES, MAX_RESULTS } from '../limits.ts';
import { parseQuery } from '../query/parser.ts';
import { compileExpression, type Expression, isTrue } from '../results/expression.ts';
import { REDUCERS } from '../results/grouper.ts';
import { type Pipeline, PipelineBuilder } from '../results/pipeline.ts';
import { NAME_SLOT } from '../results/record.ts';
import {
  CommonOptions,
  DEFAULT_COUNT,
  readAliases,
  readDirection,
  readLimit,
  readProperties,
  withoutAtSign,
} from './options.ts';

export interface AggregateRequest {
  readonly pipeline: Pipeline;
  readonly timeoutMs: number;
  /** Whether Redis would send the results as it finds them, without counting them first. */
  readonly isStreamed: boolean;
}

type Step = (builder: PipelineBuilder) => void;

/** As in Redis, a `SORTBY` and a `LIMIT` with no `GROUPBY` between them form one step, in either order. */
interface Arrangement {
  readonly keys: { name: string; isDescending: boolean }[];
  offset: number;
  count: number;
}

/** Parses the arguments that follow the name of the index. */
export function parseAggregate(schema: Schema, request: readonly string[]): AggregateRequest {
  return new AggregateParser(request).parse(schema);
}

class AggregateParser {
  readonly #args: Arguments;
  readonly #options = new CommonOptions();
  readonly #steps: Step[] = [];
  #arrangement: Arrangement | undefined;
  #isStreamed = true;
  readonly #expressionUsage = { sizeBytes: 0, clauseCount: 0 };

  constructor(request: readonly string[]) {
    this.#args = new Arguments(request);
  }

  parse(schema: Schema): AggregateRequest {
    const args = this.#args;
    const text = args.text('FT.AGGREGATE');
    let addsScores = false;
    while (!args.isDone) {
      if (args.accept('ADDSCORES')) addsScores = true;
      else if (args.accept('LOAD')) this.#load();
      else if (args.accept('FILTER')) this.#filter();
      else if (args.accept('APPLY')) this.#apply();
      else if (args.accept('GROUPBY')) this.#groupBy();
      else if (args.accept('SORTBY')) this.#sortBy();
      else if (args.accept('LIMIT')) Object.assign(this.#arrangement ?? this.#arrange(), readLimit(args));
      else this.#options.read(args, 'FT.AGGREGATE');
      if (this.#steps.length > MAX_PROPERTIES) refuse(`the aggregation has more than ${MAX_PROPERTIES} steps`);
    }
    const builder = new PipelineBuilder(schema, parseQuery(schema, text, this.#options));
    if (addsScores) builder.showScores();
    for (const step of this.#steps) step(builder);
    return {
      pipeline: builder.finish(addsScores ? this.#options.scorer : undefined),
      timeoutMs: this.#options.timeoutMs,
      isStreamed: this.#isStreamed && this.#arrangement?.count !== 0,
    };
  }

  #load(): void {
    if (this.#args.accept('*')) return void this.#steps.push((builder) => builder.loadAll());
    const aliases = readAliases(this.#args, 'LOAD');
    this.#steps.push((builder) => {
      for (const { source, alias } of aliases) builder.load(withoutAtSign(source), alias ?? withoutAtSign(source));
    });
  }

  #filter(): void {
    const text = this.#args.text('FILTER');
    this.#steps.push((builder) => {
      const condition = this.#compile(text, builder);
      builder.filter((record) => isTrue(condition(record)));
    });
  }

  #apply(): void {
    const text = this.#args.text('APPLY');
    const name = this.#args.accept('AS') ? this.#args.text('AS') : text;
    this.#steps.push((builder) => builder.apply(name, this.#compile(text, builder)));
  }

  #groupBy(): void {
    const args = this.#args;
    const keys = readProperties(args, 'GROUPBY').map(withoutAtSign);
    const reductions: { name: (typeof REDUCERS)[number]; source: string | undefined; alias: string }[] = [];
    while (args.accept('REDUCE')) {
      const name = args.choice('REDUCE', REDUCERS);
      const sources = readProperties(args, name).map(withoutAtSign);
      const expected = name === 'COUNT' ? 0 : 1;
      if (sources.length !== expected)
        refuse(`Bad arguments for ${name}: the count of its arguments must be ${expected}`);
      const [source] = sources;
      const generated = `__generated_alias${name}${source ?? ''}`.replaceAll(/[A-Z]+/g, (part) => part.toLowerCase());
      reductions.push({ name, source, alias: args.accept('AS') ? args.text('AS') : generated });
    }
    this.#steps.push((builder) => {
      const slotOf = (source: string | undefined): number =>
        source === undefined ? NAME_SLOT : builder.slotOf(source);
      builder.group(
        keys,
        reductions.map(({ name, source, alias }) => ({ name, from: slotOf(source), alias })),
      );
    });
    this.#arrangement = undefined;
    this.#isStreamed = false;
  }

  #sortBy(): void {
    const list = new Arguments(readProperties(this.#args, 'SORTBY'));
    const arrangement = this.#arrangement?.keys.length === 0 ? this.#arrangement : this.#arrange();
    do arrangement.keys.push({ name: withoutAtSign(list.text('SORTBY')), isDescending: readDirection(list) });
    while (!list.isDone);
    if (this.#args.accept('MAX')) {
      arrangement.count = this.#args.integer('MAX', MAX_RESULTS - arrangement.offset) || DEFAULT_COUNT;
    }
    this.#isStreamed = false;
  }

  #arrange(): Arrangement {
    const arrangement: Arrangement = { keys: [], offset: 0, count: DEFAULT_COUNT };
    this.#steps.push((builder) => {
      const keys = arrangement.keys.map(({ name, isDescending }) => ({ slot: builder.slotOf(name), isDescending }));
      builder.sort(keys, arrangement.offset, arrangement.count);
    });
    this.#arrangement = arrangement;
    return arrangement;
  }

  #compile(text: string, builder: PipelineBuilder): Expression {
    return compileExpression(text, this.#options.parameters, (name) => builder.slotOf(name), this.#expressionUsage);
  }
}
