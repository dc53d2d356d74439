/**
 * Parses a redis.conf into a list of directives, following Redis's syntax: one directive per line, case-insensitive
 * names, the quoting of inline commands, and comments only on lines of their own. Each `include` is replaced by the
 * directives of the included files. Error messages never quote a line, because it may contain a password.
 */
import { readdirSync, realpathSync } from 'node:fs';
import { join, resolve, sep } from 'node:path';
import { Glob } from '@torc/base/glob';
import { decodeTextFile } from '@torc/server/process/decode-text-file';
import { errorCodeOf, fallbackOnCodes, fallbackOnSystemError } from '@torc/server/process/error-code';
import { readTextFile, TextFileError } from '@torc/server/process/text-file';
import { splitInline } from '@torc/wire/resp/inline';
import { MAX_CONFIG_BYTES } from '../settings/config-text.ts';
import { SettingsError } from '../settings/settings-error.ts';

/** One line of a redis.conf, or one flag of redis-server. */
export interface Directive {
  /** In lower case. */
  readonly name: string;
  readonly args: readonly string[];
  /** The location for messages: `redis.conf, line 3` or `--save`. */
  readonly where: string;
}

/** Throws a `SettingsError` that lists the malformed lines and the unreadable files. */
export function readRedisConf(path: string): readonly Directive[] {
  if (path.endsWith('.toml')) throw new SettingsError([`${path}: a TOML file needs a flag: --config ${path}`]);
  const reader = new Reader();
  reader.read(path, '');
  return reader.result();
}

/** Replaces each `--include` flag by the directives of its files. Throws a `SettingsError`, like `readRedisConf`. */
export function expandIncludes(flags: readonly Directive[]): readonly Directive[] {
  const reader = new Reader();
  for (const directive of flags) reader.add(directive);
  return reader.result();
}

/** Returns `undefined` if the quotes are unbalanced. Invalid UTF-8 becomes U+FFFD. */
export function splitWords(line: string): readonly string[] | undefined {
  const bytes = Buffer.from(line);
  return splitInline(bytes, 0, bytes.length)?.map((word) => Buffer.from(word).toString());
}

/** Limits the output for a file that is not a redis.conf at all. */
const MAX_PROBLEMS_SHOWN = 20;

export function requireNoProblems(problems: readonly string[]): void {
  const hidden = problems.length - MAX_PROBLEMS_SHOWN;
  if (hidden > 0) throw new SettingsError([...problems.slice(0, MAX_PROBLEMS_SHOWN), `and ${hidden} more`]);
  if (problems.length > 0) throw new SettingsError(problems);
}

class Reader {
  readonly #directives: Directive[] = [];
  readonly #problems: string[] = [];
  /** Redis changes its working directory at each `dir`, which affects the relative paths of later lines. */
  #directory = '.';
  /** The real paths of the files that are currently being read, to detect include cycles. */
  readonly #open = new Set<string>();

  /** `prefix` is prepended to errors about the whole file. It locates the `include` line, if there is one. */
  read(path: string, prefix: string): void {
    const real = fallbackOnSystemError(path, () => realpathSync(path));
    if (this.#open.has(real)) return void this.#problems.push(`${prefix}${path} includes itself`);
    this.#open.add(real);
    try {
      const lines = decodeTextFile(readTextFile(path, MAX_CONFIG_BYTES)).split('\n');
      for (const [index, line] of lines.entries()) this.#addLine(line, `${path}, line ${index + 1}`);
    } catch (error) {
      if (!(error instanceof TextFileError)) throw error;
      this.#problems.push(`${prefix}${error.message}`);
    }
    this.#open.delete(real);
  }

  add(directive: Directive): void {
    const { name, args, where } = directive;
    const [path = ''] = args;
    const hasOnePath = args.length === 1 && path !== '';
    if (name === 'include' && hasOnePath) this.#include(resolve(this.#directory, path), where);
    else if (name === 'dir' && hasOnePath) {
      this.#directory = resolve(this.#directory, path);
      this.#directives.push({ ...directive, args: [this.#directory] });
    } else this.#directives.push(directive);
  }

  result(): readonly Directive[] {
    requireNoProblems(this.#problems);
    return this.#directives;
  }

  #addLine(line: string, where: string): void {
    if (line.trimStart().startsWith('#') || line.trim() === '') return;
    const [name, ...args] = splitWords(line) ?? [];
    if (name !== undefined) this.add({ name: name.toLowerCase(), args, where });
    else this.#problems.push(`${where}: unbalanced quotes; a closing quote must be followed by a space`);
  }

  #include(pattern: string, where: string): void {
    try {
      for (const path of WILDCARD.test(pattern) ? matchingPaths(pattern) : [pattern]) this.read(path, `${where}: `);
    } catch (error) {
      if (errorCodeOf(error) === '') throw error;
      this.#problems.push(`${where}: ${(error as Error).message}`);
    }
  }
}

const WILDCARD = /[*?[]/;

/**
 * Expands an absolute pattern like glob(3). An unreadable directory is an error, because skipping its files could drop
 * the line that sets the password.
 */
function matchingPaths(pattern: string): readonly string[] {
  let paths: readonly string[] = [sep];
  for (const part of pattern.split(sep).slice(1)) {
    const isLiteral = !WILDCARD.test(part);
    const glob = new Glob(Buffer.from(part.replaceAll('[!', '[^')));
    const matches = (name: string): boolean =>
      (part.startsWith('.') || !name.startsWith('.')) && glob.matches(Buffer.from(name), 0, Buffer.byteLength(name));
    paths = paths.flatMap((path) => (isLiteral ? [part] : namesIn(path).filter(matches)).map((one) => join(path, one)));
  }
  return paths.filter((path) => unlessMissing(() => [realpathSync(path)]).length > 0);
}

function namesIn(directory: string): readonly string[] {
  return unlessMissing(() => readdirSync(directory).sort());
}

function unlessMissing(list: () => readonly string[]): readonly string[] {
  return fallbackOnCodes(['ENOENT', 'ENOTDIR'], [], list);
}
