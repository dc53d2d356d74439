/** COMMAND GETKEYS and GETKEYSANDFLAGS: the keys of the command that stands behind them. */
import { printableText } from '@torc/base/bytes';
import type { Command } from '../../command.ts';
import { COMMANDS } from '../table.ts';
import { arityFits } from '../../dispatch.ts';
import type { Session } from '../../session.ts';

export interface AskedKey {
  readonly arg: number;
  readonly flags: readonly string[];
}

/** What is wrong with the question, as a string. */
export function askedKeys(session: Session): AskedKey[] | string {
  const { args } = session;
  const count = args.count - 2;
  const name = (arg: number): string => printableText(args.bytes, args.starts[arg], args.ends[arg]);
  const base = COMMANDS.named(name(2));
  const isContainer = base?.subcommands !== undefined && count >= 2;
  const command = isContainer ? COMMANDS.full(`${name(2)}|${name(3)}`) : base;
  if (command === undefined) return 'ERR Invalid command specified';
  if ((command.keySpecs ?? []).length === 0) return 'ERR The command has no key arguments';
  if (!arityFits(command, count)) return 'ERR Invalid number of arguments specified for command';
  return keysOf(command, count);
}

function keysOf(command: Command, count: number): AskedKey[] {
  const found: AskedKey[] = [];
  for (const { flags, first, last, step } of command.keySpecs ?? []) {
    const end = last < 0 ? count + last : first + last;
    for (let arg = first; arg <= end && arg < count; arg += step) found.push({ arg: arg + 2, flags });
  }
  return found;
}
