/**
 * `npm run nemesis`: a ring of real processes under load, killed and stopped at random for so many minutes; then everything
 * heals, and every key is judged. Exit code 0: nothing lost, stale at strict, forged or out of order; 1: something was,
 * and the data stay; 2: the command was not understood.
 */
import { randomInt } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { reportLines } from '../packages/server/test/nemesis/report.ts';
import { runNemesis } from '../packages/server/test/nemesis/run.ts';
import { minutesOf, wholeNumber } from './sim/whole-number.ts';

const help = `npm run nemesis -- [options]

  --minutes M      for so long (1)
  --seed N         what is done to whom; when it strikes depends on the machine
  --nodes K        so many processes (5)
  --clients C      so many clients for each of the two loads, half at strict and half at quorum (16)
  --think MS       between two operations of a client, on average (10)
  --json FILE      the report as data; - prints it instead of the table
  --help           this
`;

const text = { type: 'string' } as const;
const { values } = parseArgs({
  options: {
    minutes: text,
    seed: text,
    nodes: text,
    clients: text,
    think: text,
    json: text,
    help: { type: 'boolean', default: false },
  },
});

async function nemesis(): Promise<void> {
  const seed = values.seed ?? String(randomInt(2 ** 32));
  process.stderr.write(`seed ${seed}\n`);
  const report = await runNemesis({
    seed,
    seconds: minutesOf(values.minutes, 1) * 60,
    nodes: wholeNumber('nodes', values.nodes, 5, 3),
    clients: wholeNumber('clients', values.clients, 16, 2),
    thinkMs: wholeNumber('think', values.think, 10),
    progress: (line) => process.stderr.write(`${line}\n`),
  });
  const json = `${JSON.stringify(report, undefined, 2)}\n`;
  if (values.json === '-') process.stdout.write(json);
  else process.stdout.write(`\n${reportLines(report).join('\n')}\n`);
  if (values.json !== undefined && values.json !== '-') writeFileSync(values.json, json);
  process.exitCode = report.isSound ? 0 : 1;
}

if (values.help) process.stdout.write(help);
else await nemesis();
