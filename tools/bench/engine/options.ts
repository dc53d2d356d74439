/** The options of `npm run bench -- engine`, and their help. */
import { parseArgs } from 'node:util';
import { parseChoices, parseList, parseInteger } from '../arguments.ts';
import { runArguments, type RunOptions, runOptions, STRING_OPTION } from '../run-options.ts';
import { minValueBytes } from './data.ts';
import { workloadNames, workloads, type WorkloadName } from './workloads.ts';
import { storeDescriptions, storeNames, type StoreName } from './stores/names.ts';

/** The options of the engine benchmark. Fill workloads ignore `seconds`, and run until all keys are written. */
export interface EngineBenchOptions extends RunOptions {
  /** Number of keys with 100-byte values. Larger values get fewer keys. */
  readonly keys: number;
  readonly values: readonly number[];
  readonly rows: readonly WorkloadName[];
  readonly stores: readonly StoreName[];
}

const full = { rounds: 5, seconds: 2, keys: 300_000, values: '100,1024,10240' };
const quick = { rounds: 2, seconds: 0.4, keys: 20_000, values: '100' };

export const engineHelp = `npm run bench -- engine [options]

Torc's engine beside the stores that a Node program would embed instead: each in a process of its own, in alternating
rounds. Every value that is read is checked.

  --rounds N     rounds (${full.rounds})
  --seconds S    length of one measurement (${full.seconds})
  --keys N       keys in the rows of 100 bytes, fewer for larger values (${full.keys})
  --quick        ${quick.rounds} rounds of ${quick.seconds} s, ${quick.keys} keys: to see that it runs, not to quote
  --values LIST  sizes of the value in bytes; all rows at 100, some at others (${full.values})
  --rows LIST    which rows (all of them)
  --stores LIST  who takes part (all of them)
  --json FILE    where the numbers go (build/bench/engine.json)
  --dir FOLDER   where the stores keep their data, on a real disk (build/bench)
  --help         this

Rows:
${workloadNames.map((name) => `  ${name.padEnd(9)} ${workloads[name].about}`).join('\n')}

Stores:
${storeNames.map((name) => `  ${name.padEnd(14)} ${storeDescriptions[name]}`).join('\n')}
`;

/** Returns undefined for `--help`. Throws a user-facing error for invalid arguments. */
export function parseEngineOptions(args: readonly string[]): EngineBenchOptions | undefined {
  const { values } = parseArgs({
    args: [...args],
    options: {
      ...runArguments,
      keys: STRING_OPTION,
      values: STRING_OPTION,
      rows: STRING_OPTION,
      stores: STRING_OPTION,
    },
  });
  if (values.help) return undefined;
  const base = values.quick ? quick : full;
  return {
    ...runOptions('engine', values, base),
    keys: parseInteger('--keys', values.keys ?? String(base.keys), 1000, 100_000_000),
    values: parseList(values.values ?? base.values).map((item) =>
      parseInteger('--values', item, minValueBytes, 1024 * 1024),
    ),
    rows: parseChoices('--rows', values.rows, workloadNames),
    stores: parseChoices('--stores', values.stores, storeNames),
  };
}
