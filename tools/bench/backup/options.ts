/** The options of `npm run bench -- backup`, and their help. */
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { parseInteger } from '../arguments.ts';
import { runArguments, type RunOptions, runOptions, STRING_OPTION } from '../run-options.ts';

export interface BackupBenchOptions extends Pick<RunOptions, 'rounds' | 'jsonFile' | 'dataFolder'> {
  readonly megabytes: number;
  readonly valueBytes: number;
  readonly nodes: number;
  readonly keptFolder: string | undefined;
}

export const backupHelp = `npm run bench -- backup [options]

Loads strings, half of whose bytes are random, and times a full backup into a directory, beside cp and sync of one node's
data. Then overwrites a random 1 % of the keys, and counts the bytes that an incremental backup transfers and stores.

  --megabytes N     the size of the values (5000)
  --value-bytes N   the size of one value (1000)
  --nodes N         1 for a standalone node, or the size of a ring (3)
  --rounds N        copies and full backups, in turn (3)
  --keep FOLDER     keep the nodes' data there, so that the next run need not load it
  --quick           50 MB: to see that it runs, not to quote
  --json FILE       where the numbers go (build/bench/backup.json)
  --dir FOLDER      where the data and the backups go, on a real disk (build/bench)
  --help            this
`;

/** Returns undefined for `--help`. Throws a user-facing error for invalid arguments. */
export function parseBackupOptions(args: readonly string[]): BackupBenchOptions | undefined {
  const { rounds, json, dir, quick, help } = runArguments;
  const options = {
    rounds,
    json,
    dir,
    quick,
    help,
    keep: STRING_OPTION,
    megabytes: STRING_OPTION,
    'value-bytes': STRING_OPTION,
    nodes: STRING_OPTION,
  };
  const { values } = parseArgs({ args: [...args], options });
  if (values.help) return undefined;
  const run = runOptions('backup', values, { rounds: 3, seconds: 1 });
  return {
    rounds: run.rounds,
    jsonFile: run.jsonFile,
    dataFolder: run.dataFolder,
    keptFolder: values.keep === undefined ? undefined : resolve(values.keep),
    megabytes: parseInteger('--megabytes', values.megabytes ?? (values.quick ? '50' : '5000'), 1, 1_000_000),
    valueBytes: parseInteger('--value-bytes', values['value-bytes'] ?? '1000', 2, 100_000),
    nodes: parseInteger('--nodes', values.nodes ?? '3', 1, 3),
  };
}
