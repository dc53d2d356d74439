/** `torc fsck`: verifies every file in a data directory, without modifying it. */
import process from 'node:process';
import { UnknownFormatError } from '@torc/base/errors';
import { NativeCompressor } from '@torc/server/ports/compressor-native';
import { describeHolder, type LockHolder } from '@torc/server/directory/lock-holder';
import { type DamagedStateFile, damagedStateFiles } from '@torc/server/directory/state-files';
import type { Finding } from '@torc/storage/inspect/findings';
import { fsckDirectory, type FsckCounts, type FsckReport } from '@torc/storage/inspect/fsck';
import { Command } from 'commander';
import { checkCollectionsOnDisk, NO_COLLECTION_FSCK_FINDINGS } from '../inspect-text/collection-findings.ts';
import { EXIT_DAMAGED, EXIT_CANNOT_EXAMINE_DIRECTORY, wrapDataDirectoryCommand, EXIT_NO_DAMAGE } from '../offline.ts';
import { printJson } from '../print-json.ts';
import type { ReadOnlyDisk } from '../read-only-disk.ts';
import { countWithNounText, sizeText } from '../table.ts';
import { addExamples } from '../command-help.ts';
import { colourText, byteProgressText, createStatusLine, type Colour } from '../terminal.ts';

interface FsckFlags {
  readonly json: boolean;
  readonly progress: boolean;
  readonly force: boolean;
}

interface Report extends FsckReport {
  readonly checked: FsckCounts & { readonly collections: number; readonly pages: number };
}

export function fsckCommand(): Command {
  const command = new Command('fsck')
    .summary('check a data directory for damage')
    .description(
      'Check every file, record and collection in a data directory for damage. The directory is not modified.',
    )
    .argument('<directory>', 'data directory of a stopped node, or a copy of one')
    .option('--json', 'print the report as JSON', false)
    .option('--no-progress', 'do not show progress on standard error')
    .option(
      '--force',
      'check even if a node is using the directory; writes in progress may be mistaken for damage',
      false,
    );
  addExamples(command, {
    examples: [
      ['torc fsck ./data/node-1', 'stop the node first'],
      ['torc fsck ./data/node-1 --json | jq .errors', ''],
    ],
    notes: [
      'Each finding includes an explanation and a suggested action. The check also works on a read-only directory.',
    ],
  });
  return command.action(wrapDataDirectoryCommand(fsck));
}

function fsck(directory: string, disk: ReadOnlyDisk, flags: FsckFlags, user: LockHolder | undefined): number {
  if (user !== undefined && !flags.force) {
    process.stderr.write(
      `torc: ${directory} is in use by ${describeHolder(user)}: stop the node first, or use --force\n`,
    );
    return EXIT_CANNOT_EXAMINE_DIRECTORY;
  }
  const line = createStatusLine(flags.progress);
  const data = fsckDirectory(disk, new NativeCompressor(), (done, total) =>
    line.show(() => byteProgressText(done, total)),
  );
  // Damaged files would only be reported a second time, as missing pages.
  const { findings, ...counts } = data.errors.length === 0 ? checkCollectionsOnDisk(disk) : NO_COLLECTION_FSCK_FINDINGS;
  const all = [...findings, ...damagedStateFiles(disk).map(stateFileFinding)];
  const found = (severity: Finding['severity']): Finding[] => all.filter((one) => one.severity === severity);
  const report: Report = {
    errors: [...data.errors, ...found('error')],
    warnings: [...data.warnings, ...found('warning')],
    notes: [...data.notes, ...found('note')],
    checked: { ...data.checked, ...counts },
  };
  line.end();
  if (flags.json) printJson({ directory, inUseBy: user?.pid ?? null, ...report });
  else process.stdout.write(fsckText(directory, report));
  return report.errors.length === 0 ? EXIT_NO_DAMAGE : EXIT_DAMAGED;
}

function stateFileFinding({ file, damage }: DamagedStateFile): Finding {
  const isNeeded = file.preventsStart !== undefined;
  return {
    severity: isNeeded ? 'error' : 'warning',
    path: damage.path,
    offset: damage.offset,
    detail: damage.message.replace(/^.*? at byte \d+: /, ''),
    means: `The file holds ${file.holds}, and the node ${isNeeded ? 'will not start' : 'ignores it'} while it is damaged`,
    next: damage instanceof UnknownFormatError ? 'Use the release that wrote it.' : `${file.remedy}.`,
  };
}

function fsckText(directory: string, { errors, warnings, notes, checked }: Report): string {
  const all = [...errors, ...warnings, ...notes];
  const counts = [
    countWithNounText(checked.tables, 'table'),
    countWithNounText(checked.blocks, 'block'),
    countWithNounText(checked.entries, 'entry').replace(/entrys$/, 'entries'),
    countWithNounText(checked.segments, 'log segment'),
    countWithNounText(checked.batches, 'batch').replace(/batchs$/, 'batches'),
    ...(checked.collections + checked.pages > 0
      ? [countWithNounText(checked.collections, 'collection'), countWithNounText(checked.pages, 'page')]
      : []),
    sizeText(checked.bytes),
  ];
  const verdict = `${countWithNounText(errors.length, 'error')}, ${countWithNounText(warnings.length, 'warning')}, ${countWithNounText(notes.length, 'note')}`;
  const found = all.map((finding) => `${findingText(finding)}\n`).join('');
  const isSound = errors.length === 0;
  return `${directory}: ${counts.join(', ')}\n\n${found}${colourText(isSound ? 'green' : 'red', verdict)}\n`;
}

const COLOURS: Readonly<Record<Finding['severity'], Colour>> = { error: 'red', warning: 'yellow', note: 'bold' };
const INDENT = '         ';

function findingText({ severity, path, offset, detail, means, next }: Finding): string {
  const where = `${path === '' ? 'the directory' : path}${offset === undefined ? '' : ` at byte ${offset}`}`;
  const head = `${colourText(COLOURS[severity], severity.padEnd(INDENT.length - 1))} ${where}`;
  return [head, `${INDENT}${detail}.`, `${INDENT}${means}.`, `${INDENT}Next: ${next}`]
    .map((line) => `${line}\n`)
    .join('');
}
