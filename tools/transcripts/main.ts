/** `npm run test:commands`: runs the transcripts of some command families, on simulated Torc or on real Redis. */
import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { Argument, Command } from 'commander';
import { root } from '../root.ts';

const ON_TORC = 'tests/simulated/commands/transcripts.test.ts';
const ON_REDIS = 'tests/process/differential/transcripts.gate.test.ts';
const ALL_FAMILIES = readdirSync(join(root, 'tests/simulated/commands/transcripts')).map((file) =>
  basename(file, '.txt'),
);

const program = new Command('npm run test:commands --')
  .addArgument(new Argument('[family...]', 'the families to test; default: all').choices(ALL_FAMILIES))
  .option('--redis', 'check the transcripts against Redis 8.8 instead of Torc')
  .option('--record', 'like --redis, and write the reply of Redis below each request that has none')
  .parse();
const { redis = false, record = false } = program.opts<{ redis?: boolean; record?: boolean }>();

const families = program.args.length > 0 ? program.args : ALL_FAMILIES;
const file = join(root, redis || record ? ON_REDIS : ON_TORC);
const { status } = spawnSync(
  process.execPath,
  ['--conditions=torc-src', `--test-name-pattern=^(${families.join('|')}) commands`, file],
  { stdio: 'inherit', env: { ...process.env, TORC_RECORD: record ? '1' : '0' } },
);
process.exitCode = status ?? 1;
