/**
 * A user as a value, and its description in the words of Redis's ACL LIST.
 *
 * Names and patterns are byte strings: one character for each byte (latin1), because Redis compares bytes.
 */

export const DEFAULT_USER = 'default';

/** Bits of access to a key. */
export const READ = 1;
export const WRITE = 2;

export interface KeyPattern {
  readonly pattern: string;
  /** `READ`, `WRITE`, or both. */
  readonly access: number;
}

/** One set of rights. A command is allowed when a single selector allows all of it. */
export interface Selector {
  readonly keys: readonly KeyPattern[];
  /** Kept for the ACL file: Torc has no channels. */
  readonly channels: readonly string[];
  /** `undefined`: all. */
  readonly databases: readonly number[] | undefined;
  /** `+@all` or `-@all`, then the exceptions in their order. */
  readonly commands: readonly string[];
}

export interface User {
  readonly isOn: boolean;
  /** Any password is right. */
  readonly isNopass: boolean;
  /** SHA-256 in hexadecimal, as Redis keeps passwords. */
  readonly hashes: readonly string[];
  /** Kept for the ACL file: Torc has no RESTORE. */
  readonly sanitize: 'sanitize-payload' | 'skip-sanitize-payload' | undefined;
  readonly root: Selector;
  /** The further selectors, written in parentheses. */
  readonly selectors: readonly Selector[];
}

export const NO_RIGHTS: Selector = { keys: [], channels: [], databases: undefined, commands: ['-@all'] };

export const NEW_USER: User = {
  isOn: false,
  isNopass: false,
  hashes: [],
  sanitize: undefined,
  root: NO_RIGHTS,
  selectors: [],
};

export const ALL_KEYS: KeyPattern = { pattern: '*', access: READ | WRITE };

/** The user `default` until somebody changes it. */
export const OPEN_USER: User = {
  ...NEW_USER,
  isOn: true,
  isNopass: true,
  root: { keys: [ALL_KEYS], channels: ['*'], databases: undefined, commands: ['+@all'] },
};

export function canLogIn({ isOn, isNopass, hashes }: User): boolean {
  return isOn && (isNopass || hashes.length > 0);
}

export function withOnlyPassword(user: User, hash: string): User {
  return { ...user, isNopass: false, hashes: [hash] };
}

export function userFlags({ isOn, isNopass, sanitize }: User): string[] {
  return [isOn ? 'on' : 'off', ...(isNopass ? ['nopass'] : []), ...(sanitize === undefined ? [] : [sanitize])];
}

/** The rules that make this user out of a new one. */
export function userRules(user: User): string {
  const selectors = user.selectors.map((selector) => `(${selectorRules(selector)})`);
  const hashes = user.hashes.map((hash) => `#${hash}`);
  return [...userFlags(user), ...hashes, selectorRules(user.root), ...selectors].join(' ');
}

function selectorRules(selector: Selector): string {
  const reset = selector.channels.includes('*') ? [] : ['resetchannels'];
  const parts = [...keyRules(selector), ...reset, ...channelRules(selector), ...databaseRules(selector)];
  return [...parts, ...selector.commands].join(' ');
}

export function keyRules({ keys }: Selector): string[] {
  const prefixOf = (access: number): string => (access === READ ? '%R' : '%W');
  return keys.map(({ pattern, access }) => `${access === (READ | WRITE) ? '' : prefixOf(access)}~${pattern}`);
}

export function channelRules({ channels }: Selector): string[] {
  return channels.map((pattern) => `&${pattern}`);
}

/** None for all databases, so that Redis reads the rules of such a user. */
export function databaseRules({ databases }: Selector): string[] {
  if (databases === undefined) return [];
  return [databases.length === 0 ? 'resetdbs' : `db=${databases.join(',')}`];
}
