/** The options of `npm run bench -- import`, and their help. */
import { parseArgs } from 'node:util';
import { parseInteger } from '../arguments.ts';
import { redisArguments, redisHelp, type RedisPrograms, redisPrograms } from '../redis-programs.ts';
import { runArguments, type RunOptions, runOptions, STRING_OPTION } from '../run-options.ts';

export interface ImportBenchOptions extends RunOptions {
  readonly megabytes: number;
  readonly valueBytes: number;
  readonly profileFolder: string | undefined;
  readonly programs: RedisPrograms;
}

const full = { rounds: 3, seconds: 1, megabytes: 1000 };
const quick = { rounds: 1, seconds: 1, megabytes: 10 };

export const importHelp = `npm run bench -- import [options]

How fast torc import loads an RDB file of strings into a ring of three, and its peak memory. It is compared with
redis-cli --pipe, which loads the same keys into redis-server with two replicas and appendfsync always, and does not
wait for them. Each round starts empty servers. Redis needs about four times the data's size in memory.

  --megabytes N     size of the keys and values (${full.megabytes})
  --value-bytes N   size of one value, which does not compress (1000)
  --rounds N        rounds (${full.rounds})
  --quick           one round of ${quick.megabytes} MB: to see that it runs, not to quote
  --profile FOLDER  write CPU profiles of the importer and the nodes there
${redisHelp}
  --json FILE       where the numbers go (build/bench/import.json)
  --dir FOLDER      where the servers keep their data, on a real disk (build/bench)
  --help            this
`;

/** Returns undefined for `--help`. Throws a user-facing error for invalid arguments. */
export function parseImportOptions(args: readonly string[]): ImportBenchOptions | undefined {
  const { rounds, json, dir, quick: quickFlag, help } = runArguments;
  const own = { megabytes: STRING_OPTION, 'value-bytes': STRING_OPTION, profile: STRING_OPTION };
  const options = { rounds, json, dir, quick: quickFlag, help, ...redisArguments, ...own };
  const { values } = parseArgs({ args: [...args], options });
  if (values.help) return undefined;
  const base = values.quick ? quick : full;
  return {
    ...runOptions('import', values, base),
    megabytes: parseInteger('--megabytes', values.megabytes ?? String(base.megabytes), 1, 100_000),
    valueBytes: parseInteger('--value-bytes', values['value-bytes'] ?? '1000', 1, 1_000_000),
    profileFolder: values.profile,
    programs: redisPrograms(values),
  };
}
