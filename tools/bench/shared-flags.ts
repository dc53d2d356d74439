/** The flags that several benchmarks have. */
import { join } from 'node:path';
import { booleanFlag, type Flag, flag, optionalFlag } from '../cli/command-line.ts';
import { absolutePath, decimal, integer, listOf, subsetOf } from '../cli/flag-parsers.ts';
import { root } from '../root.ts';

/** A flag for a path, whose default is relative to the checkout. */
export function pathFlag(syntax: string, help: string, defaultPath: string): Flag<string> {
  return flag(syntax, help, absolutePath, defaultPath).default(join(root, defaultPath), defaultPath);
}

/** A flag that selects some of `choices`, and all by default. */
export function subsetFlag<const T extends string>(
  syntax: string,
  help: string,
  choices: readonly T[],
): Flag<readonly T[]> {
  return flag(syntax, help, subsetOf(choices), choices.join());
}

export function outputFlags(benchmark: string): Record<'jsonFile' | 'dataFolder', Flag<string>> {
  return {
    jsonFile: pathFlag('--json <file>', 'result file', `build/bench/${benchmark}.json`),
    dataFolder: pathFlag('--dir <folder>', 'folder for the data, on a real disk', 'build/bench'),
  };
}

export function roundsFlag(rounds: number): Flag<number> {
  return flag('--rounds <n>', 'number of rounds', integer(1, 1000), String(rounds));
}

export function secondsFlag(seconds: number, max: number = 60): Flag<number> {
  return flag('--seconds <s>', 'duration of one measurement', decimal(0.1, max), String(seconds));
}

export function pipelinesFlag(depths: string, max: number = 1000): Flag<readonly number[]> {
  return flag('--pipelines <list>', 'pipeline depths', listOf(integer(1, max)), depths);
}

export function valueBytesFlag(min: number, max: number): Flag<number> {
  return flag('--value-bytes <n>', 'size of one value', integer(min, max), '1000');
}

/** `--quick` replaces the defaults of other flags. The keys of `defaults` are their names in camel case. */
export function quickFlag(defaults: Readonly<Record<string, number | readonly number[]>>): Flag<boolean> {
  const flags = Object.entries(defaults).map(
    ([name, value]) => `--${name.replaceAll(/[A-Z]/g, '-$&').toLowerCase()} ${String(value)}`,
  );
  return booleanFlag('--quick', `a trial run, too short to quote: ${flags.join(' ')}`).implies(defaults);
}

export const KEEP_FLAG = booleanFlag('--keep', 'keep the loaded data in --dir, for later runs of the same size');

export const SHARDED_FLAG = booleanFlag('--sharded', "shard the ring's databases, which are unsharded by default");

export const BASELINE_FLAG = optionalFlag(
  '--baseline <file>',
  'main file of another built package of Torc, to run as well',
  absolutePath,
);

export const PROFILE_FLAG = optionalFlag('--profile <folder>', 'folder for CPU profiles of Torc', absolutePath);

export const TORC_FLAG = optionalFlag(
  '--torc <file>',
  "Torc's main file (default: the bundle of this checkout)",
  absolutePath,
);

export const KVROCKS_FLAG = optionalFlag(
  '--kvrocks <folder>',
  'folder with kvrocks (default: build/bench/kvrocks/bin, else the PATH)',
  absolutePath,
);

/** The input of `redisPrograms`. */
export const REDIS_FLAGS = {
  redis: optionalFlag(
    '--redis <folder>',
    'folder with redis-server and redis-benchmark (default: build/bench/redis/bin, else the PATH)',
    absolutePath,
  ),
  valkey: optionalFlag(
    '--valkey <folder>',
    'folder with valkey-server (default: build/bench/valkey/bin, else the PATH)',
    absolutePath,
  ),
};
