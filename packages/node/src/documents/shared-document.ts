/**
 * This node's copy of a small document that all members of a ring share: the ACL users, the function libraries, the
 * uses of databases, the eviction settings, the default levels, or the search indexes. The class loads, merges and
 * saves it, and `shared-document-exchange.ts` sends it to peers. A `DocumentDefinition` has everything in which the
 * documents differ.
 *
 * 1. The file is replaced atomically, so a crash leaves the old or the new version. It does not exist until the
 *    document has changed.
 * 2. A change by `add` takes effect at once. If it cannot be saved, it stays in effect, and the next save includes it.
 * 3. A change by `commit` takes effect only when it is durable. Other changes and saves wait for it, so that they
 *    neither overwrite it nor are overwritten.
 */
import { asciiBytes, latin1Text, sameBytes } from '@torc/base/bytes';
import { crc32c } from '@torc/base/crc32c';
import { CodecError, DamageError, UnknownFormatError } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';
import { AtomicFile } from './atomic-file.ts';
import { readSmallFile } from './small-file.ts';

/** The limits on each document keep a valid file far below this size. */
const MAX_FILE_BYTES = 32 * 1024 * 1024;
const CHECKSUM_LINE_BYTES = 'sum 00000000\n'.length;

export type SharedDocumentName = 'users' | 'functions' | 'uses' | 'eviction' | 'levels' | 'indexes';

export interface DocumentCodec<T> {
  /** Equal values have equal bytes. */
  readonly encode: (value: T) => Uint8Array;
  /** Throws a `CodecError` if the bytes are malformed. */
  readonly decode: (bytes: Uint8Array) => T;
}

export interface DocumentDefinition<T> {
  /** Names the file in the data directory, and the messages between peers. */
  readonly name: SharedDocumentName;
  readonly empty: T;
  /** The encoding between peers. */
  readonly wire: DocumentCodec<T>;
  /** The newest format version, which is in a document's first line. Default: 1. */
  readonly formatVersion?: number;
  /** The file without its final checksum line. Omitted if the file is the wire encoding, which then has that line. */
  readonly fileBody?: DocumentCodec<T>;
  /** Must be commutative, associative and idempotent in the part that `wire` encodes. */
  readonly merge: (own: T, other: T) => T;
  /** Names the settings of `own` that `older` lacks, or has in another version. Omitted if they have no names. */
  readonly changedSettings?: (own: T, older: T) => readonly string[];
  /** Drops the parts that are not an operator's settings. Omitted if there are none. */
  readonly onlySettings?: (value: T) => T;
  /**
   * The effect of a file that is damaged, or that a later release wrote.
   *
   * - `refuse`: loading fails.
   * - `refuse-unless-salvage`: loading fails, but `salvage` removes a damaged file. A later release's is never removed.
   * - `start-empty`: the document starts empty. The file stays until the next save, so a crash does not hide the loss.
   */
  readonly onDamage: 'refuse' | 'refuse-unless-salvage' | 'start-empty';
  /** The reason in the `DamageError` for a damaged file. */
  readonly damageDetail: string;
  /** When a peer's change takes effect. */
  readonly peerChanges: 'at-once' | 'when-durable';
  /** If true, a node whose document is empty starts no exchange. A peer that has more will start one. */
  readonly isSilentWhileEmpty?: boolean;
}

export interface DocumentStorage<T> {
  /** If omitted, the document is kept only in memory. */
  readonly disk?: Disk | undefined;
  /** The initial value of a document without a disk. */
  readonly stored?: T | undefined;
  readonly salvage?: boolean;
}

export type ChangeSource = 'here' | 'peer';

/** The part of a document that the exchange with peers needs. */
export type SharedDocumentReplica = Pick<
  SharedDocument<unknown>,
  'name' | 'bytes' | 'isSilent' | 'merge' | 'hasChangedSince' | 'settingsDigest'
>;

interface Version<T> {
  readonly value: T;
  readonly bytes: Uint8Array;
}

export class SharedDocument<T> {
  /** Called when a change has taken effect. */
  onChange: (previous: T, source: ChangeSource) => void = () => {};
  /** Whether the file could not be read, so that its content is lost. */
  readonly wasDamaged: boolean = false;
  readonly #definition: DocumentDefinition<T>;
  readonly #file: AtomicFile | undefined;
  readonly #emptyBytes: Uint8Array;
  #current: Version<T>;
  /** Undefined from the loss of the file until the next save. */
  #durable: Version<T> | undefined;
  /** The latest save, unless it has failed. */
  #saving: { readonly version: Version<T>; readonly done: Promise<void> } | undefined;
  /** Settles after the pending commits, and the operations that wait for them. Undefined if there are none. */
  #queue: Promise<unknown> | undefined;

  /** Loads the document. Throws a `DiskError`, or a `DamageError` as `definition.onDamage` says. */
  constructor(definition: DocumentDefinition<T>, { disk, stored, salvage = false }: DocumentStorage<T>) {
    const { name, empty, wire } = definition;
    this.#definition = definition;
    this.#file = disk && new AtomicFile(disk, name);
    let value = empty;
    try {
      value = (disk === undefined ? stored : readDocumentFile(definition, disk)) ?? empty;
    } catch (error) {
      if (!(error instanceof DamageError) || damagePreventsLoad(definition, error, salvage)) throw error;
      if (definition.onDamage === 'refuse-unless-salvage') this.#file?.remove();
      this.wasDamaged = true;
    }
    this.#emptyBytes = wire.encode(empty);
    this.#current = { value, bytes: wire.encode(value) };
    this.#durable = this.wasDamaged ? undefined : this.#current;
  }

  get name(): SharedDocumentName {
    return this.#definition.name;
  }

  get value(): T {
    return this.#current.value;
  }

  /** The value that survives a crash. */
  get durableValue(): T {
    return this.#durable?.value ?? this.#definition.empty;
  }

  /** The wire encoding. The same array is returned until the encoding changes. */
  get bytes(): Uint8Array {
    return this.#current.bytes;
  }

  /** Whether this node should start no exchange, unless a caller asks for a majority. */
  get isSilent(): boolean {
    return this.#definition.isSilentWhileEmpty === true && sameBytes(this.bytes, this.#emptyBytes);
  }

  /**
   * Whether a setting differs from the wire encoding `older`, or from the empty document if that is `undefined`.
   * `names` selects settings, if they have names.
   */
  hasChangedSince(older: Uint8Array | undefined, names?: readonly string[]): boolean {
    const { changedSettings, empty, wire } = this.#definition;
    if (older === this.bytes || sameBytes(this.bytes, older ?? this.#emptyBytes)) return false;
    const changed = changedSettings?.(this.value, older === undefined ? empty : wire.decode(older));
    return changed?.some((name) => names?.includes(name) ?? true) ?? true;
  }

  /** A checksum of the settings that `hasChangedSince` compares. */
  settingsDigest(): number {
    const { onlySettings, wire } = this.#definition;
    const bytes = onlySettings === undefined ? this.bytes : wire.encode(onlySettings(this.value));
    return crc32c(bytes, 0, bytes.length);
  }

  /** Merges `other` into the document. Resolves when the result is durable, or rejects with a `DiskError`. */
  add(other: T, source: ChangeSource = 'here'): Promise<void> {
    return this.#afterCommits(() => {
      this.#adopt(this.#mergedWith(other), source);
      return this.#store(this.#current);
    });
  }

  /**
   * Replaces the document with the result of `plan`, unless that is `undefined`. If the promise rejects, with an error
   * of `plan` or with a `DiskError`, the result has not taken effect.
   */
  commit(plan: (value: T) => T | undefined | Promise<T>): Promise<void> {
    return this.#enqueue(async () => {
      const value = await plan(this.value);
      if (value !== undefined) await this.#storeAndAdopt(this.#versionOf(value), 'here');
    });
  }

  /** Replaces the document in memory only. Allowed before any other change, and inside the plan of a commit. */
  replace(value: T): void {
    this.#adopt(this.#versionOf(value), 'here');
  }

  /** Merges a peer's document. Resolves when the result is durable. Rejects with a `CodecError` or a `DiskError`. */
  async merge(bytes: Uint8Array): Promise<void> {
    const other = this.#definition.wire.decode(bytes);
    if (this.#definition.peerChanges === 'at-once') await this.add(other, 'peer');
    else await this.#enqueue(() => this.#storeAndAdopt(this.#mergedWith(other), 'peer'));
  }

  /** Resolves when the current document is durable. After a `DiskError`, the next call tries again. */
  save(): Promise<void> {
    return this.#afterCommits(() => this.#store(this.#current));
  }

  /** Resolves when the writes that have been requested so far have ended. */
  async idle(): Promise<void> {
    await Promise.allSettled([this.#queue, this.#saving?.done]);
  }

  #afterCommits(work: () => Promise<void>): Promise<void> {
    return this.#queue === undefined ? work() : this.#enqueue(work);
  }

  #enqueue(work: () => Promise<void>): Promise<void> {
    const done = (this.#queue ?? Promise.resolve()).then(work).finally(() => {
      if (this.#queue === queue) this.#queue = undefined;
    });
    const queue: Promise<unknown> = Promise.allSettled([done]);
    this.#queue = queue;
    return done;
  }

  #mergedWith(other: T): Version<T> {
    const merged = this.#versionOf(this.#definition.merge(this.value, other));
    return merged.bytes === this.bytes ? this.#current : merged;
  }

  #versionOf(value: T): Version<T> {
    if (value === this.value) return this.#current;
    const bytes = this.#definition.wire.encode(value);
    return { value, bytes: sameBytes(bytes, this.bytes) ? this.bytes : bytes };
  }

  #adopt(version: Version<T>, source: ChangeSource): void {
    const previous = this.#current;
    this.#current = version;
    if (version !== previous) this.onChange(previous.value, source);
  }

  async #storeAndAdopt(version: Version<T>, source: ChangeSource): Promise<void> {
    await this.#store(version);
    this.#adopt(version, source);
  }

  #store(version: Version<T>): Promise<void> {
    if (this.#file === undefined || version === this.#durable) return Promise.resolve();
    if (version === this.#saving?.version) return this.#saving.done;
    const { fileBody } = this.#definition;
    const bytes = fileBody === undefined ? version.bytes : withChecksumLine(fileBody.encode(version.value));
    const done: Promise<void> = this.#file.save(bytes).then(
      () => void (this.#durable = version),
      (error: unknown) => {
        if (this.#saving?.done === done) this.#saving = undefined;
        throw error;
      },
    );
    this.#saving = { version, done };
    return done;
  }
}

/** Returns `undefined` if the file does not exist. Throws like `decodeDocumentFile`, whatever `onDamage` says. */
export function readDocumentFile<T>(definition: DocumentDefinition<T>, disk: Disk): T | undefined {
  const file = readSmallFile(disk, definition.name, MAX_FILE_BYTES);
  return file && decodeDocumentFile(definition, file);
}

/** Throws a `DamageError`, which is an `UnknownFormatError` if a later release wrote the file. */
export function decodeDocumentFile<T>(definition: DocumentDefinition<T>, file: Uint8Array): T {
  const { name, wire, fileBody, damageDetail, formatVersion = 1 } = definition;
  const body = file.subarray(0, -CHECKSUM_LINE_BYTES);
  if (!sameBytes(file, withChecksumLine(body))) throw new DamageError(name, 0, damageDetail);
  const version = Number(/^torc \w+ (\d{1,9})\n/.exec(latin1Text(body, 0, 64))?.[1] ?? 1);
  if (version < 1 || version > formatVersion) throw new UnknownFormatError(name, version);
  try {
    return fileBody === undefined ? wire.decode(file) : fileBody.decode(body);
  } catch (error) {
    throw error instanceof CodecError ? new DamageError(name, 0, damageDetail) : error;
  }
}

export function damagePreventsLoad<T>(
  { onDamage }: DocumentDefinition<T>,
  damage: DamageError,
  salvage: boolean,
): boolean {
  if (onDamage === 'refuse-unless-salvage') return !salvage || damage instanceof UnknownFormatError;
  return onDamage === 'refuse';
}

function withChecksumLine(body: Uint8Array): Uint8Array {
  const file = new Uint8Array(body.length + CHECKSUM_LINE_BYTES);
  file.set(body);
  file.set(asciiBytes(`sum ${crc32c(body, 0, body.length).toString(16).padStart(8, '0')}\n`), body.length);
  return file;
}
