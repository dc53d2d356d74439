/**
 * Resolves the paths of the command line to the files that are read. A path may also name the manifest of Redis 7's
 * append-only files, the directory with that manifest, or a data directory of Redis.
 */
import { existsSync, readdirSync, readFileSync, type Stats, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { fallbackOn } from '@torc/base/errors';
import { InvalidArgumentError } from 'commander';
import { modifiedMs, newestOf, snapshotTakenMs } from '../../file-times.ts';
import { stripControlCharacters } from '../import-error.ts';

export const STANDARD_INPUT = '-';

export interface InputFile {
  readonly path: string;
  /** `undefined` for a pipe. */
  readonly sizeBytes: number | undefined;
}

/** One data set: a single file, or the files of a manifest in the order in which they are replayed. */
export interface Input {
  readonly files: readonly InputFile[];
  readonly hasManifest: boolean;
}

const MANIFEST = '.manifest';
const MAX_MANIFEST_BYTES = 1024 * 1024;
const INCREMENT = /\.\d+\.incr\.aof$/;
const MANIFEST_WORD = /"((?:[^"\\]|\\.)*)"|\S+/g;
const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', a: '\x07', b: '\b' };

/** Throws an `InvalidArgumentError` if a file is missing, or is only a part of a data set. */
export function resolveInputs(paths: readonly string[], note: (line: string) => void): Input[] {
  const named = paths.map((path) =>
    path !== STANDARD_INPUT && statOf(path).isDirectory() ? fileIn(path, note) : path,
  );
  const inputs = [...new Map(named.map((path) => [resolve(path), path])).values()].map(inputOf);
  // A pattern such as appendonlydir/* names a manifest together with its files.
  const listed = new Set(inputs.flatMap(({ files, hasManifest }) => (hasManifest ? files : [])).map(absolutePath));
  const own = inputs.filter(
    ({ files, hasManifest }) => hasManifest || !files.some((one) => listed.has(absolutePath(one))),
  );
  const increment = own.flatMap((one) => (one.hasManifest ? [] : one.files)).find(({ path }) => INCREMENT.test(path));
  if (increment !== undefined) {
    throw usageError(`${increment.path} has only the latest changes: name the directory that has its manifest`);
  }
  return own;
}

function absolutePath({ path }: InputFile): string {
  return resolve(path);
}

function inputOf(path: string): Input {
  const hasManifest = path.endsWith(MANIFEST);
  return { files: (hasManifest ? pathsInManifest(path) : [path]).map(fileAt), hasManifest };
}

function fileAt(path: string): InputFile {
  const stats = path === STANDARD_INPUT ? undefined : statOf(path);
  return { path, sizeBytes: stats?.isFile() === true ? stats.size : undefined };
}

/** Chooses the file to import from a directory. */
function fileIn(directory: string, note: (line: string) => void): string {
  const paths = entriesOf(directory);
  const ending = (suffix: string, among = paths): string[] =>
    among.filter((path) => path.endsWith(suffix) && !basename(path).startsWith('temp-'));
  // If there is no `appendonlydir`, search all subdirectories, because `appenddirname` can change that name.
  const usual = join(directory, 'appendonlydir');
  const nested = paths.includes(usual) ? entriesOf(usual) : paths.flatMap(entriesIfDirectory);
  const choices = [ending(MANIFEST), ending(MANIFEST, nested), ending('.aof'), ending('.rdb')];
  const [path, ...others] = choices.find(({ length }) => length > 0) ?? [];
  if (path === undefined) throw usageError(`the directory ${directory} has no append-only or RDB file: name the file`);
  if (others.length > 0) {
    throw usageError(
      `the directory ${directory} has ${basename(path)} and others of its kind: name the files to import`,
    );
  }
  if (path.endsWith('.rdb')) return path;
  return logOrSnapshot(path, choices.flat(), (line) => note(stripControlCharacters(line)));
}

/**
 * Redis's settings are unknown here, so the append-only `log` may be a leftover. It is preferred to the other
 * `candidates`, unless `dump.rdb` was taken after its last write. Modification times alone cannot prove that, because a
 * copy has new ones. A snapshot with another name may belong to another server.
 */
function logOrSnapshot(log: string, candidates: readonly string[], note: (line: string) => void): string {
  const lastWritten = newestOf([log, ...(log.endsWith(MANIFEST) ? pathsInManifest(log) : [])]);
  const newest = newestOf([lastWritten, ...candidates]);
  const snapshot = candidates.find((path) => basename(path) === 'dump.rdb');
  if (newest === snapshot && snapshotTakenMs(snapshot) > modifiedMs(lastWritten)) {
    note(`warning: reading ${snapshot}, which is newer than ${log}; to import the older file, name it instead`);
    return snapshot;
  }
  if (newest !== lastWritten)
    note(`warning: reading ${log}, but ${newest} is newer; if Redis would load the newer file, name it instead`);
  else if (snapshot !== undefined)
    note(`note: reading ${log}; if Redis ran without appendonly, name ${snapshot} instead`);
  return log;
}

/**
 * Returns the base file and the incremental files of a manifest, in replay order. Each line consists of key-value
 * pairs, such as `file NAME seq 1 type b`. The types are `b` (base), `i` (incremental) and `h` (history, ignored).
 */
function pathsInManifest(manifest: string): string[] {
  const invalid = (): Error => usageError(`${manifest} is not a valid manifest of append-only files`);
  if (statOf(manifest).size > MAX_MANIFEST_BYTES) throw invalid();
  const byType = new Map<string, string[]>(['b', 'i', 'h'].map((type) => [type, []]));
  for (const line of withUsageErrors(() => readFileSync(manifest, 'utf8')).split('\n')) {
    const words = [...line.matchAll(MANIFEST_WORD)].map(([word, quoted]) =>
      quoted === undefined ? word : unescaped(quoted),
    );
    if (words.length === 0 || line.startsWith('#')) continue;
    const [name, type] = ['file', 'type'].map((key) => words.find((_, at) => at % 2 === 1 && words[at - 1] === key));
    const names = byType.get(type ?? '');
    if (name === undefined || name !== basename(name) || names === undefined) throw invalid();
    names.push(join(dirname(manifest), name));
  }
  const [bases = [], increments = []] = byType.values();
  if (bases.length > 1 || bases.length + increments.length === 0) throw invalid();
  const paths = [...bases, ...increments];
  const missing = paths.find((path) => !existsSync(path));
  if (missing !== undefined)
    throw usageError(`the manifest lists ${missing}, which is missing: copy the whole directory`);
  return paths;
}

/** Redis escapes each byte of a name that is not printable ASCII. */
function unescaped(quoted: string): string {
  const bytes = quoted.replaceAll(/\\(x[\da-f]{2}|.)/gi, (_, code: string) =>
    code.length === 1 ? (ESCAPES[code] ?? code) : String.fromCharCode(Number.parseInt(code.slice(1), 16)),
  );
  return Buffer.from(bytes, 'latin1').toString();
}

function entriesOf(directory: string): string[] {
  return withUsageErrors(() => readdirSync(directory)).map((name) => join(directory, name));
}

/** Returns no entries for a file, or for an unreadable directory such as lost+found. */
function entriesIfDirectory(path: string): string[] {
  return fallbackOn([InvalidArgumentError], [], () => entriesOf(path));
}

function statOf(path: string): Stats {
  const stats = withUsageErrors(() => statSync(path, { throwIfNoEntry: false }));
  if (stats !== undefined) return stats;
  // A mistyped URL may contain a password.
  const shown = path.includes('@') ? 'of that name' : path;
  throw usageError(
    `there is no file ${shown}: name an RDB, append-only or JSON Lines file, or a server as redis://host:port`,
  );
}

function withUsageErrors<Result>(access: () => Result): Result {
  try {
    return access();
  } catch (error) {
    throw usageError((error as Error).message);
  }
}

function usageError(message: string): InvalidArgumentError {
  return new InvalidArgumentError(stripControlCharacters(message));
}
