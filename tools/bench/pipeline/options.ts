/** The options of `npm run bench -- pipeline`, and their help. */
import { parseArgs } from 'node:util';
import { parseInteger } from '../arguments.ts';
import { runArguments, type RunOptions, runOptions, STRING_OPTION } from '../run-options.ts';

export interface PipelineBenchOptions extends RunOptions {
  readonly length: number;
}

const LENGTH = 150;

const full = { rounds: 5, seconds: 2 };
const quick = { rounds: 1, seconds: 0.3 };

export const pipelineHelp = `npm run bench -- pipeline [options]

The time of a pipeline of RPUSH commands to one list, through each node of a ring of three, in a sharded and in an
unsharded database. One client sends one pipeline at a time, to the nodes in turn. The fastest node is normally the leader.

  --length N        commands in a pipeline (${LENGTH})
  --rounds N        rounds, after one to warm up (${full.rounds})
  --seconds S       length of one round (${full.seconds})
  --quick           one round of ${quick.seconds} s: to see that it runs, not to quote
  --json FILE       where the numbers go (build/bench/pipeline.json)
  --dir FOLDER      where the servers keep their data, on a real disk (build/bench)
  --help            this
`;

/** Returns undefined for `--help`. Throws a user-facing error for invalid arguments. */
export function parsePipelineOptions(args: readonly string[]): PipelineBenchOptions | undefined {
  const { values } = parseArgs({ args: [...args], options: { ...runArguments, length: STRING_OPTION } });
  if (values.help) return undefined;
  const length = parseInteger('--length', values.length ?? String(LENGTH), 1, 100_000);
  return { ...runOptions('pipeline', values, values.quick ? quick : full), length };
}
