/** `torc backup`: creates, lists, verifies, restores and prunes backups and recovery points. */
import { readFile } from 'node:fs/promises';
import process from 'node:process';
import { Argument, Command, InvalidArgumentError, Option } from 'commander';
import type { BackupPlan } from '@torc/server/admin/backup-plan';
import { databaseListText, parseDatabaseList } from '@torc/server/settings/database-list';
import { AskError } from '@torc/server/net/ask-server';
import { BackupArchive } from '../backup/archive.ts';
import { BackupError } from '../backup/backup-error.ts';
import { BackupCreator } from '../backup/create.ts';
import { DirectoryTarget } from '../backup/directory-target.ts';
import { EncryptedTarget, parseKeyFile } from '../backup/encrypted-target.ts';
import { NodeConnections } from '../backup/node-connections.ts';
import { prune, type PruneOptions } from '../backup/prune.ts';
import { BackupRestorer, type RestoreOptions } from '../backup/restore.ts';
import { stateOfBackup } from '../backup/stored-state.ts';
import type { Addressing } from '../backup/s3/settings.ts';
import { chooseState, openState } from '../backup/choose-state.ts';
import { BackupFollower } from '../backup/points/follower.ts';
import { PointHistory } from '../backup/points/history.ts';
import { unfollow } from '../backup/points/unfollow.ts';
import { ScratchTarget } from '../backup/points/scratch-target.ts';
import { findDamagedPoints } from '../backup/points/verify-points.ts';
import { explainedTimeText, parseTime, spanText } from '../backup/times.ts';
import {
  coveredRangesText,
  undeliveredHintWarnings,
  restoreReportText,
  listBackups,
  backupListText,
  backupSummaryOf,
} from '../backup/summary.ts';
import type { BackupTarget } from '../backup/target.ts';
import { findDamage } from '../backup/verify.ts';
import { requireCurrentRelease } from '../backup/live-keys.ts';
import { UndoPlan, type UndoResult } from '../backup/undo/undo.ts';
import { findUndoPoints } from '../backup/undo/undo-points.ts';
import { undoFailureText, undoPlanText, undoReportOf, undoResultText } from '../backup/undo/undo-text.ts';
import type { UndoWindow } from '../backup/undo/verdict.ts';
import { confirm } from '../confirm.ts';
import { parseDatabasesArgument } from '../flags/database-list.ts';
import { integerParser, parseDuration, parseInteger } from '../flags/flag-values.ts';
import { addNodeConnectionOptions, type NodeConnectionFlags } from '../flags/node-flags.ts';
import { EXIT_FAILED, runAndPrintExpectedErrors } from '../keys/with-store.ts';
import { printJson } from '../print-json.ts';
import { sumBy } from '../sum-by.ts';
import { countWithNounText, sizeText } from '../table.ts';
import { restrictFlags } from '../flags/mode-flags.ts';
import { addExamples } from '../command-help.ts';
import { printAboveProgress, showProgress } from '../work-progress.ts';

interface BackupFlags extends NodeConnectionFlags {
  readonly full: boolean;
  readonly verify: boolean;
  readonly takeOver: boolean;
  readonly id?: string;
  readonly databases?: string;
  readonly prefix?: string;
  readonly users: boolean;
  readonly keyFile?: string;
  readonly resume: boolean;
  readonly replace: boolean;
  readonly keepLayouts: boolean;
  readonly at?: number;
  readonly from?: number;
  readonly to?: number;
  readonly db?: number;
  readonly yes: boolean;
  readonly every?: number;
  readonly keep?: PruneOptions['keep'];
  readonly dryRun: boolean;
  readonly allStores: boolean;
  readonly s3Addressing?: Addressing;
}

type Action = (archive: BackupArchive, flags: BackupFlags, link: NodeConnections) => Promise<number>;

const ACTIONS = { create, follow, list, verify, restore, undo, prune: pruneOld } as const satisfies Record<
  string,
  Action
>;

type ActionName = keyof typeof ACTIONS | 'unfollow';

const S3_LOCATION = /^s3:\/\//i;

const DEFAULT_INTERVAL_MS = 5000;
const DEFAULT_KEEP_MS: number = 7 * 86_400_000;

const SIGNALS = ['SIGINT', 'SIGTERM'] as const;

/** The options that belong to some actions only. */
function actionOptions(): (readonly [Option, readonly string[]])[] {
  const flag = (name: string, about: string): Option => new Option(name, about).default(false);
  const time = (name: string, about: string): Option =>
    new Option(name, about).argParser((text) => parseTime(text, Date.now()));
  return [
    [flag('--full', 'copy everything, instead of the changes since the newest backup'), ['create']],
    [flag('--verify', 'read the backup back before it counts, and copy damaged parts again'), ['create']],
    [flag('--take-over', 'make this store the owner of a location that belongs to another'), ['create', 'follow']],
    [
      new Option('--every <duration>', 'the interval between recovery points; defaults to 5s').argParser(parseInterval),
      ['follow'],
    ],
    [
      time(
        '--at <time>',
        'the last point or backup before this time, such as "10m ago" or 2027-01-09T14:30:05Z',
      ).conflicts('id'),
      ['restore'],
    ],
    [new Option('--id <id>', 'the backup to use; defaults to the newest'), ['verify', 'restore']],
    [
      new Option(
        '--databases <list>',
        'only these, such as 0 or 1,4-6; a restore then omits users and functions',
      ).argParser(parseDatabasesArgument),
      ['restore', 'unfollow'],
    ],
    [
      new Option('--prefix <prefix>', 'only the keys that begin with this, without users and settings').argParser(
        parsePrefix,
      ),
      ['restore', 'undo'],
    ],
    [flag('--users', 'add missing users even if the target has keys').conflicts(['databases', 'prefix']), ['restore']],
    [flag('--resume', 'accept a target that has keys, and keep them').conflicts('replace'), ['restore']],
    [flag('--replace', 'accept a target that has keys, and overwrite those that the backup has'), ['restore']],
    [flag('--keep-layouts', "do not shard or unshard the target's databases"), ['restore']],
    [
      new Option(
        '--keep <time-or-count>',
        'the time to keep restorable, such as 7d (the default of follow), or for prune a number of backups',
      ).argParser(parseKeep),
      ['follow', 'prune'],
    ],
    [flag('--all-stores', 'also count and delete the backups of other stores'), ['prune']],
    [flag('--dry-run', 'only show what would be done'), ['restore', 'undo', 'prune']],
    [time('--from <time>', 'the start of the window whose changes are undone'), ['undo']],
    [time('--to <time>', 'the end of that window, or "now"'), ['undo']],
    [new Option('--db <number>', 'only this database').argParser(integerParser(0, 255)), ['undo']],
    [flag('--yes', 'do not ask for confirmation'), ['undo', 'unfollow']],
  ];
}

function parseInterval(text: string): number {
  const intervalMs = parseDuration(text);
  if (intervalMs < 100 || intervalMs > 60_000) throw new InvalidArgumentError('expected a duration from 100ms to 1m.');
  return intervalMs;
}

/** An empty prefix is usually a variable that was not set, and would select all keys. */
function parsePrefix(text: string): string {
  if (text === '') throw new InvalidArgumentError('expected at least one character; omit the option for all keys.');
  return text;
}

function parseKeep(text: string): PruneOptions['keep'] {
  return /[a-z]$/i.test(text) ? { forMs: parseDuration(text) } : parseInteger(text, 1, 1_000_000);
}

export function backupCommand(): Command {
  const command = new Command('backup')
    .summary('back up once or continuously, restore, or undo a mistake')
    .description(
      'Back up a node or a ring while it serves, and restore the backup into a node or a ring of any size. A backup stores only the changes since the newest one in its location, and can be restored by itself. The action follow keeps running, and adds a recovery point every few seconds. With those, undo returns the keys that changed in a window of time to their earlier state, on the running store. After the last follower has been stopped for good, unfollow lists the change feeds, and stops them once you confirm. The option --databases names the feeds to stop: leave out any that other programs read. On a standalone node or with siblings, undo needs the feeds to recreate deleted keys.',
    )
    .addArgument(new Argument('<action>').choices([...Object.keys(ACTIONS), 'unfollow']))
    .argument('[location]', 'a directory, or s3://bucket/prefix; unfollow takes none')
    .option('--json', 'print the output as JSON', false);
  const options = actionOptions();
  for (const [option, actions] of options) {
    option.description = `${actions.join(', ')}: ${option.description}`;
    command.addOption(option);
  }
  command.addOption(
    new Option('--key-file <path>', 'encrypt with the first 256-bit key in this file, and decrypt with any').env(
      'TORC_BACKUP_KEY_FILE',
    ),
  );
  command.addOption(
    new Option('--s3-addressing <style>', 'whether the bucket is named in the path or in the host name')
      .choices(['path', 'virtual'])
      .env('TORC_S3_ADDRESSING'),
  );
  addNodeConnectionOptions(command);
  addExamples(command, {
    examples: [
      ['torc backup create backups', 'back up into the directory "backups"'],
      ['torc backup list backups', 'list the backups in it'],
      ['torc backup verify backups', 'read and check the newest'],
      ['torc backup restore backups --resume', 'restore the keys that are missing'],
      ['torc backup prune backups --keep 7', 'delete all but the newest seven'],
    ],
    notes: [
      'S3 credentials come from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, a profile, or the role of the pod, container or instance. Set AWS_REGION for Amazon S3, or AWS_ENDPOINT_URL for other storage.',
    ],
  });
  return command.action((action: ActionName, location: string | undefined, flags: BackupFlags) => {
    for (const [{ long = '' }, actions] of options)
      restrictFlags(command, [long], actions.includes(action), `torc backup ${actions.join(' and ')}`);
    restrictFlags(command, ['--json'], action !== 'follow', 'the other actions');
    restrictFlags(
      command,
      ['--s3-addressing'],
      S3_LOCATION.test(location ?? ''),
      'a location such as s3://bucket/prefix',
    );
    if (action === 'unfollow') {
      restrictFlags(command, ['--key-file'], false, 'actions with a location');
      if (location !== undefined) command.error('error: torc backup unfollow takes no location');
      return run(flags, (link) => stopFollowing(flags, link));
    }
    if (location === undefined) return command.error("error: missing required argument 'location'");
    return run(flags, async (link) =>
      ACTIONS[action](new BackupArchive(await withKeys(await targetAt(location, flags), flags)), flags, link),
    );
  });
}

function run(flags: BackupFlags, work: (link: NodeConnections) => Promise<number>): Promise<void> {
  return runAndPrintExpectedErrors(async () => {
    const link = new NodeConnections(flags);
    try {
      return await work(link);
    } catch (error) {
      if (!(error instanceof BackupError)) throw error;
      warn(error.message);
      return EXIT_FAILED;
    } finally {
      link.close();
    }
  });
}

async function targetAt(location: string, flags: BackupFlags): Promise<BackupTarget> {
  if (S3_LOCATION.test(location)) {
    const { S3Target } = await import('../backup/s3/s3-target.ts');
    return S3Target.open(location, { addressing: flags.s3Addressing, note: warn });
  }
  if (location.trim() !== '' && !/^[a-z][a-z0-9]+:\//i.test(location)) return new DirectoryTarget(location);
  throw new InvalidArgumentError('invalid location: expected a directory, or s3://bucket/prefix');
}

async function withKeys(target: BackupTarget, { keyFile }: BackupFlags): Promise<BackupTarget> {
  if (keyFile === undefined) return target;
  const text = await readFile(keyFile, 'utf8').catch((error: unknown) => {
    throw new BackupError(`cannot read the key file: ${(error as Error).message}`);
  });
  return new EncryptedTarget(target, parseKeyFile(text, keyFile));
}

async function create(archive: BackupArchive, flags: BackupFlags, link: NodeConnections): Promise<number> {
  const line = showProgress('backing up', () => creation.progress);
  const options = { isFull: flags.full, verifies: flags.verify, takesOver: flags.takeOver, note: warn };
  const creation: BackupCreator = new BackupCreator(link, archive, options);
  cancelOnSignal(link, archive.target);
  const summary = backupSummaryOf(await creation.run().finally(() => line.end()));
  const { id, keys, dataBytes, addedBytes, hints } = summary;
  const text = `created the backup ${id}: ${countWithNounText(keys, 'key')}, ${sizeText(dataBytes)} of data, ${sizeText(addedBytes)} added`;
  printReport(flags, { ...summary, transferredBytes: link.transferredBytes, pauseMs: creation.pauseMs }, text);
  for (const warning of undeliveredHintWarnings(summary)) warn(warning);
  return Object.keys(hints).length > 0 ? EXIT_FAILED : 0;
}

async function follow(archive: BackupArchive, flags: BackupFlags, link: NodeConnections): Promise<number> {
  const { every: intervalMs = DEFAULT_INTERVAL_MS, keep = { forMs: DEFAULT_KEEP_MS }, takeOver: takesOver } = flags;
  if (typeof keep === 'number')
    throw new InvalidArgumentError(`follow keeps a time: add a unit, such as --keep ${keep}d`);
  const report = (line: string): void => void process.stdout.write(`${printable(line)}\n`);
  const follower = new BackupFollower(link, archive, { intervalMs, keepMs: keep.forMs, takesOver, report, warn });
  const stop = (): void => {
    for (const signal of SIGNALS) process.off(signal, stop);
    follower.stop();
    archive.target.hurry?.('stopped by a signal');
  };
  for (const signal of SIGNALS) process.on(signal, stop);
  report(
    `following into ${archive.target.location}: a recovery point every ${intervalMs / 1000}s, kept for ${spanText(keep.forMs)}`,
  );
  await follower.run();
  report('stopped; the change feeds keep running for a restart: to end them, run torc backup unfollow');
  return 0;
}

async function stopFollowing(flags: BackupFlags, link: NodeConnections): Promise<number> {
  const databases = flags.databases === undefined ? undefined : parseDatabaseList(flags.databases);
  const report = await unfollow(link, databases, async (chosen) => {
    if (flags.yes) return true;
    warn(
      `this stops the change feed of database ${databaseListText(chosen)}, also for any other program that reads it`,
    );
    return !flags.json && (await confirm('Proceed?')) === true;
  });
  const { stopped, kept, unreached } = report;
  const lines = [
    stopped.length === 0
      ? 'there is no change feed to stop'
      : `stopped the change feed of database ${databaseListText(stopped)}; a follower that still runs starts it again`,
    ...(kept.length === 0 ? [] : [`kept the change feed of database ${databaseListText(kept)}`]),
  ];
  printReport(flags, report, lines.join('\n'));
  if (unreached.length === 0) return 0;
  warn(`cannot reach ${unreached.join(', ')}, which may raise TorcRecoveryPointOld: repeat this command later`);
  return EXIT_FAILED;
}

async function list(archive: BackupArchive, flags: BackupFlags): Promise<number> {
  const [backups, history] = [await listBackups(archive), await PointHistory.read(archive)];
  const texts = [
    backups.length === 0 ? `there is no backup in ${archive.target.location}` : backupListText(backups).trimEnd(),
    ...(history.isEmpty ? [] : [coveredRangesText(history, Date.now())]),
  ];
  const { ranges: covered, missingNewestMs } = history;
  printReport(flags, { backups, covered, missingNewestMs }, texts.join('\n\n'));
  return missingNewestMs !== undefined || backups.some(({ state }) => state === 'damaged') ? EXIT_FAILED : 0;
}

async function verify(archive: BackupArchive, flags: BackupFlags): Promise<number> {
  const manifest = await archive.choose(flags.id);
  const summary = backupSummaryOf(manifest);
  const own = await withProgress('verifying', summary.dataBytes, (add) => findDamage(archive, manifest.shares, add));
  const verdicts = [
    `the backup ${manifest.id} is ${own.length === 0 ? `intact: ${countWithNounText(summary.keys, 'key')}` : 'damaged'}`,
  ];
  const problems = new Set(own);
  const history = flags.id === undefined ? await PointHistory.read(archive) : undefined;
  if (history?.isEmpty === false) {
    const totalBytes = sumBy(history.points, ({ sizeBytes }) => sizeBytes);
    const found = await withProgress('verifying points', totalBytes, (add) => findDamagedPoints(archive, history, add));
    for (const problem of found) problems.add(problem);
    const count = countWithNounText(history.restorable.length, 'point');
    verdicts.push(`the recovery points are ${found.length === 0 ? `intact: ${count}` : 'damaged'}`);
  }
  // Only this time can show a stale copy of the location, or points that were deleted with their receipts.
  const verifiedUntilMs = Math.max(
    manifest.point?.timeMs ?? manifest.startedMs,
    history?.restorable.at(-1)?.timeMs ?? 0,
  );
  if (history !== undefined && (history.points.length > 0 || manifest.point !== undefined)) {
    const time = explainedTimeText(verifiedUntilMs, Date.now());
    verdicts.push(`verified up to ${time}: the location has no later change that can be restored`);
  }
  const report = { ...summary, verifiedUntilMs, problems: [...problems] };
  printReport(flags, report, [...problems, ...verdicts].join('\n'));
  return problems.size === 0 ? 0 : EXIT_FAILED;
}

async function restore(archive: BackupArchive, flags: BackupFlags, link: NodeConnections): Promise<number> {
  if (flags.at !== undefined) warn(`--at is ${explainedTimeText(flags.at, Date.now())}`);
  const choice = await chooseState(archive, flags.id, flags.at);
  const options: RestoreOptions = {
    databases: flags.databases === undefined ? undefined : parseDatabaseList(flags.databases),
    prefix: flags.prefix === undefined ? undefined : Buffer.from(flags.prefix),
    existing: flags.replace ? 'replace' : flags.resume ? 'keep' : 'refuse',
    keepsLayouts: flags.keepLayouts,
    addsUsers: flags.users,
  };
  // An unsuitable target is refused before the long verification. `write` checks it again.
  const pointMs = choice.lineage?.points.at(-1)?.timeMs;
  const outline = stateOfBackup(archive, choice.manifest);
  await new BackupRestorer(link, { ...outline, timeMs: pointMs ?? outline.timeMs }, options).check();
  if (pointMs !== undefined || flags.at !== undefined)
    warn(
      `chose ${pointMs === undefined ? outline.name : `the recovery point ${explainedTimeText(pointMs, Date.now())}`}`,
    );
  for (const warning of choice.warnings) warn(warning);
  await using scratch = new ScratchTarget();
  const state = await openState(archive, scratch, choice, options.databases, withProgress);
  const restoration = new BackupRestorer(link, state, options);
  const totalBytes = sumBy(restoration.shares, ({ dataBytes }) => dataBytes);
  cancelOnSignal(link, archive.target);
  const report = await (flags.dryRun
    ? withProgress('counting', totalBytes, (add) => restoration.preview(add))
    : withProgress('restoring', totalBytes, (add) => restoration.write(add)));
  printReport(flags, { ...report, pointMs }, restoreReportText(state.name, report, flags.dryRun));
  for (const warning of [...report.problems, ...report.notes]) warn(warning);
  return report.problems.length === 0 ? 0 : EXIT_FAILED;
}

async function undo(archive: BackupArchive, flags: BackupFlags, link: NodeConnections): Promise<number> {
  const { from: fromMs, to: toMs, db, json } = flags;
  if (fromMs === undefined || toMs === undefined)
    throw new InvalidArgumentError('name the window to undo, such as --from "10m ago" --to "5m ago"');
  warn(`--from is ${explainedTimeText(fromMs, Date.now())}`);
  warn(`--to is ${explainedTimeText(toMs, Date.now())}`);
  if (fromMs >= toMs) throw new InvalidArgumentError('--from must be earlier than --to');
  const store = await link.firstPlan();
  requireCurrentRelease(store, 'torc backup undo');
  if (db !== undefined && !store.databases.some((one) => one.db === db))
    throw new BackupError(`there is no database ${db}`);
  const options = { fromMs, toMs, db, prefix: flags.prefix === undefined ? undefined : Buffer.from(flags.prefix) };
  const points = await findUndoPoints(link, archive, options, warn);
  await using scratch = new ScratchTarget();
  const plan = await withProgress('comparing', undefined, (onRead) =>
    UndoPlan.make(link, { archive, scratch, onRead }, points, options),
  );
  const pointMs = points.before.timeMs;
  if (!json) process.stdout.write(`${printable(undoPlanText(pointMs, plan.lists, Date.now()))}\n`);
  const isWanted = plan.changeCount > 0 && !flags.dryRun;
  const isConfirmed = isWanted && (flags.yes || (!json && (await confirm('Proceed?')) === true));
  const result = isConfirmed ? await applyUndo(plan, link, archive, options) : undefined;
  const unchanged = plan.changeCount === 0 ? 'There is nothing to undo.' : 'Nothing was changed.';
  printReport(flags, undoReportOf(options, pointMs, plan.lists, result), result ? undoResultText(result) : unchanged);
  if (isWanted && !isConfirmed && (json || !process.stdin.isTTY)) warn('to undo without confirmation, add --yes');
  for (const problem of result?.problems ?? []) warn(problem);
  return isWanted === isConfirmed && (result?.problems.length ?? 0) === 0 ? 0 : EXIT_FAILED;
}

async function applyUndo(
  plan: UndoPlan,
  link: NodeConnections,
  { target }: BackupArchive,
  window: UndoWindow,
): Promise<UndoResult> {
  cancelOnSignal(link, target);
  try {
    return await withProgress('undoing', undefined, (add) => plan.apply(add));
  } catch (error) {
    if (!(error instanceof BackupError)) throw error;
    throw new BackupError(undoFailureText(error.message, window));
  }
}

async function pruneOld(archive: BackupArchive, flags: BackupFlags, link: NodeConnections): Promise<number> {
  const { keep, dryRun: isDryRun, allStores: isForAllStores } = flags;
  if (keep === undefined)
    throw new InvalidArgumentError(
      'say how many backups to keep, such as --keep 7, or for how long, such as --keep 7d',
    );
  const plan = isForAllStores ? undefined : await planIfAnswered(link);
  const report = await prune(archive, { keep, isDryRun, isForAllStores, plan, nowMs: Date.now() });
  const verb = isDryRun ? 'would delete' : 'deleted';
  const points =
    report.deletedPoints > 0 ? [`${verb} ${countWithNounText(report.deletedPoints, 'recovery point')}`] : [];
  const total = `${verb} ${sizeText(report.freedBytes)}, keeping ${countWithNounText(report.kept.length, 'backup')}`;
  printReport(flags, report, [...report.deleted.map((id) => `${verb} ${id}`), ...points, total].join('\n'));
  const otherCount = report.ofOtherStores.length;
  if (otherCount > 0)
    warn(`kept ${countWithNounText(otherCount, 'backup')} of other stores: --all-stores includes them`);
  if (report.locked.length > 0)
    warn(`kept ${countWithNounText(report.locked.length, 'backup')} that the bucket has locked: prune again later`);
  if (archive.target.keepsDeletedFiles === true)
    warn('the bucket keeps deleted files as old versions: only a lifecycle rule for those frees the space');
  return 0;
}

/** Pruning must work without a node, because it may be needed to free the disk on which the node has stopped. */
async function planIfAnswered(link: NodeConnections): Promise<BackupPlan | undefined> {
  try {
    return await link.firstPlan();
  } catch (error) {
    if (!(error instanceof AskError)) throw error;
    warn(`cannot check that the location belongs to the node's store: ${error.message}`);
    return undefined;
  }
}

/**
 * Lets the action clean up and report, and then ends the process by the same signal, so that a calling script also
 * stops. A second signal ends it at once.
 */
function cancelOnSignal(link: NodeConnections, target: BackupTarget): void {
  const cancel = (signal: NodeJS.Signals): void => {
    for (const one of SIGNALS) process.off(one, cancel);
    process.once('exit', () => process.kill(process.pid, signal));
    link.cancel();
    target.hurry?.('stopped by a signal');
  };
  for (const signal of SIGNALS) process.on(signal, cancel);
}

function withProgress<T>(
  label: string,
  totalBytes: number | undefined,
  work: (add: (sizeBytes: number) => void) => Promise<T>,
): Promise<T> {
  const state = { doneBytes: 0, totalBytes };
  const line = showProgress(label, () => state);
  return work((sizeBytes) => (state.doneBytes += sizeBytes)).finally(() => line.end());
}

function printReport({ json }: BackupFlags, report: unknown, text: string): void {
  if (json) printJson(report);
  else process.stdout.write(`${printable(text.trimEnd())}\n`);
}

function warn(text: string): void {
  printAboveProgress(`torc: ${printable(text)}`);
}

/** Names in a manifest or in a server's reply must not control the terminal. */
function printable(text: string): string {
  return text.replaceAll(/[^\P{Cc}\n]/gu, '?');
}
