/** The catalog's indexes by id, with their parsed schemas. */
import { parseSchema, type Schema } from '@torc/search/index/schema';
import { indexPrefixOf } from '@torc/storage/term-index/row-key';
import { type IndexDefinition, isDropped, type SortedDefinitions } from './definitions-document.ts';
import type { IndexCatalog } from './index-catalog.ts';
import { type Selection, selectionOf } from './stored-documents.ts';

export class KnownIndex {
  readonly id: number;
  readonly db: number;
  readonly prefix: string;
  readonly schema: Schema;
  /** The part of a document from which its row derives. */
  readonly selection: Selection;
  /** The estimated statistics of an index that is too large to measure for each query. */
  estimate: { readonly rowCount: number; readonly totalLength: number; readonly untilMs: number } | undefined;

  constructor({ id, db, args }: IndexDefinition) {
    this.id = id;
    this.db = db;
    this.prefix = indexPrefixOf(id);
    this.schema = parseSchema(args);
    const names = Array.from(this.schema.fields.values(), ({ location }) => location.text);
    this.selection = selectionOf(this.schema.source, names, 0);
  }
}

export class KnownIndexes {
  readonly #catalog: IndexCatalog;
  #definitions: SortedDefinitions = [];
  #byId = new Map<number, KnownIndex | IndexDefinition>();
  #databases = new Set<number>();

  constructor(catalog: IndexCatalog) {
    this.#catalog = catalog;
  }

  /** Whether the database has an index. */
  covers(db: number): boolean {
    this.#update();
    return this.#databases.has(db);
  }

  get(id: number): KnownIndex | undefined {
    this.#update();
    const found = this.#byId.get(id);
    if (found === undefined || found instanceof KnownIndex) return found;
    const index = new KnownIndex(found);
    this.#byId.set(id, index);
    return index;
  }

  #update(): void {
    const { value } = this.#catalog.document;
    if (value === this.#definitions) return;
    const live = value.filter((definition) => !isDropped(definition));
    this.#definitions = value;
    this.#byId = new Map(live.map((definition) => [definition.id, this.#byId.get(definition.id) ?? definition]));
    this.#databases = new Set(live.map(({ db }) => db));
  }
}
