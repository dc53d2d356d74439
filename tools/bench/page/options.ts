/** The options of `npm run bench -- page`, and their help. */
import { parseArgs } from 'node:util';
import { runArguments, type RunOptions, runOptions } from '../run-options.ts';

export type PageBenchOptions = Pick<RunOptions, 'jsonFile' | 'dataFolder' | 'rounds' | 'seconds'>;

export const pageHelp = `npm run bench -- page [options]

Measures the processor time of a ring of three nodes with 0, 1 and 10 live pages open on the first node: while the ring
is idle, and while it serves 1,000 commands a second. A page is a reader of the feed that the browser reads.

  --rounds N        how often each case is measured (3)
  --seconds N       the length of one measurement (6)
  --json FILE       where the numbers go (build/bench/page.json)
  --dir FOLDER      where the data goes, on a real disk (build/bench)
  --help            this
`;

/** Returns undefined for `--help`. Throws a user-facing error for invalid arguments. */
export function parsePageOptions(args: readonly string[]): PageBenchOptions | undefined {
  const { json, dir, help, rounds, seconds } = runArguments;
  const { values } = parseArgs({ args: [...args], options: { json, dir, help, rounds, seconds } });
  return values.help ? undefined : runOptions('page', values, { rounds: 3, seconds: 6 });
}
