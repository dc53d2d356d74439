/** The options of XREAD and XREADGROUP, and the position of their keys. */
import { type CommandArgs, isKeywordArg, SYNTAX_ERROR } from '../args.ts';
import { abortCommand } from '../errors.ts';
import { parseSafeIntegerArg } from '../values/number-args.ts';

export interface XreadOptions {
  /** The maximum number of entries from each stream. */
  limit: number;
  /** Undefined without BLOCK. */
  timeoutMs: number | undefined;
  /** The index of the group's name, which the consumer's name follows. 0 in XREAD. */
  groupArg: number;
  needsAck: boolean;
  firstKey: number;
  /** The number of keys, which is also the distance from a key to its ID. */
  keyCount: number;
}

/** Returns the indexes of the keys. It skips the values of options, because a group may be named STREAMS. */
export function streamKeys(args: CommandArgs): number[] {
  let arg = 1;
  while (arg < args.count && !isKeywordArg(args, arg, 'streams')) {
    if (isKeywordArg(args, arg, 'group')) arg += 3;
    else arg += isKeywordArg(args, arg, 'count') || isKeywordArg(args, arg, 'block') ? 2 : 1;
  }
  // Like Redis, round down if an ID is missing. The command then fails, but only after the check of its permissions.
  return Array.from({ length: Math.max(0, args.count - arg - 1) >>> 1 }, (_, index) => arg + 1 + index);
}

export function parseReadOptions(args: CommandArgs, hasGroup: boolean): XreadOptions {
  const options: XreadOptions = {
    limit: Infinity,
    timeoutMs: undefined,
    groupArg: 0,
    needsAck: true,
    firstKey: 0,
    keyCount: 0,
  };
  let arg = 1;
  while (arg + 1 >= args.count || !isKeywordArg(args, arg, 'streams')) {
    const rest = args.count - arg - 1;
    if (rest >= 1 && isKeywordArg(args, arg, 'block')) {
      options.timeoutMs = parseSafeIntegerArg(args, arg + 1, 'ERR timeout is not an integer or out of range');
      if (options.timeoutMs < 0) abortCommand('ERR timeout is negative');
      arg += 2;
    } else if (rest >= 1 && isKeywordArg(args, arg, 'count')) {
      const count = parseSafeIntegerArg(args, arg + 1);
      options.limit = count > 0 ? count : Infinity;
      arg += 2;
    } else if (rest >= 2 && isKeywordArg(args, arg, 'group')) {
      options.groupArg = hasGroup ? arg + 1 : abortCommand(needsGroup('GROUP'));
      arg += 3;
    } else if (rest >= 0 && isKeywordArg(args, arg, 'noack')) {
      options.needsAck = hasGroup ? false : abortCommand(needsGroup('NOACK'));
      arg += 1;
    } else abortCommand(SYNTAX_ERROR);
  }
  options.firstKey = arg + 1;
  options.keyCount = (args.count - options.firstKey) / 2;
  if (!Number.isInteger(options.keyCount)) {
    const [name, ids] = hasGroup ? ['xreadgroup', "an ID or '>'"] : ['xread', "an ID, '+', or '$'"];
    abortCommand(`ERR Unbalanced '${name}' list of streams: for each stream key ${ids} must be specified.`);
  }
  if (hasGroup && options.groupArg === 0) abortCommand('ERR Missing GROUP option for XREADGROUP');
  return options;
}

function needsGroup(option: string): string {
  return `ERR The ${option} option is only supported by XREADGROUP. You called XREAD instead.`;
}
