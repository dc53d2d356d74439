/**
 * This node's function libraries: held in memory, stored in the data directory, and merged with those of its peers.
 *
 * 1. Changes run one at a time. A change is durable before it takes effect, and before it is sent to peers.
 * 2. A change succeeds only if a majority of the ring has stored it.
 * 3. A change begins by reading a majority. It is therefore checked against every change that has succeeded before, and
 *    gets a higher timestamp, whatever the clocks say.
 */
import { sha1Hex } from '@torc/base/sha1';
import { type DocumentStorage, SharedDocument } from '@torc/node/documents/shared-document';
import { CommandAborted } from '../errors.ts';
import {
  encodeLibraries,
  FUNCTIONS_DOCUMENT,
  type SortedFunctionLibraries,
  type LibraryEntry,
  mergeLibraries,
} from './libraries-document.ts';
import type { LuaProgramSource } from './lua/bridge.ts';

/** The maximum size of all libraries, with tombstones. Published in `docs/reference/limits.md`. */
export const MAX_LIBRARIES_BYTES: number = 4 * 1024 * 1024;

export const LIBRARIES_TOO_LARGE: string = `ERR all libraries together must not exceed ${MAX_LIBRARIES_BYTES} bytes: delete some`;
const NO_MAJORITY = 'UNAVAILABLE a majority of the nodes cannot be reached: the libraries were not changed';
const NOT_CONFIRMED =
  'UNKNOWN this node has changed its libraries, but a majority of the nodes has not confirmed the change: it may be lost';

export interface LibrariesOptions extends Pick<DocumentStorage<SortedFunctionLibraries>, 'disk'> {
  readonly wallMs: () => number;
}

export type Library = Omit<LibraryEntry, 'stamp'>;

/** What FUNCTION RESTORE does with existing libraries: keep all, replace those of the same name, or delete all. */
export type RestorePolicy = 'append' | 'replace' | 'flush';

/** See `SharedDocumentExchange`. */
interface Exchange {
  caughtUp(): Promise<void>;
  readMajority(): Promise<boolean>;
  writeMajority(): Promise<boolean>;
}

export class Libraries {
  readonly document: SharedDocument<SortedFunctionLibraries>;
  readonly #wallMs: () => number;
  /** Maps the name of each function, in lower case, to its library. */
  #owners = new Map<string, LibraryEntry>();
  readonly #programs = new WeakMap<LibraryEntry, LuaProgramSource>();
  #exchange: Exchange | undefined;

  /** Loads the libraries. Throws a `DamageError` or a `DiskError`. */
  constructor({ wallMs, disk }: LibrariesOptions) {
    this.#wallMs = wallMs;
    this.document = new SharedDocument(FUNCTIONS_DOCUMENT, { disk });
    this.document.onChange = () => this.#index();
    this.#index();
  }

  /** The libraries that exist, sorted by name. */
  get all(): SortedFunctionLibraries {
    return this.document.value.filter(({ source }) => source !== '');
  }

  /** Starts exchanging libraries with the other members. Resolves once theirs have been merged into this node's. */
  async join(exchange: Exchange | undefined): Promise<void> {
    this.#exchange = exchange;
    await exchange?.caughtUp();
  }

  /** Returns the library that has this function. */
  find(functionName: string): LuaProgramSource | undefined {
    const entry = this.#owners.get(functionName.toLowerCase());
    if (entry === undefined) return undefined;
    if (!this.#programs.has(entry)) this.#programs.set(entry, { sha: sha1Hex(entry.source), source: entry.source });
    return this.#programs.get(entry);
  }

  /**
   * Like the other changes, it rejects with a `CommandAborted` or a `DiskError`. Nothing has changed then, unless the
   * message starts with `UNKNOWN`.
   */
  load(library: Library, mayReplace: boolean): Promise<void> {
    return this.#change(() => {
      const { name } = library;
      if (!mayReplace && this.#has(name)) throw new CommandAborted(`ERR Library '${name}' already exists`);
      const others = this.all.filter((entry) => entry.name !== name);
      requireUniqueFunctions(others, [library]);
      return [library];
    });
  }

  /** Adds all of the libraries, or none. Their names must differ. */
  restore(libraries: readonly Library[], policy: RestorePolicy): Promise<void> {
    const names = new Set(libraries.map(({ name }) => name));
    return this.#change(() => {
      const existing = policy === 'append' ? this.all.find(({ name }) => names.has(name)) : undefined;
      if (existing !== undefined) throw new CommandAborted(`ERR Library ${existing.name} already exists`);
      const others = this.all.filter(({ name }) => !names.has(name));
      requireUniqueFunctions(policy === 'flush' ? [] : others, libraries);
      return policy === 'flush' ? [...libraries, ...others.map(({ name }) => tombstone(name))] : libraries;
    });
  }

  delete(name: string): Promise<void> {
    return this.#change(() => {
      if (!this.#has(name)) throw new CommandAborted('ERR Library not found');
      return [tombstone(name)];
    });
  }

  flush(): Promise<void> {
    return this.#change(() => this.all.map(({ name }) => tombstone(name)));
  }

  #has(name: string): boolean {
    return this.all.some((entry) => entry.name === name);
  }

  async #change(plan: () => readonly Library[]): Promise<void> {
    if ((await this.#exchange?.readMajority()) === false) throw new CommandAborted(NO_MAJORITY);
    await this.document.commit((current) => {
      const stamp = current.reduce((least, entry) => Math.max(least, entry.stamp + 1), this.#wallMs());
      const edits = plan().map((edit) => ({ ...edit, stamp: Math.floor(stamp) }));
      const document = mergeLibraries(current, edits);
      if (edits.some(({ source }) => source !== '') && encodeLibraries(document).length > MAX_LIBRARIES_BYTES) {
        throw new CommandAborted(LIBRARIES_TOO_LARGE);
      }
      return document;
    });
    if ((await this.#exchange?.writeMajority()) === false) throw new CommandAborted(NOT_CONFIRMED);
  }

  /** If libraries that were loaded concurrently on different nodes share a function, the last one by name has it. */
  #index(): void {
    const owned = this.document.value.flatMap((entry) =>
      entry.functions.map(({ name }) => [name.toLowerCase(), entry] as const),
    );
    this.#owners = new Map(owned);
  }
}

/** Throws a `CommandAborted` if one of the `added` libraries has a function whose name is taken. */
function requireUniqueFunctions(kept: readonly Library[], added: readonly Library[]): void {
  const taken = new Set(kept.flatMap(({ functions }) => functions.map(({ name }) => name.toLowerCase())));
  for (const { name } of added.flatMap(({ functions }) => functions)) {
    if (taken.has(name.toLowerCase())) throw new CommandAborted(`ERR Function ${name} already exists`);
    taken.add(name.toLowerCase());
  }
}

function tombstone(name: string): Library {
  return { name, source: '', functions: [] };
}
