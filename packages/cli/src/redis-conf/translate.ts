/**
 * Translates Redis's directives into settings of `torc start`, using the table in `directives.ts`. As in Redis, flags
 * are treated as lines appended to the file, and the last occurrence of a directive wins.
 */
import { resolve } from 'node:path';
import { hashPassword } from '@torc/server/acl/passwords';
import { isKnownCommand } from '@torc/server/admin/server-commands';
import { userLineProblem } from '@torc/server/open-users';
import { InvalidArgumentError } from 'commander';
import { repetitionWarning } from '../flags/repeated-flags.ts';
import { closestName } from '../settings/closest-name.ts';
import type { ConfigEntry } from '../settings/config-file.ts';
import { REPLACEMENT_CHARACTER } from '../settings/config-text.ts';
import { givenValues, type RawSettingsBySource } from '../settings/resolve-settings.ts';
import { ALL_SETTINGS } from '../settings/start-settings.ts';
import {
  type AppliedRow,
  type DirectiveContext,
  type DirectiveRow,
  DIRECTIVES,
  SECRET_DIRECTIVES,
  VARIADIC_DIRECTIVES,
} from './directives.ts';
import { type Directive, requireNoProblems } from './reader.ts';

export interface RedisConfig {
  /** The settings from the file and from the flags, by the name of the setting. */
  readonly file: ReadonlyMap<string, ConfigEntry>;
  readonly flags: ReadonlyMap<string, ConfigEntry>;
  /** The last value of each directive, including the ignored ones. */
  readonly values: ReadonlyMap<string, string>;
  /** Maps the name of each ignored directive to the reason why it is unnecessary. */
  readonly ignored: ReadonlyMap<string, string>;
  readonly warnings: readonly string[];
}

/** Every occurrence of these directives takes effect, not only the last. */
const CUMULATIVE = new Set(['user', 'rename-command', 'loadmodule']);

/** A repeated list looks like an addition. Other directives are overridden on purpose, after an `include`. */
const LISTS = new Set(['bind', 'notify-keyspace-events', 'tls-protocols', 'tls-ciphers', 'tls-ciphersuites']);

/** Throws a `SettingsError` that lists the unknown, invalid and refused directives. */
export function translateDirectives(
  given: { readonly file: readonly Directive[]; readonly flags: readonly Directive[] },
  environment: DirectiveContext['environment'],
): RedisConfig {
  const all = [...given.file, ...given.flags];
  const last = new Map(all.map((directive) => [directive.name, directive]));
  const translation = new Translation(new Map(all.map(({ name, args }) => [name, args.join(' ')])), environment);
  const problems: string[] = [];
  for (const [index, directive] of all.entries()) {
    try {
      const row = requireWellFormed(directive);
      if (last.get(directive.name) === directive || CUMULATIVE.has(directive.name))
        translation.add(directive, row, index < given.file.length ? translation.file : translation.flags);
    } catch (error) {
      if (!(error instanceof InvalidArgumentError)) throw error;
      problems.push(`${directive.where}: ${error.message}`);
    }
  }
  requireNoProblems(problems);
  const lists = given.file.filter(({ name }) => LISTS.has(name));
  translation.warnings.push(...repetitionWarnings(lists), ...repetitionWarnings(given.flags));
  return translation;
}

/** Drops `availability-zone` if the node has a rack. Both may be set, and the rack then takes precedence. */
export function preferRackToZoneDirective(sources: RawSettingsBySource): RawSettingsBySource {
  if (!hasRack(sources)) return sources;
  const [redisFlags, redisFile] = [new Map(sources.redisFlags), new Map(sources.redisFile)];
  redisFlags.delete('zone');
  redisFile.delete('zone');
  return { ...sources, redisFlags, redisFile };
}

/** Whether `--rack` or the node's entry in `--peers` names a rack. The settings have not been validated yet. */
function hasRack(sources: RawSettingsBySource): boolean {
  const [rack, node, peers = ''] = ['rack', 'node', 'peers'].map((name) => {
    const setting = ALL_SETTINGS.find((one) => one.name === name);
    return setting && givenValues(setting, sources)[0]?.text;
  });
  const ownEntry = peers.split(',').find((entry) => entry.trim().split('=')[0] === node);
  return rack !== undefined || ownEntry?.includes('/rack=') === true;
}

function repetitionWarnings(directives: readonly Directive[]): string[] {
  const applied = directives.filter(
    ({ name }) => DIRECTIVES.get(name)?.treatment === 'applied' && !CUMULATIVE.has(name),
  );
  return [...new Map(applied.map(({ name, where }) => [name, where]))].flatMap(([name, where]) => {
    const values = applied.filter((one) => one.name === name).map(({ args }) => args.join(' '));
    const subject = where === `--${name}` ? where : `${where}: ${name}`;
    return repetitionWarning(subject, values, SECRET_DIRECTIVES.test(name)) ?? [];
  });
}

class Translation implements RedisConfig {
  readonly file = new Map<string, ConfigEntry>();
  readonly flags = new Map<string, ConfigEntry>();
  readonly values: ReadonlyMap<string, string>;
  readonly ignored = new Map<string, string>();
  readonly warnings: string[] = [];
  readonly #environment: DirectiveContext['environment'];
  readonly #userLines = new Map<string, string>();
  readonly #disabledCommands = new Set<string>();

  constructor(values: ReadonlyMap<string, string>, environment: DirectiveContext['environment']) {
    this.values = values;
    this.#environment = environment;
  }

  /** Throws an `InvalidArgumentError` if the directive is refused or invalid. */
  add(directive: Directive, row: DirectiveRow, settings: Map<string, ConfigEntry>): void {
    const { name, args, where } = directive;
    const value = args.join(' ');
    const warn = (warning: string): void => void this.warnings.push(`${where}: ${name}: ${warning}`);
    const context = { values: this.values, environment: this.#environment, warn };
    if (row.treatment === 'unnecessary') this.ignored.set(name, plainText(row.reason));
    else if (row.treatment === 'refused') {
      const isHarmless = (value === '' && args.length > 0) || row.unless?.test(value.toLowerCase(), context) === true;
      if (!isHarmless) throw new InvalidArgumentError(`${name} is not supported: ${plainText(row.advice)}`);
      this.ignored.set(name, 'this value asks for nothing that Torc does not do anyway');
    } else {
      const text = this.#settingText(directive, row, context);
      if (text === undefined) settings.delete(row.setting);
      else settings.set(row.setting, { text, where });
    }
  }

  #settingText({ name, args }: Directive, row: AppliedRow, context: DirectiveContext): string | undefined {
    const value = args.join(' ');
    if (value.includes(REPLACEMENT_CHARACTER))
      throw new InvalidArgumentError(`the value of ${name} is not valid UTF-8`);
    if (name === 'user') return this.#addUser(args);
    if (name === 'rename-command') return this.#disableCommand(args);
    // An empty value turns a feature off, as in `logfile ""`.
    const hasDefault = ALL_SETTINGS.find((setting) => setting.name === row.setting)?.defaultValue !== undefined;
    if (value === '' && !hasDefault) return undefined;
    const directory = this.values.get('dir');
    if (row.isPath === true && directory !== undefined) return resolve(directory, value);
    try {
      return row.convert === undefined ? value : row.convert(value, context);
    } catch (error) {
      throw error instanceof InvalidArgumentError ? new InvalidArgumentError(`${name}: ${error.message}`) : error;
    }
  }

  /** Adds the command of a `rename-command` directive, and returns the list of all disabled commands so far. */
  #disableCommand([command = '', ...newName]: readonly string[]): string {
    if (newName.length !== 1) throw new InvalidArgumentError(invalidArguments('rename-command'));
    if (newName[0] !== '') {
      throw new InvalidArgumentError(
        'rename-command is not supported with a new name: use "" to disable the command, or deny it with an ACL rule, such as: user default on >PASSWORD ~* &* +@all -flushall',
      );
    }
    if (!isKnownCommand(command)) throw new InvalidArgumentError(`cannot disable ${command}: there is no such command`);
    return [...this.#disabledCommands.add(command.toLowerCase())].join();
  }

  /** Adds the user of a `user` directive, and returns all users so far as the text of an ACL file. */
  #addUser([name = '', ...rules]: readonly string[]): string {
    // ACL files do not support quoting, so passwords, which may contain spaces, are converted to their hashes.
    const hashed = rules.map((rule) =>
      /^[><]/.test(rule) ? `${rule.startsWith('>') ? '#' : '!'}${hashPassword(Buffer.from(rule.slice(1)))}` : rule,
    );
    if ([name, ...hashed].some((word) => (/^\(.*\)$/.test(word) ? /[^\S ]/ : /[ \t\r\n]/).test(word)))
      throw new InvalidArgumentError('only a password or a selector of a user may contain spaces');
    if (this.#userLines.has(name)) throw new InvalidArgumentError(`duplicate user ${name}`);
    const line = ['user', name, ...hashed].join(' ');
    const problem = userLineProblem(line);
    if (problem !== undefined) throw new InvalidArgumentError(problem);
    return [...this.#userLines.set(name, line).values()].join('\n');
  }
}

/**
 * Checks the name and the form of the arguments. Ignored directives are checked too: if `requirepass` were joined to
 * such a line by mistake, it would otherwise be dropped silently.
 */
function requireWellFormed({ name, args }: Directive): DirectiveRow {
  const row = DIRECTIVES.get(name);
  if (row === undefined && name !== 'include') throw new InvalidArgumentError(unknownDirective(name));
  const isValid = VARIADIC_DIRECTIVES.has(name) ? isValidList(name, args) : args.length === 1;
  if (row !== undefined && isValid) return row;
  if (args[0] === '=') throw new InvalidArgumentError(`redis.conf has no = after a name; a TOML file needs --config`);
  if (args.slice(1).some((arg) => arg.startsWith('#')))
    throw new InvalidArgumentError(`${name} is followed by a comment: move the comment to a line of its own`);
  if (VARIADIC_DIRECTIVES.has(name)) throw new InvalidArgumentError(invalidArguments(name));
  throw new InvalidArgumentError(`${name} takes one value${args.length > 1 ? ': put quotes around spaces' : ''}`);
}

function isValidList(name: string, args: readonly string[]): boolean {
  // Like Redis, accept the whole list in one argument: `--save "60 1"`.
  const words = args.flatMap((arg) => arg.match(/\S+/g) ?? []);
  // Almost any word is a valid host name, so look for a directive and its value after an address.
  if (name === 'bind')
    return !words.slice(0, -1).some((word) => DIRECTIVES.has(word.replace(/^[-\d.:*]+/, '').toLowerCase()));
  return VARIADIC_DIRECTIVES.get(name)?.test(words.map((word) => `${word} `).join('')) ?? true;
}

function invalidArguments(name: string): string {
  return `invalid arguments for ${name}: correct them, or if two lines were joined, put each directive on its own line`;
}

function plainText(markdown: string): string {
  return markdown.replaceAll('`', '');
}

function unknownDirective(word: string): string {
  // Show only the part that looks like a name, because the rest may be a password: `requirepass=…`.
  const [name = ''] = /^[\w.-]{0,64}/.exec(word) ?? [];
  if (name !== word && DIRECTIVES.has(name)) return `${name} must be followed by an ordinary space, and its value`;
  if (name === '') return 'expected a directive, or a comment that begins with #';
  if (ALL_SETTINGS.some((setting) => setting.name === name))
    return `${name} is a setting of Torc, not a directive of Redis: use the flag --${name}, or a --config file`;
  const meant = closestName(name.replace(/^-+/, ''), [...DIRECTIVES.keys(), 'include']);
  return `unknown directive ${name}${meant === undefined ? '' : `; did you mean ${meant}?`}`;
}
