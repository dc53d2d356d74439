/** The arguments that the slow log and MONITOR must not show. */
import { byteString, type CommandArgs } from '@torc/commands/args';
import type { Command } from '@torc/commands/command';

export const REDACTED = '(redacted)';

/** Of commands that may carry a password: how many of their first arguments are shown. */
const SHOWN_ARGS: ReadonlyMap<string, number> = new Map([
  ['auth', 1],
  ['hello', 2],
  ['acl|setuser', 2],
  ['acl|dryrun', 4],
  ['command|getkeys', 3],
  ['command|getkeysandflags', 3],
]);

/** Tells whether an argument may be a password. `undefined`: none of this command is. */
export function secretArguments({ name }: Command, args: CommandArgs): ((arg: number) => boolean) | undefined {
  if (name === 'config|set') return (arg) => arg > 0 && /pass|auth/i.test(byteString(args, arg - 1));
  const shown = SHOWN_ARGS.get(name);
  return shown === undefined ? undefined : (arg) => arg >= shown;
}
