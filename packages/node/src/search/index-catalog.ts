/**
 * The search indexes that this node knows. Their definitions are a shared document.
 *
 * 1. A change is durable before it takes effect, and succeeds only if a majority of the ring has stored it.
 * 2. A change begins by reading a majority, so it is checked against every change that has succeeded before.
 * 3. An index is reported as missing only after a majority has been read.
 */
import { Refusal } from '@torc/base/errors';
import type { EnginePorts } from '@torc/storage/engine-parts';
import { SharedDocument } from '../documents/shared-document.ts';
import { type IndexDefinition, INDEXES_DOCUMENT, isDropped, type SortedDefinitions } from './definitions-document.ts';

/** Published in `docs/reference/limits.md`. With the tombstones, the document stays within one peer message. */
const MAX_INDEXES = 1024;
const MAX_NAME_BYTES = 256;
const MAX_DEFINITIONS_BYTES = 4 * 1024 * 1024;

/** After `unconfirmed`, this node has made the change, but it may be lost. */
export type QuorumFailure = 'no-majority' | 'unconfirmed';

type Edit = Omit<IndexDefinition, 'stamp'>;

/** See `SharedDocumentExchange`. */
interface Exchange {
  readMajority(): Promise<boolean>;
  writeMajority(): Promise<boolean>;
}

export class IndexCatalog {
  readonly document: SharedDocument<SortedDefinitions>;
  readonly #clock: EnginePorts['clock'];
  #exchange: Exchange | undefined;

  /** Throws a `DamageError` if the file is damaged. With `salvage`, it starts without indexes instead. */
  constructor({ clock, disk }: Pick<EnginePorts, 'clock' | 'disk'>, salvage: boolean) {
    this.#clock = clock;
    this.document = new SharedDocument(INDEXES_DOCUMENT, { disk, salvage });
  }

  enterRing(exchange: Exchange): void {
    this.#exchange = exchange;
  }

  /** The indexes of a database, sorted by name. */
  of(db: number): IndexDefinition[] {
    return this.document.value.filter((entry) => entry.db === db && !isDropped(entry));
  }

  find(db: number, name: string): IndexDefinition | undefined {
    return this.document.value.find((entry) => entry.db === db && entry.name === name && !isDropped(entry));
  }

  /** Fetches every change that has succeeded on any member. Resolves to false if too few members reply. */
  async refresh(): Promise<boolean> {
    return (await this.#exchange?.readMajority()) ?? true;
  }

  /** Rejects with a `Refusal` beyond a limit, or with a `DiskError`. */
  async create(index: Edit, mayReplace: boolean): Promise<QuorumFailure | 'exists' | undefined> {
    let exists = false;
    const failure = await this.#change(() => {
      const existing = this.find(index.db, index.name);
      exists = existing !== undefined && !mayReplace;
      if (exists) return [];
      const others = this.document.value.filter((entry) => entry !== existing && !isDropped(entry));
      requireLimits(index.name, [...others, { ...index, stamp: 0 }]);
      return [index];
    });
    return failure ?? (exists ? 'exists' : undefined);
  }

  /** Drops the indexes that are selected once a majority has been read. Rejects with a `DiskError`. */
  drop(isSelected: (index: IndexDefinition) => boolean): Promise<QuorumFailure | undefined> {
    return this.#change(() =>
      this.document.value
        .filter((entry) => !isDropped(entry) && isSelected(entry))
        .map(({ db, name }) => ({ db, name, id: 0, args: [] })),
    );
  }

  /** A majority is written even without edits, because an earlier attempt may have reached only this node. */
  async #change(plan: () => readonly Edit[]): Promise<QuorumFailure | undefined> {
    if (!(await this.refresh())) return 'no-majority';
    await this.document.commit((current) => {
      const stamp = current.reduce((least, entry) => Math.max(least, entry.stamp + 1), this.#clock.wallMs());
      const edits = plan().map((edit) => ({ ...edit, stamp: Math.floor(stamp) }));
      return INDEXES_DOCUMENT.merge(current, edits);
    });
    return (await this.#exchange?.writeMajority()) === false ? 'unconfirmed' : undefined;
  }
}

function requireLimits(newName: string, indexes: SortedDefinitions): void {
  if (newName.length > MAX_NAME_BYTES)
    throw new Refusal('bad-name', `the name of an index may have at most ${MAX_NAME_BYTES} bytes`);
  if (indexes.length > MAX_INDEXES)
    throw new Refusal('unsupported', `there may be at most ${MAX_INDEXES} indexes: drop some`);
  if (INDEXES_DOCUMENT.wire.encode(indexes).length > MAX_DEFINITIONS_BYTES)
    throw new Refusal('unsupported', `all index definitions must not exceed ${MAX_DEFINITIONS_BYTES} bytes: drop some`);
}
