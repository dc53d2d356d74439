/** The suites of all data types, and the commands that belong to each. */
import type { Command } from '@torc/commands/command';
import { COMMANDS } from '@torc/server/admin/server-commands';
import { keysOf, STRING_KEY } from './argument-generator.ts';
import type { Suite } from './suite.ts';
import { GENERIC_SUITE } from './types/generic.ts';
import { GEO } from './types/geo.ts';
import { HASH } from './types/hash.ts';
import { HYPERLOGLOG } from './types/hyperloglog.ts';
import { LIST } from './types/list.ts';
import { SET } from './types/set.ts';
import { SORTED_SET } from './types/sorted-set.ts';
import { STREAM } from './types/stream.ts';

/** The suites that have keys of their own. */
export const TYPED_SUITES: readonly Suite[] = [HASH, LIST, SET, SORTED_SET, STREAM, GEO, HYPERLOGLOG];
export const SUITES: readonly Suite[] = [...TYPED_SUITES, GENERIC_SUITE];
export const ALL_KEYS: readonly string[] = [...TYPED_SUITES.flatMap(({ group }) => keysOf(group)), STRING_KEY];

/** String commands would corrupt a HyperLogLog, and the servers notice that at different moments. */
const GENERIC_KEYS = ALL_KEYS.filter((key) => !keysOf(HYPERLOGLOG.group).includes(key));

export function ownKeys(suite: Suite): readonly string[] {
  return suite === GENERIC_SUITE ? GENERIC_KEYS : keysOf(suite.group);
}

/** The keys that a suite's commands may name. */
export function allowedKeys(suite: Suite): readonly string[] {
  return suite === GENERIC_SUITE ? GENERIC_KEYS : ALL_KEYS;
}

/** Returns the suite that is responsible for a command or subcommand. */
export function suiteOf(name: string): Suite | undefined {
  const group = (COMMANDS.findByFullName(name) ?? COMMANDS.findByName(name))?.group;
  return SUITES.find(({ owns }) => owns?.includes(name)) ?? TYPED_SUITES.find((suite) => suite.group === group);
}

/** Whether this is a command of a suite that Redis 7.0 lacks. */
export function isNewerThanRedis7(name: string): boolean {
  const since = (COMMANDS.findByFullName(name) ?? COMMANDS.findByName(name))?.since ?? '';
  return suiteOf(name) !== undefined && Number.parseFloat(since) > 7;
}

/** These commands have had an option, and so a variable arity, since Redis 7.2. */
export const ARITY_CHANGED_SINCE_7_0: ReadonlySet<string> = new Set(['zrank', 'zrevrank']);

/** Returns the commands that a suite generates. */
export function rowsOf(suite: Suite): Command[] {
  return COMMANDS.rows
    .flatMap((row) => row.subcommands ?? [row])
    .filter(({ name }) => suiteOf(name) === suite || suite.borrows?.includes(name) === true)
    .filter(({ name }) => suite.needsRedis8 === true || !isNewerThanRedis7(name))
    .filter(({ name }) => !name.endsWith('|help') && suite.omits?.includes(name) !== true);
}

/** Returns the table's entry for a call. */
export function rowOf([name = '', sub = '']: readonly string[]): Command | undefined {
  return COMMANDS.findByFullName(`${name}|${sub}`.toLowerCase()) ?? COMMANDS.findByName(name.toLowerCase());
}
