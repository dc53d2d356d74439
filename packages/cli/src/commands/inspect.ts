/** `torc inspect`: shows the contents of a data directory, or of one file in it, without modifying it. */
import process from 'node:process';
import { DiskError } from '@torc/base/errors';
import { NativeCompressor } from '@torc/server/ports/compressor-native';
import { describeHolder, type LockHolder } from '@torc/server/directory/lock-holder';
import { SystemRandom } from '@torc/server/ports/random-system';
import { logSegmentFileName, manifestName } from '@torc/storage/commit-log/names';
import { inspectDirectory } from '@torc/storage/inspect/directory-report';
import { newestManifest } from '@torc/storage/inspect/files';
import type { InspectPorts } from '@torc/storage/inspect/inspect-ports';
import { inspectLog, type LogReport } from '@torc/storage/inspect/log-report';
import { inspectManifest, type ManifestReport } from '@torc/storage/inspect/manifest-report';
import { inspectTable, type TableReport } from '@torc/storage/inspect/table-report';
import { tableName } from '@torc/storage/sstable/names';
import { Command, Option } from 'commander';
import { integerParser } from '../flags/flag-values.ts';
import { dataDirectoryReportText } from '../inspect-text/directory-text.ts';
import { commitLogReportText } from '../inspect-text/log-text.ts';
import { manifestText } from '../inspect-text/manifest-text.ts';
import { sstableReportText } from '../inspect-text/table-text.ts';
import { EXIT_DAMAGED, EXIT_CANNOT_EXAMINE_DIRECTORY, wrapDataDirectoryCommand, EXIT_NO_DAMAGE } from '../offline.ts';
import { printJson } from '../print-json.ts';
import type { ReadOnlyDisk } from '../read-only-disk.ts';
import { addExamples } from '../command-help.ts';

interface InspectFlags {
  readonly table?: number;
  readonly log?: number;
  readonly manifest: boolean;
  readonly entries: number;
  readonly json: boolean;
}

/** Blocks sampled per table when inspecting a whole directory: enough for a quick overview. */
const SAMPLE_BLOCKS = 256;
const SAMPLE_PROBES = 10_000;
const TABLE_PROBES = 100_000;
const parseNumber = integerParser(0, 0xffff_ffff);

export function inspectCommand(): Command {
  const table = new Option('--table <number>', 'show one table, reading all of its blocks');
  const log = new Option('--log <number>', 'show one segment of the commit log');
  const manifest = new Option(
    '--manifest',
    'show each change recorded in the manifest (the list of table files)',
  ).default(false);
  const command = new Command('inspect')
    .summary('show the contents of a data directory')
    .description(
      'Show the contents of a data directory: manifest, tables, filters, log. The directory is not modified.',
    )
    .argument('<directory>', 'data directory of a stopped node, or a copy of one')
    .addOption(table.argParser(parseNumber).conflicts(['log', 'manifest']))
    .addOption(log.argParser(parseNumber).conflicts(['manifest']))
    .addOption(manifest)
    .option('--entries <count>', 'number of entries to show', parseNumber, 0)
    .option('--json', 'print the report as JSON', false);
  addExamples(command, {
    examples: [
      ['torc inspect ./data/node-1', 'show an overview, sampling each table'],
      ['torc inspect ./data/node-1 --log 1 --entries 20', ''],
      ['torc inspect ./data/node-1 --manifest', ''],
    ],
    notes: ['For a complete check, use torc fsck.'],
  });
  return command.action(wrapDataDirectoryCommand(inspect));
}

function inspect(directory: string, disk: ReadOnlyDisk, flags: InspectFlags, user: LockHolder | undefined): number {
  if (user !== undefined) {
    process.stderr.write(
      `torc: ${directory} is in use by ${describeHolder(user)}: its writes may be reported as damage while they are in progress\n`,
    );
  }
  const ports = { disk, compressor: new NativeCompressor(), random: new SystemRandom() };
  if (flags.entries > 0 && flags.table === undefined && flags.log === undefined) {
    process.stderr.write('torc: --entries needs --table or --log\n');
    return EXIT_CANNOT_EXAMINE_DIRECTORY;
  }
  if (flags.table !== undefined) {
    requireFile(disk, tableName(flags.table));
    return showTable(ports, flags, flags.table);
  }
  if (flags.log !== undefined) {
    requireFile(disk, logSegmentFileName(flags.log));
    const report = inspectLog(disk, flags.log, { entries: flags.entries });
    return show(flags, report, commitLogReportText, logIsDamaged(report));
  }
  const newest = newestManifest(disk);
  if (flags.manifest) {
    requireFile(disk, manifestName(newest ?? 1));
    const report = inspectManifest(disk, newest ?? 1);
    return show(flags, report, manifestText, manifestIsDamaged(report));
  }
  const report = inspectDirectory(ports, { blocks: SAMPLE_BLOCKS, probes: SAMPLE_PROBES, entries: 0 });
  const isDamaged =
    report.tables.some(tableIsDamaged) ||
    report.logs.some(logIsDamaged) ||
    (report.manifest !== undefined && manifestIsDamaged(report.manifest));
  return show(flags, { directory, ...report }, (shown) => dataDirectoryReportText(directory, shown), isDamaged);
}

/** Requesting a file that does not exist is a usage error, and must not be reported as damage. */
function requireFile(disk: ReadOnlyDisk, path: string): void {
  if (!disk.list('').includes(path)) throw new DiskError('missing', path, 'there is no such file');
}

function showTable(ports: InspectPorts, flags: InspectFlags, number: number): number {
  const newest = newestManifest(ports.disk);
  const contents = newest === undefined ? undefined : inspectManifest(ports.disk, newest).contents;
  const options = { blocks: Number.POSITIVE_INFINITY, probes: TABLE_PROBES, entries: flags.entries };
  const report = inspectTable(ports, number, options, contents);
  return show(flags, report, (shown) => sstableReportText(shown, contents?.tables.get(number)), tableIsDamaged(report));
}

function show<R>(flags: InspectFlags, report: R, text: (report: R) => string, isDamaged: boolean): number {
  if (flags.json) printJson(report);
  else process.stdout.write(text(report));
  return isDamaged ? EXIT_DAMAGED : EXIT_NO_DAMAGE;
}

function tableIsDamaged({ problem, damaged }: TableReport): boolean {
  return problem !== undefined || damaged.length > 0;
}

function logIsDamaged({ problem, end, malformed }: LogReport): boolean {
  return problem !== undefined || end === 'damaged' || malformed.length > 0;
}

function manifestIsDamaged({ problem, misfit, reading }: ManifestReport): boolean {
  return problem !== undefined || misfit !== undefined || reading?.end === 'damaged';
}
