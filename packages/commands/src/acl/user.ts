/**
 * An immutable ACL user, and its description in the format of Redis's ACL LIST.
 *
 * Names and patterns are byte strings with one character per byte (latin1), because Redis compares bytes.
 */

export const DEFAULT_USER = 'default';

/** Bit flags for the access to a key. */
export const KEY_READ_PERMISSION = 1;
export const KEY_WRITE_PERMISSION = 2;

export interface KeyPattern {
  readonly pattern: string;
  /** `KEY_READ_PERMISSION`, `KEY_WRITE_PERMISSION`, or both. */
  readonly access: number;
}

/** One set of permissions. A command is allowed if a single selector allows the command and all of its keys. */
export interface Selector {
  readonly keys: readonly KeyPattern[];
  /** Glob patterns of the allowed channels. */
  readonly channels: readonly string[];
  /** The allowed databases; `undefined` allows all. */
  readonly databases: readonly number[] | undefined;
  /** `+@all` or `-@all`, followed by the exceptions in order. */
  readonly commands: readonly string[];
}

export interface User {
  readonly isOn: boolean;
  /** Whether any password is accepted. */
  readonly isNopass: boolean;
  /** Passwords as hexadecimal SHA-256 hashes, as in Redis. */
  readonly hashes: readonly string[];
  /** Stored only to be written back to the ACL file: RESTORE always checks the whole payload. */
  readonly sanitize: 'sanitize-payload' | 'skip-sanitize-payload' | undefined;
  readonly root: Selector;
  /** Additional selectors, which ACL rules write in parentheses. */
  readonly selectors: readonly Selector[];
}

export const NO_RIGHTS: Selector = { keys: [], channels: [], databases: undefined, commands: ['-@all'] };

export const NEW_USER_DEFAULTS: User = {
  isOn: false,
  isNopass: false,
  hashes: [],
  sanitize: undefined,
  root: NO_RIGHTS,
  selectors: [],
};

export const ALL_KEYS: KeyPattern = { pattern: '*', access: KEY_READ_PERMISSION | KEY_WRITE_PERMISSION };

/** The initial state of the user `default`. */
export const INITIAL_DEFAULT_USER: User = {
  ...NEW_USER_DEFAULTS,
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

/** Returns the ACL rules that recreate this user. */
export function userRules(user: User): string {
  const selectors = user.selectors.map((selector) => `(${selectorRules(selector)})`);
  const hashes = user.hashes.map((hash) => `#${hash}`);
  return [...userFlags(user), ...hashes, selectorRules(user.root), ...selectors].join(' ');
}

function selectorRules(selector: Selector): string {
  const reset = selector.channels.includes('*') ? [] : ['resetchannels'];
  const parts = [...formatKeyPatternRules(selector), ...reset, ...channelRules(selector), ...databaseRules(selector)];
  return [...parts, ...selector.commands].join(' ');
}

export function formatKeyPatternRules({ keys }: Selector): string[] {
  const prefixOf = (access: number): string => (access === KEY_READ_PERMISSION ? '%R' : '%W');
  return keys.map(
    ({ pattern, access }) =>
      `${access === (KEY_READ_PERMISSION | KEY_WRITE_PERMISSION) ? '' : prefixOf(access)}~${pattern}`,
  );
}

export function channelRules({ channels }: Selector): string[] {
  return channels.map((pattern) => `&${pattern}`);
}

/** Emits no rule if all databases are allowed, so that Redis, which has no database rules, can load such a user. */
export function databaseRules({ databases }: Selector): string[] {
  if (databases === undefined) return [];
  return [databases.length === 0 ? 'resetdbs' : `db=${databases.join(',')}`];
}

/**
 * Matches NUL and ASCII whitespace. `\s` is unsuitable: it also matches the byte 0xa0, which occurs inside many UTF-8
 * characters.
 */
const BLANK = /[\0\t-\r ]/;

/** Whether a word has a character that would split it in an ACL file. */
export function hasAclFileSeparator(word: string): boolean {
  return BLANK.test(word);
}

export function isUserName(name: string): boolean {
  return name !== '' && !hasAclFileSeparator(name);
}
