/**
 * A streaming reader for the RDB files of Redis, Valkey, Redis Enterprise, KeyDB and Dragonfly. It accepts unknown
 * versions, but fails at the first unknown type or opcode, which it cannot skip without knowing its length.
 *
 *     for await (const chunk of file) {
 *       reader.push(chunk);
 *       for (let event = reader.next(); event !== undefined; event = reader.next()) await apply(event);
 *     }
 *     reader.finish();
 *
 * Its memory is bounded by a chunk, a batch, a few times `maxStringBytes`, 32 MiB for a group's pending entries, and
 * 128 MiB for hash templates. The checksum is at the end of the file, so events may precede the error that reports them
 * as damaged.
 */
import { latin1Text, printableText, readU32 } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import type { RdbEvent, RdbKey } from '../events.ts';
import {
  FIRST_OPCODE,
  LAST_SHARED_RDB_VERSION,
  OPCODE,
  RDB_VALUE_TYPE,
  type RdbFormat,
  REDIS_8_10_RDB_VERSION,
} from '../format.ts';
import { HashTemplates } from './hash-templates.ts';
import { skipKeyMetadata, skipLengths, skipModuleValue } from './unsupported-values.ts';
import { DEFAULT_MAX_STRING_BYTES, RdbInput, OVERSIZED_STRING_SENTINEL, type ResumableParser } from './input.ts';
import { parseEventForStringValue, readValueAsEvents } from './value.ts';

export interface RdbReaderOptions {
  /** A key is skipped if it has a longer string, or a longer block of packed elements. Default: 32 MiB. */
  readonly maxStringBytes?: number;
}

type Events = Generator<RdbEvent | undefined, void, void>;

const HEADER_BYTES = 9;
const FIRST_VERSION_WITH_CHECKSUM = 5;
const MAX_SHOWN_KEY_BYTES = 100;
/** Versions from here on are private formats of Redis Enterprise, whose opcodes have different meanings. */
const FIRST_PRIVATE_VERSION = 1000;
const DRAGONFLY_HAS_MEMCACHED_FLAGS = 2;

export class RdbReader {
  readonly #input: RdbInput;
  readonly #events: Events;
  readonly #templates = new HashTemplates();
  /** Its version is 0 until the header has been read. */
  #format: RdbFormat = { dialect: 'redis', version: 0 };
  #db = 0;
  /** The next key's expiry, and a description of its unsupported metadata. Both precede the key in the file. */
  #expiresAtMs: number | undefined;
  #omission: string | undefined;
  /** The key that was read last. KeyDB writes member expiries after their key, and they are reported once for it. */
  #previousKey: RdbKey | undefined;
  /** The key whose value is being read. */
  #key: RdbKey | undefined;
  #isDone = false;
  #failure: CodecError | undefined;

  constructor({ maxStringBytes = DEFAULT_MAX_STRING_BYTES }: RdbReaderOptions = {}) {
    this.#input = new RdbInput(maxStringBytes);
    this.#events = this.#file();
  }

  /** Whether the end of the file has been read, and its checksum verified. */
  get isDone(): boolean {
    return this.#isDone;
  }

  /** The number of bytes consumed. Once the reader is done, it is the size of the file; later bytes are ignored. */
  get offset(): number {
    return this.#input.offset;
  }

  /** The caller must not change the chunk afterwards, because events refer to its bytes. */
  push(chunk: Uint8Array): void {
    if (!this.#isDone) this.#input.push(chunk);
  }

  /** Returns `undefined` if the reader needs more input, or is done. Throws a `CodecError` for an invalid file. */
  next(): RdbEvent | undefined {
    if (this.#failure !== undefined) throw this.#failure;
    try {
      return this.#events.next().value ?? undefined;
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
      this.#failure = this.#format.version === 0 ? error : new CodecError(`${error.message} (${this.#position()})`);
      throw this.#failure;
    }
  }

  /** Call it at the end of the input, after `next` has returned `undefined`. Throws if the file is incomplete. */
  finish(): void {
    if (this.#isDone) return;
    throw this.#failure ?? new CodecError(`the RDB file is truncated (${this.#position()})`);
  }

  *#file(): Events {
    const input = this.#input;
    this.#format = formatOf(latin1Text(yield* input.raw(HEADER_BYTES)));
    yield { kind: 'header', ...this.#format };
    for (;;) {
      const code = input.tryByte() ?? (yield* input.byte());
      if (code === OPCODE.end) break;
      if (code >= FIRST_OPCODE) {
        yield* this.#record(code);
        continue;
      }
      input.excess = undefined;
      const name = input.tryString() ?? (yield* input.string());
      const key = { db: this.#db, name, expiresAtMs: this.#expiresAtMs };
      this.#key = key;
      if (this.#omission !== undefined) yield { kind: 'omitted', key, detail: this.#omission };
      // Most keys are strings, which are read without a further generator.
      const value = code === RDB_VALUE_TYPE.string ? input.tryString() : undefined;
      if (value !== undefined) yield parseEventForStringValue(input, key, value);
      else yield* readValueAsEvents(input, this.#format, code, key, this.#templates);
      this.#previousKey = key;
      this.#key = undefined;
      this.#expiresAtMs = undefined;
      this.#omission = undefined;
    }
    if (this.#format.version >= FIRST_VERSION_WITH_CHECKSUM) yield* this.#verifyChecksum();
    this.#isDone = true;
  }

  /** Reads anything other than a key. */
  *#record(opcode: number): Events {
    const input = this.#input;
    switch (opcode) {
      case OPCODE.expiryMs:
        this.#expiresAtMs = yield* input.timeMs();
        return;
      case OPCODE.expirySeconds:
        this.#expiresAtMs = (readU32(yield* input.raw(4), 0) | 0) * 1000;
        return;
      case OPCODE.database:
        this.#db = yield* input.length();
        return;
      case OPCODE.aux:
        return yield* this.#aux();
      case OPCODE.library: {
        const code = yield* input.string();
        return yield code === OVERSIZED_STRING_SENTINEL
          ? omitted('an oversized function library')
          : { kind: 'library', code };
      }
      case OPCODE.moduleData:
        return yield omitted(`global data of the module type ${yield* skipModuleValue(input, yield* input.u64())}`);
      case OPCODE.frequency:
        yield* input.byte();
        return;
      case OPCODE.idleTime:
      case OPCODE.ramIdleTime:
      case OPCODE.slotNumber:
        return yield* skipLengths(input, 1);
      case OPCODE.databaseSizes:
        return yield* skipLengths(input, 2);
      case OPCODE.slotSizes:
        return yield* skipLengths(input, 3);
      default:
        return yield* this.#dialectRecord(opcode);
    }
  }

  *#aux(): Events {
    const name = latin1Text(yield* this.#input.string());
    const value = latin1Text(yield* this.#input.string());
    if (name !== 'keydb-subexpire-when') return yield { kind: 'aux', name, value };
    const key = this.#previousKey;
    this.#previousKey = undefined;
    if (key !== undefined) yield { kind: 'omitted', key, detail: 'the expiries of its members' };
  }

  /** Reads a record whose meaning depends on the server that wrote it. */
  *#dialectRecord(opcode: number): Events {
    const input = this.#input;
    const { dialect, version } = this.#format;
    const isOfDragonfly =
      version <= LAST_SHARED_RDB_VERSION && opcode >= OPCODE.firstOfDragonfly && opcode <= OPCODE.lastOfDragonfly;
    if (opcode === OPCODE.keyMetadata) {
      if (dialect === 'valkey') throw new CodecError(SLOT_IMPORT);
      this.#omission = 'metadata of a module';
      yield* skipKeyMetadata(input);
    } else if (opcode === OPCODE.hashTemplate && dialect === 'redis' && version >= REDIS_8_10_RDB_VERSION) {
      yield* this.#templates.read(input);
    } else if (opcode === OPCODE.dragonflyKeyFlags && isOfDragonfly) {
      const hasMemcachedFlags = (readU32(yield* input.raw(4), 0) & DRAGONFLY_HAS_MEMCACHED_FLAGS) !== 0;
      if (hasMemcachedFlags && readU32(yield* input.raw(4), 0) !== 0) this.#omission = 'its memcached flags';
    } else if (opcode === OPCODE.earlyLibrary) throw new CodecError(EARLY_LIBRARY);
    else {
      const cause = isOfDragonfly
        ? DRAGONFLY_SNAPSHOT
        : 'the file is damaged, or has data that this release cannot read';
      throw new CodecError(`the opcode ${opcode} is unknown in RDB version ${version}: ${cause}`);
    }
  }

  *#verifyChecksum(): ResumableParser<void> {
    const computed = this.#input.checksum();
    const stored = yield* this.#input.raw(computed.length);
    // A server with `rdbchecksum no` writes zeros.
    if (stored.every((byte) => byte === 0) || stored.every((byte, at) => byte === computed[at])) return;
    throw new CodecError('the RDB file is damaged: its checksum is wrong, so any of its keys may be wrong');
  }

  #position(): string {
    const name = this.#key?.name.subarray(0, MAX_SHOWN_KEY_BYTES);
    return `at byte ${this.offset}${name === undefined ? '' : `, in the key "${printableText(name)}"`}`;
  }
}

const SLOT_IMPORT =
  'Valkey saved this file while it was importing slots, so it has only some of their keys: ' +
  'finish or cancel the migration, and save again';

const EARLY_LIBRARY =
  'a function library has the format of a release candidate of Redis 7.0: run FUNCTION FLUSH there, and save again';
const DRAGONFLY_SNAPSHOT = "if this is a snapshot in Dragonfly's own format, run SAVE RDB there, and import that file";

/** Whether these bytes, at least six, are the start of an RDB file. */
export function hasRdbMagic(bytes: Uint8Array): boolean {
  return /^(?:REDIS\d|VALKEY)/.test(latin1Text(bytes, 0, 6));
}

function formatOf(header: string): RdbFormat {
  const [, redis, valkey] = /^(?:REDIS(\d{4})|VALKEY(\d{3}))$/.exec(header) ?? [];
  const version = Number(redis ?? valkey ?? 0);
  if (version === 0) throw new CodecError('not an RDB file: it does not start with REDIS or VALKEY and a version');
  if (version >= FIRST_PRIVATE_VERSION) {
    throw new CodecError(`the RDB version ${version} is internal to Redis Enterprise: export the database instead`);
  }
  return { dialect: redis === undefined ? 'valkey' : 'redis', version };
}

function omitted(detail: string): RdbEvent {
  return { kind: 'omitted', key: undefined, detail };
}
