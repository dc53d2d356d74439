/** The options of `npm run bench -- script`, and their help. */
import { parseArgs } from 'node:util';
import { parseList, parseInteger } from '../arguments.ts';
import { redisArguments, redisHelp, type RedisPrograms, redisPrograms } from '../redis-programs.ts';
import { runArguments, type RunOptions, runOptions, STRING_OPTION } from '../run-options.ts';

export interface ScriptBenchOptions extends RunOptions {
  readonly pipelines: readonly number[];
  readonly warmSeconds: number;
  readonly programs: RedisPrograms;
}

const full = { rounds: 5, seconds: 2.5, warmSeconds: 20 };
const quick = { rounds: 1, seconds: 0.3, warmSeconds: 0.3 };

export const scriptHelp = `npm run bench -- script [options]

A rate limiter's script, with the commands of rate-limiter-flexible's: EVALSHA on 100000 random keys, from 50
connections. A standalone node is compared with redis-server at appendfsync always. A ring of three, whose clients send
each key to its leader, is compared with redis-server with two replicas and one WAIT 1 after each pipeline.

  --pipelines LIST  commands sent before waiting for their replies (1,16)
  --rounds N        rounds (${full.rounds})
  --seconds S       length of one measurement (${full.seconds})
  --quick           one round of ${quick.seconds} s: to see that it runs, not to quote
${redisHelp}
  --json FILE       where the numbers go (build/bench/script.json)
  --dir FOLDER      where the servers keep their data, on a real disk (build/bench)
  --help            this
`;

/** Returns undefined for `--help`. Throws a user-facing error for invalid arguments. */
export function parseScriptOptions(args: readonly string[]): ScriptBenchOptions | undefined {
  const { values } = parseArgs({
    args: [...args],
    options: { ...runArguments, ...redisArguments, pipelines: STRING_OPTION },
  });
  if (values.help) return undefined;
  const base = values.quick ? quick : full;
  return {
    ...runOptions('script', values, base),
    warmSeconds: base.warmSeconds,
    pipelines: parseList(values.pipelines ?? '1,16').map((depth) => parseInteger('--pipelines', depth, 1, 1000)),
    programs: redisPrograms(values),
  };
}
