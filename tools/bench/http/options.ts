/** The options of `npm run bench -- http`, and their help. */
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { runArguments, type RunOptions, runOptions, STRING_OPTION } from '../run-options.ts';

export interface HttpBenchOptions extends RunOptions {
  readonly warmSeconds: number;
  /** The main file of the Torc whose start time is compared. */
  readonly baseline: string | undefined;
}

const full = { rounds: 7, seconds: 2, warmSeconds: 5 };
const quick = { rounds: 1, seconds: 0.3, warmSeconds: 0.3 };

export const httpHelp = `npm run bench -- http [options]

The processor time of a standalone node for a GET over HTTP and over RESP: 100000 keys, 50 connections, no pipelining.
HTTP requests have the headers of Node's fetch, with and without a password. Then the time until a node is ready, with
and without --http-port.

  --rounds N        rounds (${full.rounds})
  --seconds S       length of one measurement (${full.seconds})
  --baseline FILE   the main file of another Torc, whose start time is measured too
  --quick           one round of ${quick.seconds} s: to see that it runs, not to quote
  --json FILE       where the numbers go (build/bench/http.json)
  --dir FOLDER      where the servers keep their data, on a real disk (build/bench)
  --help            this
`;

/** Returns undefined for `--help`. Throws a user-facing error for invalid arguments. */
export function parseHttpOptions(args: readonly string[]): HttpBenchOptions | undefined {
  const { values } = parseArgs({ args: [...args], options: { ...runArguments, baseline: STRING_OPTION } });
  if (values.help) return undefined;
  const base = values.quick ? quick : full;
  const baseline = values.baseline === undefined ? undefined : resolve(values.baseline);
  return { ...runOptions('http', values, base), warmSeconds: base.warmSeconds, baseline };
}
