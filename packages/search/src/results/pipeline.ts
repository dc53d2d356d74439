/**
 * The pipeline to which both `FT.SEARCH` and `FT.AGGREGATE` compile. It is a list of stages, each of which transforms
 * records one by one, and then sorts or groups them. `KNN` is a first stage that sorts by distance.
 *
 * Every partition runs the first stage on its own rows. The client's node merges their results, and runs the rest.
 */
import { quoted, refuse } from '../errors.ts';
import { type Location, locationOutsideSchema } from '../index/document.ts';
import { type Field, foldsSortValue, type Schema } from '../index/schema.ts';
import { MAX_PROPERTIES } from '../limits.ts';
import type { ScorerName } from '../query/score.ts';
import type { Query } from '../query/tree.ts';
import type { Grouping, Reducer } from './grouper.ts';
import { FIRST_DISTANCE_SLOT, NAME_SLOT, type ResultRecord, SCORE_SLOT } from './record.ts';
import type { Sort, SortKey } from './sorter.ts';

const TOO_MANY_PROPERTIES = `the request has more than ${MAX_PROPERTIES} properties`;

/** Changes a record in place, and returns whether to keep it. */
export type Transform = (record: ResultRecord) => boolean;

export interface Stage {
  readonly transforms: readonly Transform[];
  readonly end: Sort | Grouping;
  /** Whether the number of records that reach `end` replaces the count of the earlier stages. */
  readonly isCounted: boolean;
}

/** Fills a slot with a value of the document. */
export interface Load {
  readonly slot: number;
  readonly location: Location | undefined;
  /** The field whose sort value in the row can replace reading the document. */
  readonly field: Field | undefined;
}

export interface Pipeline {
  readonly schema: Schema;
  readonly query: Query;
  /** It is `undefined` if the request needs no scores, and therefore no statistics. */
  readonly scorer: ScorerName | undefined;
  /** The loads that the first stage reads. */
  readonly earlyLoads: readonly Load[];
  /** The other loads. They are skipped for a record that the first stage does not keep. */
  readonly lateLoads: readonly Load[];
  /** With `LOAD *`, the names and values of the whole document follow a record's slots. */
  readonly loadsAll: boolean;
  readonly slotCount: number;
  readonly stages: readonly [Stage, ...Stage[]];
  /** The slots of the properties that remain after the last stage, by name. */
  readonly properties: ReadonlyMap<string, number>;
}

export class PipelineBuilder {
  readonly #schema: Schema;
  readonly #query: Query;
  readonly #stages: Stage[] = [];
  readonly #loads: Load[] = [];
  readonly #earlySlots = new Set<number>();
  #properties = new Map<string, number>();
  #transforms: Transform[] = [];
  #slotCount = FIRST_DISTANCE_SLOT;
  /** The keys of the last sort, whose order a later stage must keep. */
  #order: readonly SortKey[] = [];
  #endsWithSort = false;
  #isGrouped = false;
  #loadsAll = false;

  constructor(schema: Schema, query: Query) {
    this.#schema = schema;
    this.#query = query;
    for (const { name } of query.distances) this.#define(name);
    if (query.neighbourCount !== undefined) {
      this.sort([{ slot: FIRST_DISTANCE_SLOT, isDescending: false }], 0, query.neighbourCount);
      this.#endsWithSort = false;
    }
  }

  showScores(): void {
    this.#properties.set('__score', SCORE_SLOT);
  }

  /** Loads a field of the schema, or any other hash field or JSON path, with its value as it is in the document. */
  load(source: string, name: string): void {
    this.#requireDocuments();
    const existing = source === '__key' ? NAME_SLOT : this.#properties.get(source);
    if (this.#properties.size > MAX_PROPERTIES) refuse(TOO_MANY_PROPERTIES);
    if (existing !== undefined) return void this.#properties.set(name, existing);
    const field = this.#schema.fields.get(source);
    const location = field?.location ?? locationOutsideSchema(this.#schema.source, source);
    this.#addLoad(name, location, field !== undefined && foldsSortValue(field) ? undefined : field);
  }

  loadAll(): void {
    this.#requireDocuments();
    this.#loadsAll = true;
  }

  /** Resolves a property that the current stage reads. A field of the schema needs no `LOAD`. */
  slotOf(name: string): number {
    if (!this.#properties.has(name) && !this.#isGrouped) {
      const field = this.#schema.fields.get(name);
      if (field !== undefined) this.#addLoad(name, field.location, field);
      else if (this.#loadsAll || name === '__key') this.load(name, name);
    }
    const slot = this.#properties.get(name) ?? refuse(`Property ${quoted(name)} not loaded nor in schema`);
    if (this.#stages.length === 0) this.#earlySlots.add(slot);
    return slot;
  }

  filter(transform: Transform): void {
    this.#transforms.push(transform);
  }

  apply(name: string, compute: (record: ResultRecord) => ResultRecord[number]): void {
    const slot = this.#define(name);
    this.#transforms.push((record) => {
      record[slot] = compute(record);
      return true;
    });
  }

  /** Without keys, the records keep their order. */
  sort(keys: readonly SortKey[], offset: number, count: number | undefined): void {
    if (keys.length > 0) this.#order = keys;
    this.#endStage({ kind: 'sort', keys: this.#order, offset, count }, count !== undefined || !this.#endsWithSort);
    this.#endsWithSort = true;
  }

  /** Replaces all properties with the keys and the results of the reducers. */
  group(keyNames: readonly string[], reductions: readonly (Omit<Reducer, 'to'> & { alias: string })[]): void {
    const sources = keyNames.map((name) => ({ name, from: this.slotOf(name) }));
    this.#properties = new Map();
    const keys = sources.map(({ name, from }) => ({ from, to: this.#define(name) }));
    const reducers = reductions.map(({ name, from, alias }) => {
      if (this.#properties.has(alias)) refuse(`Property ${quoted(alias)} specified more than once`);
      return { name, from, to: this.#define(alias) };
    });
    this.#endStage({ kind: 'group', keys, reducers }, false);
    this.#order = [];
    this.#endsWithSort = false;
    this.#isGrouped = true;
  }

  finish(scorer: ScorerName | undefined): Pipeline {
    if (!this.#endsWithSort || this.#transforms.length > 0) this.sort([], 0, undefined);
    return {
      schema: this.#schema,
      query: this.#query,
      scorer,
      earlyLoads: this.#loads.filter(({ slot }) => this.#earlySlots.has(slot)),
      lateLoads: this.#loads.filter(({ slot }) => !this.#earlySlots.has(slot)),
      loadsAll: this.#loadsAll && !this.#isGrouped,
      slotCount: this.#slotCount,
      stages: this.#stages as [Stage, ...Stage[]],
      properties: this.#properties,
    };
  }

  #endStage(end: Sort | Grouping, isCounted: boolean): void {
    this.#stages.push({ transforms: this.#transforms, end, isCounted });
    this.#transforms = [];
  }

  #addLoad(name: string, location: Location | undefined, field: Field | undefined): void {
    this.#loads.push({ slot: this.#define(name), location, field: field?.type === 'VECTOR' ? undefined : field });
  }

  /** Every definition gets a new slot, so an earlier stage's sort keys are never overwritten. */
  #define(name: string): number {
    if (this.#slotCount === FIRST_DISTANCE_SLOT + MAX_PROPERTIES) refuse(TOO_MANY_PROPERTIES);
    this.#properties.set(name, this.#slotCount);
    this.#slotCount += 1;
    return this.#slotCount - 1;
  }

  #requireDocuments(): void {
    if (this.#isGrouped) refuse('LOAD must precede GROUPBY');
  }
}
