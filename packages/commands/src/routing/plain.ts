/** Commands of which more is known than that they write: that they look at nothing, or that only one reply can have been lost. */
import type { CommandArgs } from '../args.ts';
import type { Command } from '../command.ts';

const OK = '+OK\r\n';
const ONE = ':1\r\n';

const SETS: ReadonlySet<string> = new Set(['set', 'setex', 'psetex', 'mset']);

const EXPIRES: ReadonlySet<string> = new Set(['expire', 'pexpire', 'expireat', 'pexpireat']);

/** What they answer when they changed something, on one key. */
const CHANGED: ReadonlyMap<string, string> = new Map([
  ['rename', OK],
  ...[...EXPIRES, 'setnx', 'msetnx', 'renamenx', 'copy', 'move', 'persist', 'del', 'unlink'].map(
    (name): [string, string] => [name, ONE],
  ),
]);

/** Options of SET that look at what is there. */
const LOOKING: ReadonlySet<string> = new Set(['nx', 'xx', 'get', 'keepttl']);
const GET: ReadonlySet<string> = new Set(['get']);

/** Whether it says OK whatever is there. */
export function isBlind({ name }: Command, args: CommandArgs): boolean {
  return SETS.has(name) && (name !== 'set' || !hasOption(args, LOOKING));
}

/** Whether it may run on copies that lack something: it reads, or its write depends on nothing that is there. */
export function needsNoLeader(command: Command, args: CommandArgs): boolean {
  const { name, writes } = command;
  if (name === 'exec' || name === 'watch') return false;
  return !writes || isBlind(command, args) || name === 'del' || name === 'unlink' || name === 'torc.put';
}

/**
 * Whether nobody minds what happens between it and others: it reads, or what it leaves does not depend on what was there. A MULTI of such commands is how
 * clients send many at once.
 */
export function isPlain(command: Command, args: CommandArgs): boolean {
  const { name, writes } = command;
  if (!writes || isBlind(command, args) || name === 'del' || name === 'unlink' || name === 'persist') return true;
  return EXPIRES.has(name) && args.count === 3;
}

/**
 * What a command answered that was carried out, and whose reply went with the leader that wrote it; `undefined`: nobody can tell without being told. It changed
 * something, since the next leader knows of nothing else: so its conditions held.
 */
export function onlyReply(command: Command, args: CommandArgs): string | undefined {
  const { name } = command;
  if (SETS.has(name)) return name === 'set' && hasOption(args, GET) ? undefined : OK;
  // How many of several keys were there?
  if ((name === 'del' || name === 'unlink') && args.count > 2) return undefined;
  return CHANGED.get(name);
}

function hasOption({ bytes, count, starts, ends }: CommandArgs, options: ReadonlySet<string>): boolean {
  for (let arg = 3; arg < count; arg += 1) {
    const word = Buffer.from(bytes.subarray(starts[arg], ends[arg])).toString('latin1');
    if (options.has(word.toLowerCase())) return true;
  }
  return false;
}
