/**
 * `npm run nemesis`: runs a ring of real processes under load and faults, then heals all faults and verifies every key.
 */
import { spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import process from 'node:process';
import { FAULT_NAMES, FAULTS, type FaultName } from '@torc/testkit/nemesis/faults/faults';
import { reportLines } from '@torc/testkit/nemesis/report';
import { runNemesis } from '@torc/testkit/nemesis/run';
import { runTransfers, transferReportLines } from '@torc/testkit/nemesis/transfers/run';
import { RING_LAYOUTS } from '@torc/testkit/processes/torc-ring';
import { booleanFlag, flag, helpList, optionalFlag, parseCommandLine } from '../cli/command-line.ts';
import { anyText, integer, oneOf, positiveNumber } from '../cli/flag-parsers.ts';

const LARGE_SIZE = 80_000;

/** Transfers cost more than single commands, and share the machine with backups. */
const PACES = { mixed: { clients: 16, thinkMs: 10 }, transfers: { clients: 8, thinkMs: 250 } };

const UNSHARE = ['--map-root-user', '--mount'];

const options = await parseCommandLine({
  name: 'npm run nemesis --',
  description: 'Runs a ring of real processes under load and faults, then heals the faults and verifies every key.',
  flags: {
    workload: flag(
      '--workload <name>',
      'mixed, or transfers across slots with backups',
      oneOf(['mixed', 'transfers'] as const),
      'mixed',
    ),
    minutes: flag('--minutes <m>', 'duration; SIGTERM ends the load early, and still verifies', positiveNumber, '3'),
    seed: optionalFlag('--seed <n>', 'fixes the order, targets and durations of faults, but not their timing', anyText),
    faults: flag('--faults <list>', 'comma-separated fault names, all, or none', parseFaults, 'all'),
    longest: flag('--longest <s>', 'maximum duration of a fault', integer(1), '60'),
    nodes: flag('--nodes <n>', 'number of nodes', integer(3), '5'),
    layout: flag(
      '--layout <name>',
      'sharded, or default, which shards database 0 only with more than 3 nodes',
      oneOf(RING_LAYOUTS),
      'default',
    ),
    clients: optionalFlag(
      '--clients <n>',
      'clients per load, half at strict, half at sloppy; 16 by default, and 8 for transfers',
      integer(2),
    ),
    think: optionalFlag(
      '--think <ms>',
      "mean pause between a client's operations; 10 by default, and 250 for transfers",
      integer(0),
    ),
    backupPause: flag('--backup-pause <s>', 'transfers: pause before each backup', integer(0), '20'),
    large: flag(
      '--large <n>',
      'mixed: clients that send large transactions, scripts and commands, and a flushing one',
      integer(0),
      '2',
    ),
    calm: flag(
      '--calm <s>',
      'length of the periods without faults, in which an election fails the run; a busy machine needs 0, for no check',
      integer(0),
      '30',
    ),
    json: optionalFlag('--json <file>', 'write the report as JSON; - prints it instead of the table', anyText),
    keep: booleanFlag('--keep', 'keep data and logs even if the run passes'),
  },
  footer: `${helpList('Faults', FAULT_NAMES, (name) => FAULTS[name].summary)}

Exit codes: 0 passed; 1 a violation, a crash, a missed bound, an election without a fault or no convergence (data and
logs are kept); 2 invalid arguments.`,
});

function parseFaults(list: string): readonly FaultName[] {
  const words = (list.toLowerCase().match(/[^,\s]+/g) ?? ['']).map(oneOf(['all', 'none', ...FAULT_NAMES]));
  return FAULT_NAMES.filter((name) => words.includes('all') || words.includes(name));
}

/**
 * Re-executes this process in a mount namespace, if available. There, small file systems can be mounted without root,
 * and disappear however the run ends.
 */
function enterNamespace(): void {
  if (process.env['NEMESIS_UNSHARED'] !== undefined || spawnSync('unshare', [...UNSHARE, 'true']).status !== 0) return;
  const command = ['env', 'unshare', ...UNSHARE, process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  process.execve?.('/usr/bin/env', command, { ...process.env, NEMESIS_UNSHARED: '1' });
}

async function nemesis(): Promise<void> {
  const plan = {
    seed: options.seed ?? String(randomInt(2 ** 32)),
    seconds: options.minutes * 60,
    faults: options.faults,
    longestMs: options.longest * 1000,
    nodes: options.nodes,
    layout: options.layout,
    clients: options.clients ?? PACES[options.workload].clients,
    thinkMs: options.think ?? PACES[options.workload].thinkMs,
    backupPauseMs: options.backupPause * 1000,
    large: { flushes: options.large > 0, clients: options.large, size: LARGE_SIZE },
    calmMs: options.calm * 1000,
    keeps: options.keep,
  };
  if (plan.faults.includes('full-disk')) enterNamespace();
  const early = new AbortController();
  process.once('SIGTERM', () => early.abort());
  process.once('SIGINT', () => process.exit(130));
  const progress = (line: string): void => void process.stderr.write(`${line}\n`);
  progress(`seed ${plan.seed}`);
  const run = { ...plan, signal: early.signal, progress };
  const { report, lines } =
    options.workload === 'transfers'
      ? await runTransfers(run).then((result) => ({ report: result, lines: transferReportLines(result) }))
      : await runNemesis(run).then((result) => ({ report: result, lines: reportLines(result) }));
  const json = `${JSON.stringify(report, undefined, 2)}\n`;
  process.stdout.write(options.json === '-' ? json : `\n${lines.join('\n')}\n`);
  if (options.json !== undefined && options.json !== '-') writeFileSync(options.json, json);
  process.exitCode = report.isSound ? 0 : 1;
}

await nemesis();
