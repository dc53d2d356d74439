/** A user's ACL rules, compiled for fast checks of a command, its keys, its channels and its database. */
import { latin1Bytes } from '@torc/base/bytes';
import { Glob } from '@torc/base/glob';
import { type CommandCatalog, type CommandCatalogEntry, parentCommandOf } from './command-catalog.ts';
import { ALL_KEYS, KEY_READ_PERMISSION, type Selector, type User } from './user.ts';

export interface RequiredKeyAccess {
  readonly start: number;
  readonly end: number;
  /**
   * The access that the command needs to this key: `KEY_READ_PERMISSION`, `WRITE` or both. 0 means that either
   * permission suffices, as for a command that only tests whether the key exists.
   */
  readonly access: number;
  /** Whether the command needs this access to every key that begins with these bytes. */
  readonly isPrefix?: boolean;
}

export interface RequiredChannelAccess {
  /** The channel or pattern, as a byte string. */
  readonly name: string;
  /** A pattern is allowed only by a rule with exactly the same pattern, or by `&*`. */
  readonly isPattern: boolean;
}

/** The permissions that one call of a command requires. */
export interface RequiredPermissions {
  readonly command: string;
  /** The first argument in lower case. Needed only for rules such as `+select|1`. */
  firstArgument(): string | undefined;
  /** The databases that the call accesses; `all` if it modifies every database. */
  readonly databases: readonly number[] | 'all';
  /** The buffer that contains the keys. Each entry of `keys` is a byte range within it. */
  readonly bytes: Uint8Array;
  readonly keys: readonly RequiredKeyAccess[];
  /**
   * The access bits (`KEY_READ_PERMISSION`, `WRITE`) that the command needs on every key, as FLUSHDB does; 0 if it
   * needs no such access.
   */
  readonly everyKey: number;
  readonly channels: readonly RequiredChannelAccess[];
}

export type PermissionDenial =
  | { readonly reason: 'command' }
  | { readonly reason: 'database'; readonly database: number | 'all' }
  /** `key` is `undefined` if the command was denied because it needs access to all keys. */
  | { readonly reason: 'key'; readonly key: RequiredKeyAccess | undefined }
  /** `index` is the position of `channel` in `RequiredPermissions.channels`. */
  | { readonly reason: 'channel'; readonly channel: string; readonly index: number };

export interface AclUserWithRights {
  readonly name: string;
  user: User;
  rights: CompiledAclRights;
}

export type KeyFilter = (bytes: Uint8Array, start: number, end: number) => boolean;

/**
 * Ranks an ACL denial by how many checks had passed before it. A user can have several permission sets (selectors). If
 * all of them deny a call, the denial with the highest rank is reported.
 */
function rankOf(denial: PermissionDenial): number {
  if (denial.reason === 'key') return denial.key?.start ?? 0;
  if (denial.reason === 'channel') return denial.index;
  return denial.reason === 'database' ? -1 : -2;
}

export class CompiledAclRights {
  /** Whether the user may do everything, so that access checks can be skipped. */
  readonly isUnlimited: boolean;
  /** Whether the user may run every command that names no channel. */
  readonly hasAllButChannels: boolean;
  /** Whether the user may read every key of every database. Text that may contain any key or value needs this. */
  readonly readsAllData: boolean;
  readonly #selectors: readonly SelectorRights[];

  constructor({ root, selectors }: User, catalog: CommandCatalog) {
    this.#selectors = [root, ...selectors].map((selector) => new SelectorRights(selector, catalog));
    const open = [root, ...selectors].filter(
      ({ commands, databases, keys }) =>
        commands.every((rule) => rule.startsWith('+')) && databases === undefined && keys.includes(ALL_KEYS),
    );
    this.readsAllData = this.#selectors.some((selector) => selector.readsAllData);
    this.hasAllButChannels = open.length > 0;
    this.isUnlimited = open.some(({ channels }) => channels.includes('*'));
  }

  /** Returns `undefined` if the call is allowed. */
  denial(needs: RequiredPermissions): PermissionDenial | undefined {
    let furthest: PermissionDenial | undefined;
    for (const selector of this.#selectors) {
      const denial = selector.denial(needs);
      if (denial === undefined) return undefined;
      if (furthest === undefined || rankOf(denial) > rankOf(furthest)) furthest = denial;
    }
    return furthest;
  }

  /** Whether a command without keys is allowed, whatever its arguments. */
  allows(command: string): boolean {
    return this.#selectors.some((selector) => selector.allows(command));
  }

  /** Whether any selector allows the channel or pattern, whatever the command. */
  hasChannel(channel: RequiredChannelAccess): boolean {
    return this.#selectors.some((selector) => selector.hasChannel(channel));
  }

  /** Whether one selector allows reading every key of a database that begins with this prefix. */
  readsPrefix(database: number, prefix: Uint8Array): boolean {
    const needed = { start: 0, end: prefix.length, access: KEY_READ_PERMISSION, isPrefix: true };
    return this.#selectors.some((selector) => selector.hasDatabase(database) && selector.hasKey(prefix, needed));
  }

  /**
   * Returns a filter that accepts the keys of a database that this user may read, through any of the user's ACL
   * selectors. Returns `undefined` if the user may read all keys.
   */
  readable(database: number): KeyFilter | undefined {
    const selectors = this.#selectors.filter((selector) => selector.hasDatabase(database));
    if (selectors.some((selector) => selector.hasEveryKey(KEY_READ_PERMISSION))) return undefined;
    return (bytes, start, end) =>
      selectors.some((selector) => selector.hasKey(bytes, { start, end, access: KEY_READ_PERMISSION }));
  }

  /** The distinct patterns behind `readable`, sorted. */
  readablePatterns(database: number): string[] {
    const selectors = this.#selectors.filter((selector) => selector.hasDatabase(database));
    return [...new Set(selectors.flatMap((selector) => selector.readablePatterns))].sort();
  }
}

/**
 * `true` if the ACL rules allow a command outright. Otherwise, the values of its first argument for which they allow
 * it, as in the rule `+select|1`.
 */
type Verdict = true | readonly string[];

class SelectorRights {
  readonly #selector: Selector;
  readonly #catalog: CommandCatalog;
  readonly #patterns: readonly { readonly glob: Glob; readonly access: number }[];
  readonly #channels: readonly Glob[];
  /** Caches, by command name, whether this selector's ACL rules allow the command. */
  readonly #verdicts = new Map<string, Verdict>();

  constructor(selector: Selector, catalog: CommandCatalog) {
    this.#selector = selector;
    this.#catalog = catalog;
    this.#patterns = selector.keys.map(({ pattern, access }) => ({
      glob: new Glob(latin1Bytes(pattern)),
      access,
    }));
    this.#channels = selector.channels.map((pattern) => new Glob(latin1Bytes(pattern)));
  }

  get readablePatterns(): string[] {
    return this.#selector.keys.flatMap(({ pattern, access }) => ((access & KEY_READ_PERMISSION) === 0 ? [] : pattern));
  }

  get readsAllData(): boolean {
    return this.#selector.databases === undefined && this.hasEveryKey(KEY_READ_PERMISSION);
  }

  denial(needs: RequiredPermissions): PermissionDenial | undefined {
    const verdict = this.#verdictOn(needs.command);
    if (verdict !== true && !verdict.some((word) => word === needs.firstArgument())) return { reason: 'command' };
    if (this.#selector.databases !== undefined) {
      const database = needs.databases === 'all' ? 'all' : needs.databases.find((one) => !this.hasDatabase(one));
      if (database !== undefined) return { reason: 'database', database };
    }
    for (const key of needs.keys) if (!this.hasKey(needs.bytes, key)) return { reason: 'key', key };
    if (needs.everyKey !== 0 && !this.hasEveryKey(needs.everyKey)) return { reason: 'key', key: undefined };
    for (let index = 0; index < needs.channels.length; index += 1) {
      const channel = needs.channels[index] as RequiredChannelAccess;
      if (!this.hasChannel(channel)) return { reason: 'channel', channel: channel.name, index };
    }
    return undefined;
  }

  hasChannel({ name, isPattern }: RequiredChannelAccess): boolean {
    const { channels } = this.#selector;
    if (channels.includes('*')) return true;
    if (isPattern) return channels.includes(name);
    const bytes = latin1Bytes(name);
    return this.#channels.some((glob) => glob.matches(bytes, 0, bytes.length));
  }

  allows(command: string): boolean {
    return this.#verdictOn(command) === true;
  }

  hasDatabase(database: number): boolean {
    return this.#selector.databases?.includes(database) ?? true;
  }

  hasEveryKey(needed: number): boolean {
    return this.#patterns.some(({ glob, access }) => glob.isAll && (access & needed) === needed);
  }

  /**
   * Whether this selector's key patterns allow the needed access to the key. As in Redis, one pattern must grant all of
   * that access: read and write permissions from different patterns are not combined.
   */
  hasKey(bytes: Uint8Array, { start, end, access: needed, isPrefix }: RequiredKeyAccess): boolean {
    for (const { glob, access } of this.#patterns) {
      if ((access & needed) !== needed) continue;
      if (isPrefix === true ? glob.matchesAllFrom(bytes, start, end) : glob.matches(bytes, start, end)) return true;
    }
    return false;
  }

  #verdictOn(name: string): Verdict {
    let verdict = this.#verdicts.get(name);
    if (verdict === undefined) {
      const entry = this.#catalog.commands.get(name);
      verdict = entry === undefined ? [] : verdictOf(this.#selector.commands, entry);
      this.#verdicts.set(name, verdict);
    }
    return verdict;
  }
}

/**
 * Decides whether a list of ACL rules allows a command, either outright or only with certain first arguments. If
 * several rules apply to the command, the last one wins.
 */
function verdictOf(rules: readonly string[], { name, categories, isContainer }: CommandCatalogEntry): Verdict {
  const covering = new Set([name, parentCommandOf(name), '@all', ...categories.map((category) => `@${category}`)]);
  let verdict: Verdict = [];
  for (const rule of rules) {
    if (covering.has(rule.slice(1))) verdict = rule.startsWith('+') ? true : [];
    else if (verdict !== true && !isContainer && rule.startsWith(`+${name}|`)) {
      verdict = [...verdict, rule.slice(name.length + 2)];
    }
  }
  return verdict;
}
