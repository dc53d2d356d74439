/** The options of `npm run bench -- queue`, and their help. */
import { parseArgs } from 'node:util';
import { parseList } from '../arguments.ts';
import { redisArguments, redisHelp, type RedisPrograms, redisPrograms } from '../redis-programs.ts';
import { runArguments, type RunOptions, runOptions, STRING_OPTION } from '../run-options.ts';

export interface QueueBenchOptions extends RunOptions {
  readonly rows: readonly string[];
  readonly warmSeconds: number;
  readonly programs: RedisPrograms;
}

const ROWS = ['standalone', 'ring'];

const full = { rounds: 5, seconds: 2, warmSeconds: 20 };
const quick = { rounds: 1, seconds: 0.3, warmSeconds: 0.3 };

export const queueHelp = `npm run bench -- queue [options]

BullMQ's completed jobs a second, in database 1: one producer keeps 200 jobs under way, and one worker runs 50 empty jobs
at a time. A standalone node is compared with redis-server at appendfsync always. A ring of three with an unsharded
database is compared with redis-server with two replicas and no WAIT, as under Sentinel. The clients connect to a node that
does not lead the database at the start. BullMQ is installed into build/bench.

  --rows LIST       ${ROWS.join(',')} (both)
  --rounds N        rounds (${full.rounds})
  --seconds S       length of one measurement (${full.seconds})
  --quick           one round of ${quick.seconds} s: to see that it runs, not to quote
${redisHelp}
  --json FILE       where the numbers go (build/bench/queue.json)
  --dir FOLDER      where the servers keep their data, on a real disk (build/bench)
  --help            this
`;

/** Returns undefined for `--help`. Throws a user-facing error for invalid arguments. */
export function parseQueueOptions(args: readonly string[]): QueueBenchOptions | undefined {
  const { values } = parseArgs({
    args: [...args],
    options: { ...runArguments, ...redisArguments, rows: STRING_OPTION },
  });
  if (values.help) return undefined;
  const base = values.quick ? quick : full;
  const rows = values.rows === undefined ? ROWS : parseList(values.rows);
  const unknown = rows.find((row) => !ROWS.includes(row));
  if (unknown !== undefined) throw new Error(`--rows: there is no row ${unknown}; see --help`);
  return { ...runOptions('queue', values, base), rows, warmSeconds: base.warmSeconds, programs: redisPrograms(values) };
}
