/** The rights that one call of a command needs: its keys with the kind of access, and its databases. */
import type { KeyNeed, Needs } from './rights.ts';
import { lowerCase } from '@torc/server/acl/rules';
import { READ, WRITE } from './user.ts';
import { byteString, type CommandArgs } from '../args.ts';
import type { Command, KeySpec } from '../command.ts';
import { parseInt64 } from '../values/int64.ts';

const NONE: readonly never[] = [];

/** Longer than any option. */
const WORD_BYTES = 16;

/** Redis lets a user with one prefix flush, swap and watch the keys of all others. */
const EVERY_KEY: ReadonlyMap<string, number> = new Map([
  ['flushdb', WRITE],
  ['flushall', WRITE],
  ['swapdb', READ | WRITE],
  ['monitor', READ],
]);

export class CommandNeeds implements Needs {
  readonly command: string;
  readonly databases: Needs['databases'];
  readonly bytes: Uint8Array;
  readonly keys: readonly KeyNeed[];
  readonly everyKey: number;
  readonly #args: CommandArgs;

  /** `db`: the database that is selected when the command runs. */
  constructor(command: Command, args: CommandArgs, db: number) {
    this.command = command.name;
    this.databases = databasesOf(command, args, db);
    this.bytes = args.bytes;
    this.keys = keysOf(command, args);
    this.everyKey = EVERY_KEY.get(command.name) ?? 0;
    this.#args = args;
  }

  firstArgument(): string | undefined {
    return this.#args.count > 1 ? lowerCase(byteString(this.#args, 1)) : undefined;
  }
}

function keysOf({ name, keySpecs = NONE }: Command, args: CommandArgs): KeyNeed[] {
  const keys: KeyNeed[] = [];
  for (const spec of keySpecs) {
    const access = optionAccess(name, args) ?? accessOf(spec);
    const last = Math.min(spec.last < 0 ? args.count + spec.last : spec.first + spec.last, args.count - 1);
    for (let arg = spec.first; arg <= last; arg += spec.step) {
      keys.push({ start: args.starts[arg] as number, end: args.ends[arg] as number, access });
    }
  }
  return keys;
}

function accessOf({ flags }: KeySpec): number {
  let access = 0;
  for (const flag of flags) {
    if (flag === 'access') access |= READ;
    else if (flag === 'insert' || flag === 'update' || flag === 'delete') access |= WRITE;
  }
  return access;
}

/** Of the two commands whose options decide it. */
function optionAccess(name: string, args: CommandArgs): number | undefined {
  if (name === 'set') {
    for (let arg = 3; arg < args.count; arg += 1) if (wordAt(args, arg) === 'get') return READ | WRITE;
    return WRITE;
  }
  if (name !== 'bitfield') return undefined;
  for (let arg = 2; arg < args.count; ) {
    const word = wordAt(args, arg);
    const words = word === 'get' ? 3 : 2;
    if ((word !== 'get' && word !== 'overflow') || arg + words > args.count) return READ | WRITE;
    arg += words;
  }
  return READ;
}

function databasesOf({ name, keySpecs, flags }: Command, args: CommandArgs, db: number): Needs['databases'] {
  if (name === 'flushall' || name === 'monitor') return 'all';
  if (name === 'swapdb') return [...numberAt(args, 1), ...numberAt(args, 2)];
  if (name === 'select') return numberAt(args, 1);
  if (name === 'move') return [db, ...numberAt(args, 2)];
  if (name === 'copy') {
    const databases = [db];
    for (let arg = 4; arg < args.count; arg += 1) {
      if (wordAt(args, arg - 1) === 'db') databases.push(...numberAt(args, arg));
    }
    return databases;
  }
  const isAboutAllKeys = name === 'flushdb' || flags.includes('readonly') || name.endsWith('keysinslot');
  return keySpecs !== undefined || isAboutAllKeys ? [db] : NONE;
}

/** Empty for an argument that is no number: the command refuses that itself. */
function numberAt({ bytes, starts, ends }: CommandArgs, arg: number): readonly number[] {
  const value = parseInt64(bytes, starts[arg] as number, ends[arg] as number);
  return value === undefined ? NONE : [Number(value)];
}

/** Folded as `Session.isWord` folds it, so that every spelling which a command takes for an option is seen here. */
function wordAt({ bytes, starts, ends }: CommandArgs, arg: number): string {
  const start = starts[arg] as number;
  const end = Math.min(ends[arg] as number, start + WORD_BYTES);
  let word = '';
  for (let at = start; at < end; at += 1) word += String.fromCharCode((bytes[at] as number) | 0x20);
  return word;
}
