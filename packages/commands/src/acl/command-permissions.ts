/**
 * The permissions that one call requires: its databases, its channels, and its keys with the kind of access to each.
 */
import { argText, type CommandArgs } from '../args.ts';
import type { PubSubChannelArgsSpec, Command, KeySpec } from '../command.ts';
import { keyIndexesOfSpec } from '../table/keys.ts';
import { asciiLowerCase } from './command-catalog.ts';
import type { RequiredChannelAccess, RequiredKeyAccess, RequiredPermissions } from './rights.ts';
import { KEY_READ_PERMISSION, KEY_WRITE_PERMISSION } from './user.ts';

const NO_CHANNELS: readonly RequiredChannelAccess[] = [];

export class CommandPermissions implements RequiredPermissions {
  readonly command: string;
  readonly databases: RequiredPermissions['databases'];
  readonly bytes: Uint8Array;
  readonly keys: RequiredKeyAccess[] = [];
  readonly everyKey: number;
  readonly channels: readonly RequiredChannelAccess[];
  readonly #args: CommandArgs;

  /** Computes the permissions that a call needs. `db` is the database that is selected when the command runs. */
  constructor(command: Command, args: CommandArgs, db: number) {
    this.command = command.name;
    this.databases = command.databases?.(args, db) ?? (command.isRead || command.keySpecs.length > 0 ? [db] : []);
    this.bytes = args.bytes;
    this.everyKey = command.everyKeyAccess ?? (command.patternRefusal?.(args) === undefined ? 0 : KEY_READ_PERMISSION);
    this.channels = channelsOf(command.channels, args);
    this.#args = args;
    const { prefixAt: at = args.count } = command;
    if (at < args.count) {
      const [start, end] = [args.starts[at] as number, args.ends[at] as number];
      this.keys.push({ start, end, access: KEY_READ_PERMISSION, isPrefix: true });
    }
    for (const spec of command.keySpecs) {
      const access = command.keyAccess?.(args) ?? accessOf(spec);
      for (const arg of keyIndexesOfSpec(spec, args)) {
        this.keys.push({ start: args.starts[arg] as number, end: args.ends[arg] as number, access });
      }
    }
  }

  firstArgument(): string | undefined {
    return this.#args.count > 1 ? asciiLowerCase(argText(this.#args, 1)) : undefined;
  }
}

function channelsOf(spec: PubSubChannelArgsSpec | undefined, args: CommandArgs): readonly RequiredChannelAccess[] {
  if (spec === undefined || spec.isExempt === true) return NO_CHANNELS;
  const length = spec.last < 0 ? args.count - 1 : Math.min(spec.last, args.count - 1);
  return Array.from({ length }, (_, at) => ({ name: argText(args, at + 1), isPattern: spec.kind === 'pattern' }));
}

function accessOf({ flags }: KeySpec): number {
  let access = 0;
  for (const flag of flags) {
    if (flag === 'access') access |= KEY_READ_PERMISSION;
    else if (flag === 'insert' || flag === 'update' || flag === 'delete') access |= KEY_WRITE_PERMISSION;
  }
  return access;
}
