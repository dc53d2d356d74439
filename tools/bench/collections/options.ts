/** The options of `npm run bench -- collections`, and their help. */
import { parseArgs } from 'node:util';
import { parseList, parseInteger } from '../arguments.ts';
import { redisArguments, redisHelp, type RedisPrograms, redisPrograms } from '../redis-programs.ts';
import { runArguments, type RunOptions, runOptions, STRING_OPTION } from '../run-options.ts';
import { MEMBER_COUNT, WORKLOADS } from './workloads.ts';

export interface CollectionsBenchOptions extends RunOptions {
  readonly rows: readonly string[];
  readonly pipelines: readonly number[];
  /** The number of commands that fill a key, and that warm up a server. */
  readonly warmRequests: number;
  readonly programs: RedisPrograms;
}

const full = { rounds: 5, seconds: 1, warmRequests: 5 * MEMBER_COUNT };
const quick = { rounds: 1, seconds: 0.1, warmRequests: 2000 };

export const collectionsHelp = `npm run bench -- collections [options]

redis-benchmark with 50 connections on one key, against a standalone node and redis-server at appendfsync always. HSET,
ZADD and the reads use random members among ${MEMBER_COUNT}. LPUSH, SADD and XADD add to a new key, and LPOP empties it again.

  --rows LIST       ${Object.keys(WORKLOADS).join(',')} (all)
  --pipelines LIST  commands sent before waiting for their replies (1,16)
  --rounds N        rounds (${full.rounds})
  --seconds S       approximate length of one measurement (${full.seconds})
  --quick           one round of ${quick.seconds} s on small keys: to see that it runs, not to quote
${redisHelp}
  --json FILE       where the numbers go (build/bench/collections.json)
  --dir FOLDER      where the servers keep their data, on a real disk (build/bench)
  --help            this
`;

/** Returns undefined for `--help`. Throws a user-facing error for invalid arguments. */
export function parseCollectionsOptions(args: readonly string[]): CollectionsBenchOptions | undefined {
  const options = { ...runArguments, ...redisArguments, rows: STRING_OPTION, pipelines: STRING_OPTION };
  const { values } = parseArgs({ args: [...args], options });
  if (values.help) return undefined;
  const base = values.quick ? quick : full;
  const rows = values.rows === undefined ? Object.keys(WORKLOADS) : parseList(values.rows);
  const unknown = rows.find((row) => !Object.hasOwn(WORKLOADS, row));
  if (unknown !== undefined) throw new Error(`--rows: there is no row ${unknown}; see --help`);
  return {
    ...runOptions('collections', values, base),
    rows,
    warmRequests: base.warmRequests,
    pipelines: parseList(values.pipelines ?? '1,16').map((depth) => parseInteger('--pipelines', depth, 1, 1000)),
    programs: redisPrograms(values),
  };
}
