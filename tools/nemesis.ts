/**
 * `npm run nemesis`: runs a ring of real processes under load and faults, then heals all faults and verifies every key.
 */
import { spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { FAULT_NAMES, FAULTS, type FaultName } from '@torc/testkit/nemesis/faults/faults';
import { reportLines } from '@torc/testkit/nemesis/report';
import { runNemesis } from '@torc/testkit/nemesis/run';
import { parseMinutesOption, parseIntegerOption } from './sim/numeric-options.ts';

const help = `npm run nemesis -- [options]

  --minutes M      duration (default: 3); SIGTERM ends the load early, and the ring is still verified
  --seed N         fixes the order, targets and durations of the faults; exact timing depends on the machine
  --faults LIST    comma-separated fault names, all, or none (default: all)
  --longest S      maximum duration of a fault, in seconds (default: 60)
  --nodes K        number of nodes (default: 5)
  --clients C      clients in each of the two workloads, half at strict and half at quorum (default: 16)
  --think MS       mean pause between a client's operations (default: 10)
  --large C        clients that send large transactions, scripts and commands (default: 2)
  --calm S         length of the periods without faults, in which an election fails the run (default: 30);
                   0 turns this check off, which a busy machine needs
  --json FILE      write the report as JSON; - prints it instead of the table
  --keep           keep data and logs even if the run passes
  --help           show this help

Faults:
${FAULT_NAMES.map((name) => `  ${name.padEnd(17)}${FAULTS[name].summary}`).join('\n')}

Exit codes: 0 passed; 1 a violation, a crash, an election without a fault or no convergence (data and logs are kept);
2 invalid arguments.
`;

const LARGE_SIZE = 80_000;

const UNSHARE = ['--map-root-user', '--mount'];

const text = { type: 'string' } as const;
const flag = { type: 'boolean', default: false } as const;
const options = {
  minutes: text,
  seed: text,
  faults: text,
  longest: text,
  nodes: text,
  clients: text,
  think: text,
  large: text,
  calm: text,
  json: text,
  keep: flag,
  help: flag,
};

type Values = ReturnType<typeof parseArgs<{ options: typeof options }>>['values'];

function refuse(message: string): never {
  process.stderr.write(`${message}\n`);
  process.exit(2);
}

function parsed(): Values {
  try {
    return parseArgs({ options }).values;
  } catch (error) {
    return refuse(`${(error as Error).message}; --help lists the options`);
  }
}

function faultsOf(list: string = 'all'): readonly FaultName[] {
  const words = list.toLowerCase().match(/[^,\s]+/g) ?? [''];
  const wrong = words.find((word) => !['all', 'none', ...FAULT_NAMES].includes(word));
  if (wrong !== undefined)
    refuse(`unknown fault '${wrong}'. --faults takes all, none, or any of: ${FAULT_NAMES.join(',')}`);
  return FAULT_NAMES.filter((name) => words.includes('all') || words.includes(name));
}

/**
 * Re-executes this process in a mount namespace, if available. There, small file systems can be mounted without root,
 * and disappear however the run ends.
 */
function enterNamespace(): void {
  if (process.env['NEMESIS_UNSHARED'] !== undefined || spawnSync('unshare', [...UNSHARE, 'true']).status !== 0) return;
  const command = ['env', 'unshare', ...UNSHARE, process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  const { execve } = process as { execve?: (file: string, args: readonly string[], env: NodeJS.ProcessEnv) => never };
  execve?.('/usr/bin/env', command, { ...process.env, NEMESIS_UNSHARED: '1' });
}

async function nemesis(values: Values): Promise<void> {
  const plan = {
    seed: values.seed ?? String(randomInt(2 ** 32)),
    seconds: parseMinutesOption(values.minutes, 3) * 60,
    faults: faultsOf(values.faults),
    longestMs: parseIntegerOption('longest', values.longest, 60, 1) * 1000,
    nodes: parseIntegerOption('nodes', values.nodes, 5, 3),
    clients: parseIntegerOption('clients', values.clients, 16, 2),
    thinkMs: parseIntegerOption('think', values.think, 10),
    large: { clients: parseIntegerOption('large', values.large, 2), size: LARGE_SIZE },
    calmMs: parseIntegerOption('calm', values.calm, 30) * 1000,
    keeps: values.keep,
  };
  if (plan.faults.includes('full-disk')) enterNamespace();
  const early = new AbortController();
  process.once('SIGTERM', () => early.abort());
  process.once('SIGINT', () => process.exit(130));
  const progress = (line: string): void => void process.stderr.write(`${line}\n`);
  progress(`seed ${plan.seed}`);
  const report = await runNemesis({ ...plan, signal: early.signal, progress });
  const json = `${JSON.stringify(report, undefined, 2)}\n`;
  process.stdout.write(values.json === '-' ? json : `\n${reportLines(report).join('\n')}\n`);
  if (values.json !== undefined && values.json !== '-') writeFileSync(values.json, json);
  process.exitCode = report.isSound ? 0 : 1;
}

const values = parsed();
if (values.help) process.stdout.write(help);
else await nemesis(values);
