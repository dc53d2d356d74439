/** `torc import`: loads keys from RDB files, append-only files, JSON Lines, or a live server or cluster. */
import process from 'node:process';
import { CodecError } from '@torc/base/errors';
import { AskError } from '@torc/server/net/ask-server';
import { DEFAULT_MAX_VALUE_BYTES } from '@torc/server/serve-defaults';
import { Command, InvalidArgumentError, Option } from 'commander';
import { fetchNodeStatus } from '../ask-node.ts';
import { addNodeConnectionOptions, type NodeConnectionFlags } from '../flags/node-flags.ts';
import { CumulativeOption } from '../flags/repeated-flags.ts';
import { DatabaseMap, parseDatabaseMap, parseSourceDatabases } from '../import/database-map.ts';
import { ImportError, stripControlCharacters } from '../import/import-error.ts';
import { ImportRun } from '../import/import-run.ts';
import { summaryText, verificationSummaryText } from '../import/import-text.ts';
import { FileSource } from '../import/source/file-source.ts';
import { resolveInputs } from '../import/source/input-files.ts';
import type { SourceServer } from '../import/source/server-connection.ts';
import { ServerSource, type ServerSourceOptions } from '../import/source/server-source.ts';
import { addSourceOptions, parseSourceServer, type SourceFlags } from '../import/source/source-flags.ts';
import type { ImportSource } from '../import/source/source.ts';
import type { ImportSummary } from '../import/tally.ts';
import { ImportTarget } from '../import/target/target.ts';
import { EXIT_FAILED, runAndPrintExpectedErrors } from '../keys/with-store.ts';
import { printJson } from '../print-json.ts';
import { flagsOfGroups, restrictFlags } from '../flags/mode-flags.ts';
import { addExamples } from '../command-help.ts';

interface ImportFlags extends NodeConnectionFlags, SourceFlags {
  readonly follow: boolean;
  readonly scan: boolean;
  readonly dryRun: boolean;
  readonly verify: boolean;
  readonly replace: boolean;
  readonly map?: ReadonlyMap<number, number>;
  readonly only?: readonly number[];
  /** The database in the target's URL. */
  readonly db?: number;
}

export function importCommand(): Command {
  const follow = new Option('--follow', "then apply the server's changes, until Ctrl-C").default(false);
  const command = new Command('import')
    .summary('load keys from Redis, its files, or JSON Lines')
    .description(
      'Load keys, expiries and function libraries from RDB files, append-only files or JSON Lines, or from a running Redis, Valkey or Redis Cluster. Files are checked before the first write. Data that Torc cannot store is reported on standard error.',
    )
    .argument(
      '<source...>',
      "files, which may be gzipped; Redis's data directory or appendonlydir; - for standard input; or redis://user@host:port (rediss:// for TLS)",
    )
    .addOption(follow.conflicts(['dryRun', 'replace']))
    .option('--scan', 'read a server key by key, even if it would send a snapshot', false)
    .option('--dry-run', 'write nothing; report the keys, and what would not fit', false)
    .option('--verify', 'then read the source again, and compare; with --dry-run, only compare', false)
    .option('--replace', 'accept databases that have keys, and overwrite keys and libraries of the same name', false)
    .addOption(
      new CumulativeOption('--map <from:to,...>', 'import databases under other numbers, such as 0:1').argParser(
        parseDatabaseMap,
      ),
    )
    .option(
      '--only <db,...>',
      "import only these databases of the source; defaults to the URL's, or all",
      parseSourceDatabases,
    )
    .option('--json', 'print the output as JSON', false);
  addSourceOptions(command);
  addNodeConnectionOptions(command);
  addExamples(command, {
    examples: [
      ['torc import dump.rdb --dry-run', 'see what the file has, and what would not fit'],
      ['torc import dump.rdb --map 0:1 --verify', 'load database 0 into database 1, and compare'],
      [`echo '{"key":"colour","value":"blue"}' | torc import - --replace`, ''],
    ],
    notes: ['To move a running server with little downtime: torc import redis://host:6379 --follow.'],
  });
  return command.action((sources: readonly string[], flags: ImportFlags) => {
    const hasServer = sources.some((source) => source.includes('://'));
    restrictFlags(command, flagsOfGroups(command, 'Source server:'), hasServer, 'a source such as redis://host:6379');
    return runAndPrintExpectedErrors(() => runImport(sources, flags));
  });
}

async function runImport(texts: readonly string[], flags: ImportFlags): Promise<number> {
  if ((flags.db ?? 0) !== 0) {
    throw new InvalidArgumentError(`the target's URL names a database: leave it out, and use --map 0:${flags.db}`);
  }
  const [server] = texts.flatMap((text) => parseSourceServer(text, flags) ?? []);
  if (server !== undefined && texts.length > 1) throw new InvalidArgumentError('name either one server, or files');
  const only = flags.only ?? (server?.db === undefined ? undefined : [server.db]);
  // The source is created before the run, so its notes go to standard error until the run can print them.
  let note = (line: string): void => void process.stderr.write(`${line}\n`);
  const options = { only, scan: flags.scan, note: (line: string) => note(line) };
  const source = server === undefined ? filesOf(texts, flags, note) : await sourceAt(server, flags, options);
  const maxValueBytes = await valueLimitOf(flags);
  const map = new DatabaseMap(flags.map ?? new Map(), only);
  const run = new ImportRun({ map, maxValueBytes: maxValueBytes ?? DEFAULT_MAX_VALUE_BYTES, replace: flags.replace });
  note = (line) => run.note(line);
  const target = maxValueBytes === undefined ? undefined : new ImportTarget(flags, note);
  try {
    return await runPasses(run, source, target, flags);
  } catch (error) {
    if (!(error instanceof ImportError || error instanceof CodecError)) throw error;
    const isOfFile = source instanceof FileSource && error instanceof CodecError;
    const message = stripControlCharacters(isOfFile ? source.describe(error) : error.message);
    process.stderr.write(`torc: ${message}\n`);
    if (flags.json) printJson({ error: message, dryRun: flags.dryRun, ...run.tally.summary() });
    return EXIT_FAILED;
  } finally {
    if (run.isPartial) {
      // --replace builds collections beside their old values, for which a tight budget has no room.
      const mustEmpty = flags.follow || (run.exceedsBudget && !flags.replace);
      const remedy = mustEmpty ? 'empty its databases with FLUSHDB first' : 'add --replace';
      process.stderr.write(`torc: the keys imported so far remain in the target; to import again, ${remedy}\n`);
    }
    target?.close();
    if (source instanceof FileSource) await source.close();
  }
}

async function runPasses(
  run: ImportRun,
  source: ImportSource,
  target: ImportTarget | undefined,
  { dryRun, follow, verify, json }: ImportFlags,
): Promise<number> {
  let summary: ImportSummary | undefined;
  if (target !== undefined && !dryRun) {
    summary = await (follow && source instanceof ServerSource
      ? run.follow(source, target)
      : run.import(source, target));
  } else if (!verify) summary = await run.dryRun(source, target);
  if (summary !== undefined && !json) process.stdout.write(summaryText(summary, dryRun));
  const verification =
    (verify || run.needsVerification) && target !== undefined ? await run.verify(source, target) : undefined;
  if (json) printJson({ dryRun, ...summary, verification });
  else if (verification !== undefined) process.stdout.write(verificationSummaryText(verification));
  return (summary?.problemCount ?? 0) + (verification?.problemCount ?? 0) === 0 ? 0 : EXIT_FAILED;
}

function filesOf(paths: readonly string[], flags: ImportFlags, note: (line: string) => void): ImportSource {
  const { follow, scan, verify, dryRun } = flags;
  const file = new FileSource(resolveInputs(paths, note));
  if (follow || scan) {
    throw new InvalidArgumentError(
      `--${follow ? 'follow' : 'scan'} needs a server as its source, such as redis://host:6379`,
    );
  }
  if (verify && !dryRun && !file.isRereadable) {
    throw new InvalidArgumentError('a pipe cannot be read twice: import it first, and then use --verify --dry-run');
  }
  return file;
}

async function sourceAt(
  server: SourceServer,
  { follow }: ImportFlags,
  options: ServerSourceOptions,
): Promise<ImportSource> {
  const source = await ServerSource.open(server, options).catch((error: unknown) => {
    throw error instanceof ImportError ? new AskError(error.message) : error;
  });
  if (follow && source.isCluster) {
    throw new InvalidArgumentError(
      '--follow needs a single server: stop the writes to the cluster, and import without it',
    );
  }
  return source;
}

/** Returns `undefined` if a dry run cannot reach the target. */
async function valueLimitOf(flags: ImportFlags): Promise<number | undefined> {
  try {
    return (await fetchNodeStatus(flags)).maxValueBytes;
  } catch (error) {
    if (!(error instanceof AskError) || !flags.dryRun || flags.verify) throw error;
    process.stderr.write(`note: ${error.message}, so the dry run assumes the default limits\n`);
    return undefined;
  }
}
