/** `torc export`: writes the keys of a node or ring to an RDB file, or as JSON Lines. */
import process from 'node:process';
import { fallbackOnRejection } from '@torc/base/errors';
import { parseDatabaseList } from '@torc/server/settings/database-list';
import { AskError } from '@torc/server/net/ask-server';
import { Command, InvalidArgumentError, Option } from 'commander';
import { type JsonTextOrHexBytes, toJsonBytes, quoteBytes } from '@torc/server/bytes-text';
import { askForJson } from '../ask-node.ts';
import { BackupError } from '../backup/backup-error.ts';
import { ExportFile } from '../export/export-file.ts';
import { type ExportFormat, jsonLinesFormat, rdbFormat } from '../export/export-format.ts';
import { ExportSource } from '../export/export-source.ts';
import { Exporter, type DataOmittedFromExport, type OmittedDataKind } from '../export/exporter.ts';
import { parseDatabasesArgument } from '../flags/database-list.ts';
import { addNodeConnectionOptions, type NodeConnectionFlags } from '../flags/node-flags.ts';
import { EXIT_FAILED, runAndPrintExpectedErrors } from '../keys/with-store.ts';
import { printJson } from '../print-json.ts';
import { sumBy } from '../sum-by.ts';
import { countWithNounText, sizeText } from '../table.ts';
import { addExamples } from '../command-help.ts';
import { showProgress } from '../work-progress.ts';

const FORMATS = { rdb: rdbFormat, jsonl: jsonLinesFormat } as const;

interface ExportFlags extends NodeConnectionFlags {
  readonly format?: keyof typeof FORMATS;
  readonly databases: string;
  readonly overwrite: boolean;
}

interface Report {
  keys: number;
  libraries: number;
  bytes: number;
  readonly lossCounts: Partial<Record<OmittedDataKind, number>>;
  /** The first 1,000. Standard error has all of them. */
  readonly losses: { kind: OmittedDataKind; db: number | null; key: JsonTextOrHexBytes | null; detail: string }[];
  /** The first keys that are in the file, but that not every server can read. */
  readonly warnings: { db: number; key: JsonTextOrHexBytes; detail: string }[];
}

const MAX_REPORTED_LOSSES = 1000;

export function exportCommand(): Command {
  const command = new Command('export')
    .summary('write all keys to a file for Redis, or as JSON Lines')
    .description(
      'Write keys, their expiries and the function libraries to an RDB file that Redis 7.0 and later and Valkey load, or as JSON Lines.',
    )
    .argument('<file>', 'the file to create')
    .addOption(
      new Option('--format <format>', 'defaults to the extension of the file: .rdb or .jsonl').choices(
        Object.keys(FORMATS),
      ),
    )
    .option('--databases <list>', 'the databases to export, such as 0,3-5', parseDatabasesArgument, '0-15')
    .option('--overwrite', 'replace the file if it exists', false)
    .option('--json', 'print the summary as JSON', false);
  addNodeConnectionOptions(command);
  addExamples(command, {
    examples: [
      ['torc export for-redis.rdb', 'start redis-server on it with --dbfilename'],
      ['torc export keys.jsonl --databases 0', ''],
    ],
    notes: [
      'The keys come from the snapshots of a backup, so the file has each command, transaction and script whole or not at all. Writers need not stop.',
      'Data that is left out is named on standard error: siblings, field expiries in an RDB file, and damaged keys.',
    ],
  });
  return command.action((path: string, flags: ExportFlags) => runAndPrintExpectedErrors(() => run(path, flags)));
}

async function run(path: string, flags: ExportFlags): Promise<number> {
  const format = FORMATS[flags.format ?? formatOf(path)]();
  const file = await ExportFile.create(path, flags.overwrite);
  try {
    const source = await ExportSource.connect(flags);
    const report = await write(source, file, format, flags).finally(() => source.close());
    if (flags.json) printJson({ file: path, ...report });
    else process.stdout.write(summaryText(path, report));
    return report.losses.length === 0 ? 0 : EXIT_FAILED;
  } catch (error) {
    if (!(error instanceof BackupError || (error instanceof Error && 'syscall' in error))) throw error;
    process.stderr.write(`torc: cannot write ${path}: ${error.message}\n`);
    return EXIT_FAILED;
  } finally {
    await file.close();
  }
}

function formatOf(path: string): keyof typeof FORMATS {
  if (/\.rdb$/i.test(path)) return 'rdb';
  if (/\.(?:jsonl|ndjson)$/i.test(path)) return 'jsonl';
  throw new InvalidArgumentError(`${path} ends neither in .rdb nor in .jsonl: add --format rdb or --format jsonl`);
}

async function write(
  source: ExportSource,
  file: ExportFile,
  format: ExportFormat,
  flags: ExportFlags,
): Promise<Report> {
  const dbs = parseDatabaseList(flags.databases);
  const expectedKeys = await estimateKeys(flags, dbs);
  let report: Report = { keys: 0, libraries: 0, bytes: 0, lossCounts: {}, losses: [], warnings: [] };
  let reportOfLibraries = report;
  const exporter = new Exporter(file, format, {
    onLoss: (loss) => progress.note(addLoss(report, loss)),
    onWarning({ db, name }, detail) {
      if (report.warnings.length < MAX_REPORTED_LOSSES) report.warnings.push({ db, key: toJsonBytes(name), detail });
      progress.note(`warning: key ${quoteBytes(name)} in database ${db}: ${detail}`);
    },
    onRestart(reason) {
      report = structuredClone(reportOfLibraries);
      progress.note(`${reason}: starting the export again`);
    },
  });
  const progress = showProgress('exporting', () => {
    const { keyCount } = exporter;
    const totalBytes = keyCount > 0 && expectedKeys > keyCount ? (file.sizeBytes * expectedKeys) / keyCount : undefined;
    return { doneBytes: file.sizeBytes, totalBytes, detail: countWithNounText(keyCount, 'key') };
  });
  try {
    await file.append(format.start());
    await exporter.copyLibraries(source);
    reportOfLibraries = structuredClone(report);
    await exporter.copyKeys(source, dbs);
    await file.append(format.end());
    await file.commit();
  } finally {
    progress.end();
  }
  return { ...report, keys: exporter.keyCount, libraries: exporter.libraryCount, bytes: file.sizeBytes };
}

/** Returns 0 if the node gives no estimate, for example because the user may not ask for it. */
async function estimateKeys(flags: NodeConnectionFlags, dbs: readonly number[]): Promise<number> {
  const listed = askForJson<readonly { db: number; keys: number | null }[]>(flags, ['TORC.DB', 'LIST']);
  const all = await listed.catch(fallbackOnRejection([AskError], []));
  return sumBy(all, ({ db, keys }) => (dbs.includes(db) ? (keys ?? 0) : 0));
}

/** Returns the line for standard error. */
function addLoss({ lossCounts, losses }: Report, { kind, key, detail }: DataOmittedFromExport): string {
  lossCounts[kind] = (lossCounts[kind] ?? 0) + 1;
  if (losses.length < MAX_REPORTED_LOSSES) {
    losses.push({ kind, db: key?.db ?? null, key: key === undefined ? null : toJsonBytes(key.name), detail });
  }
  return key === undefined ? detail : `key ${quoteBytes(key.name)} in database ${key.db}: ${detail}`;
}

const LOSS_TEXTS: Readonly<Record<OmittedDataKind, (keys: string, count: number) => string>> = {
  'field-expiries': (keys) => `the field expiries of ${keys}`,
  siblings: (keys) => `the older siblings of ${keys}`,
  libraries: () => 'the function libraries',
  'refused-library': (_, count) => `${count} function ${count === 1 ? 'library' : 'libraries'} that Redis would refuse`,
  unreadable: (keys) => `${keys} that could not be read`,
};

function summaryText(path: string, { keys, libraries, bytes, lossCounts }: Report): string {
  const code = libraries === 0 ? '' : ` and ${libraries} function ${libraries === 1 ? 'library' : 'libraries'}`;
  const lost = Object.entries(lossCounts).map(([kind, count]) =>
    LOSS_TEXTS[kind as OmittedDataKind](countWithNounText(count, 'key'), count),
  );
  const rest = lost.length === 0 ? '' : `Left out: ${lost.join('; ')}.\n`;
  return `Exported ${countWithNounText(keys, 'key')}${code} to ${path} (${sizeText(bytes)}).\n${rest}`;
}
