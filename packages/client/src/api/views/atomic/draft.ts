/**
 * The reads and the deferred writes of one attempt at a transaction.
 *
 * 1. A read goes to the store once, and is recorded for the commit to validate.
 * 2. A read sees the earlier writes: the value of a string, or a single field or member of a collection. Any other read
 *    of a changed collection is refused, because its result would be wrong.
 * 3. A write whose result depends on the key first reads it. The deferred command is then unconditional, and cannot
 *    fail if that read is still valid.
 */
import { asciiBytes, latin1Text } from '@torc/base/bytes';
import { bufferOf, bytesToMapKey } from '../../bytes.ts';
import { TorcError } from '../../errors.ts';
import type { ScriptValue } from '../../script-value.ts';
import type { KeyCommand, Word } from '../backend.ts';
import { scoreWord } from '../command-words.ts';
import { bytesIn, scoreIn, textIn } from '../replies.ts';
import type { DeferredWrite, KeyType, RecordedRead } from './scripts.ts';

/** Limit on the reads and writes of one transaction. Published in `docs/reference/limits.md`. */
const MAX_COMMANDS = 16_384;

/** The reads of a single field or member, with the type that they need, and whether they return only 0 or 1. */
const MEMBER_READS: Readonly<Record<string, { readonly type: KeyType; readonly isTest: boolean }>> = {
  HGET: { type: 'hash', isTest: false },
  HEXISTS: { type: 'hash', isTest: true },
  SISMEMBER: { type: 'set', isTest: true },
  ZSCORE: { type: 'zset', isTest: false },
};

const PRESENT = new Uint8Array(0);

/** A key that the transaction has written. */
export interface ChangedKey {
  readonly type: KeyType;
  /** Whether the key was deleted or overwritten, so that its stored members no longer count. */
  readonly isReplaced: boolean;
  /** The value of a string. */
  readonly value?: Uint8Array;
  /** The changed fields or members, with their values or scores. `null` marks a removal. */
  readonly members: Map<string, Uint8Array | null>;
}

export class Draft {
  readonly reads: RecordedRead[] = [];
  readonly writes: DeferredWrite[] = [];
  readonly #fetch: (command: KeyCommand) => Promise<ScriptValue>;
  readonly #replies = new Map<string, Promise<ScriptValue>>();
  readonly #changed = new Map<string, ChangedKey>();

  constructor(fetch: (command: KeyCommand) => Promise<ScriptValue>) {
    this.#fetch = fetch;
  }

  /** Returns the reply that the command would get after the writes so far. */
  async read(command: KeyCommand): Promise<ScriptValue> {
    const reply = replyAfter(this.#changed, command);
    return reply === undefined ? this.readStored(command) : reply;
  }

  /** Returns the reply without the writes so far. */
  readStored(command: KeyCommand): Promise<ScriptValue> {
    const id = idOf(command);
    const known = this.#replies.get(id);
    if (known !== undefined) return known;
    this.#requireRoom();
    const fetched = this.#fetch(command).then((reply) => {
      this.reads.push({ command, reply });
      return reply;
    });
    this.#replies.set(id, fetched);
    return fetched;
  }

  /** Defers a write, and returns the part of its reply that the views use. Writes must not overlap. */
  async write(command: KeyCommand): Promise<ScriptValue> {
    const [name, key] = command;
    const [first, second] = command.slice(2) as [Uint8Array, Uint8Array];
    switch (name) {
      case 'SET':
        return this.#set(command);
      case 'INCRBY':
        return this.#increment(key, command[2] as string);
      case 'DEL':
      case 'PEXPIRE':
        return this.#changeWholeKey(command);
      case 'HSET':
        return this.#changeCollection(command, 'hash', [first, second]);
      case 'HINCRBY': {
        const sum = sumOf(key, await this.read(['HGET', key, first]), command[3] as string);
        await this.write(['HSET', key, first, asciiBytes(String(sum))]);
        return sum;
      }
      case 'ZADD':
        return this.#changeCollection(command, 'zset', [second, asciiBytes(command[2] as string)]);
      case 'ZINCRBY': {
        const old = await this.read(['ZSCORE', key, second]);
        const sum = scoreWord('the sum of the scores', scoreIn(old ?? '0') + scoreIn(command[2] as string));
        await this.write(['ZADD', key, sum, second]);
        return sum;
      }
      case 'HDEL':
        return this.#changeMembership(command, 'HEXISTS', null);
      case 'SADD':
        return this.#changeMembership(command, 'SISMEMBER', PRESENT);
      case 'SREM':
        return this.#changeMembership(command, 'SISMEMBER', null);
      case 'ZREM':
        return this.#changeMembership(command, 'ZSCORE', null);
      case 'LPOP':
      case 'RPOP': {
        const element = await this.read(['LINDEX', key, name === 'LPOP' ? '0' : '-1']);
        if (element !== null) this.#changeCollection(command, 'list');
        return element;
      }
      case 'XADD':
      case 'XTRIM':
        return this.#changeCollection(command, 'stream');
      case 'PUBLISH':
        this.#defer(command, undefined);
        return null;
      default:
        // LPUSH, RPUSH and LTRIM.
        return this.#changeCollection(command, 'list');
    }
  }

  /** The names of the keys that were read from the store, and those of them that were also written. */
  keyNames(): { readonly read: readonly string[]; readonly rewritten: readonly string[] } {
    const read = [...new Set(this.reads.map(({ command }) => bytesToMapKey(command[1])))];
    return { read, rewritten: read.filter((name) => this.#changed.has(name)) };
  }

  /** Adds this draft's changes to those of earlier transactions. */
  addChangesTo(earlier: Map<string, ChangedKey>): void {
    for (const [name, changed] of this.#changed) {
      const before = changed.isReplaced ? undefined : earlier.get(name);
      const members = before?.members ?? new Map<string, Uint8Array | null>();
      for (const [member, value] of changed.members) members.set(member, value);
      earlier.set(name, { ...changed, isReplaced: (before ?? changed).isReplaced, members });
    }
  }

  async #set([, key, value, ...options]: KeyCommand): Promise<ScriptValue> {
    if (options[0] === 'NX') {
      options.shift();
      if (await this.#exists(key)) return null;
    } else if (options[0] === 'IFEQ') {
      const [, expected] = options.splice(0, 2);
      const current = bytesIn(await this.read(['GET', key]));
      if (current === undefined || Buffer.compare(current, expected as Uint8Array) !== 0) return null;
    }
    this.#defer(['SET', key, value as Word, ...options], 'string');
    const changed = { type: 'string', isReplaced: true, value: value as Uint8Array, members: new Map() } as const;
    this.#changed.set(bytesToMapKey(key), changed);
    return 'OK';
  }

  async #increment(key: Uint8Array, by: string): Promise<bigint> {
    const sum = sumOf(key, await this.read(['GET', key]), by);
    await this.#set(['SET', key, asciiBytes(String(sum)), 'KEEPTTL']);
    return sum;
  }

  async #changeWholeKey(command: KeyCommand): Promise<number> {
    const [name, key] = command;
    // The views of collections ignore the reply.
    const isChangedCollection = isCollection(this.#changed.get(bytesToMapKey(key))?.type ?? 'none');
    const exists = isChangedCollection || (await this.#exists(key));
    this.#defer(command, name === 'DEL' ? 'none' : undefined);
    if (name === 'DEL') this.#changed.set(bytesToMapKey(key), { type: 'none', isReplaced: true, members: new Map() });
    return exists ? 1 : 0;
  }

  /** Adds or removes a member, and returns 1 if that changes the collection. */
  async #changeMembership(command: KeyCommand, test: string, value: Uint8Array | null): Promise<number> {
    const [, key, member] = command as readonly [string, Uint8Array, Uint8Array];
    const reply = await this.read([test, key, member]);
    if ((reply !== null && reply !== 0) === (value !== null)) return 0;
    this.#changeCollection(command, MEMBER_READS[test]?.type as KeyType, [member, value]);
    return 1;
  }

  #changeCollection(command: KeyCommand, type: KeyType, member?: readonly [Uint8Array, Uint8Array | null]): null {
    const name = bytesToMapKey(command[1]);
    const before = this.#changed.get(name) ?? { type, isReplaced: false, members: new Map() };
    requireType(command[1], before, type);
    this.#defer(command, type);
    if (member !== undefined) before.members.set(bytesToMapKey(member[0]), member[1]);
    this.#changed.set(name, { ...before, type });
    return null;
  }

  /** A value that was already read saves a round trip. */
  async #exists(key: Uint8Array): Promise<boolean> {
    const isRead = !this.#changed.has(bytesToMapKey(key)) && this.#replies.has(idOf(['GET', key]));
    return isRead ? (await this.read(['GET', key])) !== null : (await this.read(['EXISTS', key])) === 1;
  }

  #defer(command: KeyCommand, type: KeyType | undefined): void {
    this.#requireRoom();
    this.writes.push({ command, type });
  }

  #requireRoom(): void {
    if (this.#replies.size + this.writes.length < MAX_COMMANDS) return;
    throw new TorcError('invalid', `the transaction exceeds the limit of ${MAX_COMMANDS} reads and writes`);
  }
}

/**
 * Returns the reply to a read after `changes`, or `undefined` if they do not affect it. Throws `invalid` if it cannot
 * be derived from them.
 */
export function replyAfter(changes: ReadonlyMap<string, ChangedKey>, command: KeyCommand): ScriptValue | undefined {
  const [name, key, member] = command;
  const changed = changes.get(bytesToMapKey(key));
  if (changed === undefined || name === 'TORC.EVICTABLE') return undefined;
  if (name === 'GET') {
    requireType(key, changed, 'string');
    return changed.value === undefined ? null : bufferOf(changed.value);
  }
  // A transaction's MGET has one key, which may hold any type.
  if (name === 'MGET') return [changed.value === undefined ? null : bufferOf(changed.value)];
  if (name === 'EXISTS' && !isCollection(changed.type)) return changed.type === 'none' ? 0 : 1;
  const memberRead = MEMBER_READS[name];
  if (memberRead === undefined) {
    const advice = 'after that, it can read only single fields and members, so read the collection first';
    throw new TorcError('invalid', `the transaction has already changed the key ${quoted(key)}: ${advice}`);
  }
  requireType(key, changed, memberRead.type);
  const value = changed.members.get(bytesToMapKey(member as Uint8Array));
  if (value === undefined && !changed.isReplaced) return undefined;
  if (memberRead.isTest) return value ? 1 : 0;
  return value ? bufferOf(value) : null;
}

function isCollection(type: KeyType): boolean {
  return type !== 'none' && type !== 'string';
}

function requireType(key: Uint8Array, { type }: ChangedKey, wanted: KeyType): void {
  if (type === 'none' || type === wanted) return;
  throw new TorcError('invalid', `the key ${quoted(key)} holds a ${type}, not a ${wanted}`);
}

/** Adds to a stored integer by the rules of `INCRBY`. */
function sumOf(key: Uint8Array, stored: ScriptValue, by: string): bigint {
  const text = textIn(stored ?? '0');
  const sum = /^(0|-?[1-9]\d{0,18})$/.test(text) ? BigInt(text) + BigInt(by) : undefined;
  if (sum !== undefined && BigInt.asIntN(64, sum) === sum) return sum;
  throw new TorcError('invalid', `the value in the key ${quoted(key)} is not an integer, or would overflow`);
}

/** Returns a string that is equal for equal commands. */
export function idOf(command: KeyCommand): string {
  return command.map((word) => `${word.length} ${typeof word === 'string' ? word : latin1Text(word)}`).join('');
}

function quoted(key: Uint8Array): string {
  return JSON.stringify(bufferOf(key).toString());
}
