/** The options of `npm run bench -- resp`, and their help. */
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { root } from '../../root.ts';
import { parseChoices, parseList, parseInteger } from '../arguments.ts';
import { commandNames, type CommandName } from './rounds.ts';
import { contenderDescriptions, contenderNames, type ContenderName } from './contenders.ts';
import { redisArguments, redisHelp, type RedisPrograms, redisPrograms } from '../redis-programs.ts';
import { runArguments, type RunOptions, runOptions, STRING_OPTION } from '../run-options.ts';

/**
 * The options of the RESP benchmark. The request count of each measurement is chosen so that it lasts about `seconds`.
 */
export interface RespOptions extends RunOptions {
  readonly sizes: readonly number[];
  readonly pipelines: readonly number[];
  readonly commands: readonly CommandName[];
  readonly servers: readonly ContenderName[];
  readonly torcMain: string;
  readonly programs: RedisPrograms;
}

const full = { rounds: 5, seconds: 2.5 };
const quick = { rounds: 2, seconds: 0.6 };

export const respHelp = `npm run bench -- resp [options]

One Torc node over RESP beside Redis, Valkey and the floor of the runtime, driven by redis-benchmark: SET and GET,
50 connections, 100000 keys drawn at random, in alternating rounds. Needs redis-benchmark. A server that is not
installed is skipped, with a line on how to get it.

  --rounds N        rounds (${full.rounds})
  --seconds S       length of one measurement (${full.seconds})
  --quick           ${quick.rounds} rounds of ${quick.seconds} s: to see that it runs, not to quote
  --sizes LIST      sizes of the value in bytes, each a run of its own (100)
  --pipelines LIST  commands sent before waiting for their replies (1,16,100)
  --commands LIST   SET, GET or both (both)
  --servers LIST    who takes part (all of them)
  --json FILE       where the numbers go (build/bench/resp.json)
  --dir FOLDER      where the servers keep their data, on a real disk (build/bench)
  --torc FILE       Torc's main file, to measure what was built (packages/cli/src/main.ts)
${redisHelp}
  --help            this

Servers:
${contenderNames.map((name) => `  ${name.padEnd(17)} ${contenderDescriptions[name]}`).join('\n')}
`;

/** Returns undefined for `--help`. Throws a user-facing error for invalid arguments. */
export function parseRespOptions(args: readonly string[]): RespOptions | undefined {
  const { values } = parseArgs({
    args: [...args],
    options: {
      ...runArguments,
      ...redisArguments,
      sizes: STRING_OPTION,
      pipelines: STRING_OPTION,
      commands: STRING_OPTION,
      servers: STRING_OPTION,
      torc: STRING_OPTION,
    },
  });
  if (values.help) return undefined;
  return {
    ...runOptions('resp', values, values.quick ? quick : full),
    sizes: parseList(values.sizes ?? '100').map((item) => parseInteger('--sizes', item, 1, 1024 * 1024)),
    pipelines: parseList(values.pipelines ?? '1,16,100').map((item) => parseInteger('--pipelines', item, 1, 10_000)),
    commands: parseChoices('--commands', values.commands?.toUpperCase(), commandNames),
    servers: parseChoices('--servers', values.servers, contenderNames),
    programs: redisPrograms(values),
    torcMain: resolve(values.torc ?? join(root, 'packages', 'cli', 'src', 'main.ts')),
  };
}
