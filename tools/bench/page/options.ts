/** The options of `npm run bench -- page`, and their help. */
import { parseArgs } from 'node:util';
import { parseInteger } from '../arguments.ts';
import { runArguments, type RunOptions, runOptions, STRING_OPTION } from '../run-options.ts';

export interface PageBenchOptions extends RunOptions {
  readonly rates: readonly number[];
}

export const pageHelp = `npm run bench -- page [options]

Measures the processor time of a ring of three nodes with 0, 1 and 10 live pages open on the first node.
A page is a reader of the feed that the browser reads.

  --rates LIST      the commands a second that the ring serves meanwhile (0,1000)
  --rounds N        how often each case is measured, after two rounds of warm-up (10)
  --seconds N       the length of one measurement (5)
  --json FILE       where the numbers go (build/bench/page.json)
  --dir FOLDER      where the data goes, on a real disk (build/bench)
  --help            this
`;

/** Returns undefined for `--help`. Throws a user-facing error for invalid arguments. */
export function parsePageOptions(args: readonly string[]): PageBenchOptions | undefined {
  const { json, dir, help, rounds, seconds } = runArguments;
  const { values } = parseArgs({
    args: [...args],
    options: { json, dir, help, rounds, seconds, rates: STRING_OPTION },
  });
  if (values.help) return undefined;
  const rates = (values.rates ?? '0,1000').split(',').map((rate) => parseInteger('--rates', rate, 0, 100_000));
  return { ...runOptions('page', values, { rounds: 10, seconds: 5 }), rates };
}
