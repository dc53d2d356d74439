/** Builds RESP error replies: an upper-case code, what happened, and what to do instead. */
import { DamageError, DiskError, Refusal, type RefusalCode } from '@torc/base/errors';
import { ReplyTooLong } from '@torc/wire/resp/reply-buffer';
import { type CommandArgs, printableArg } from './args.ts';

export const ERROR_PREFIX_BY_REFUSAL_CODE: Readonly<Record<RefusalCode, string>> = {
  'key-too-long': 'ERR',
  'value-too-long': 'ERR',
  'too-many-siblings': 'SIBLINGS',
  'disk-full': 'DISKFULL',
  'memory-full': 'OOM',
  'bad-name': 'ERR',
  'bad-prefix': 'ERR',
  unsupported: 'ERR',
  stopped: 'STOPPED',
};

export const EXEC_ABORT = 'EXECABORT Transaction discarded because of: ';

export const WRONG_TYPE = 'WRONGTYPE Operation against a key holding the wrong kind of value';

export const COMMAND_REQUIRES_RING_ERROR =
  'ERR this node is alone (standalone), and this command requires a ring; see torc start --help';

/** Ends a command, and drops its writes. The message is the error reply, which starts with an error code. */
export class CommandAborted extends Error {
  override readonly name = 'CommandAborted';
}

export function abortCommand(error: string): never {
  throw new CommandAborted(error);
}

/** Ends a command that Redis would run, because of a limit or restriction that only Torc has. */
export class TorcLimitError extends CommandAborted {}

export const CROSS_DATABASE_ERROR =
  'CROSSSLOT this command or transaction cannot use several databases: keep its keys in one database';

export const VERSIONS_ACROSS_SLOTS =
  "CROSSSLOT Torc's own key commands cannot be combined with keys of other slots: give them the same hash tag";

/**
 * Whether an exception is an error that Redis reports too, such as WRONGTYPE. A transaction or script continues only
 * after such an error. After any other, all its writes are dropped: its author could not expect that failure, and the
 * remaining commands might delete data that the failed one was to read or copy.
 */
export function failsOnlyItsCommand(error: unknown): boolean {
  return error instanceof CommandAborted && !(error instanceof TorcLimitError);
}

export function errorReplyOfRefusedOperation(refusal: Refusal): string {
  return `${ERROR_PREFIX_BY_REFUSAL_CODE[refusal.code]} ${refusal.message}`;
}

/** Returns the error reply for an exception, or `undefined` if it is a bug, which the caller must rethrow. */
export function errorReplyOfException(error: unknown): string | undefined {
  if (error instanceof Refusal) return errorReplyOfRefusedOperation(error);
  if (error instanceof CommandAborted) return error.message;
  if (error instanceof ReplyTooLong) return `ERR ${error.message}`;
  return error instanceof DamageError || error instanceof DiskError ? readFailureReply(error) : undefined;
}

/**
 * Returns the error reply for a read that failed because of corruption or an I/O error. Such a read is never reported
 * as a missing key, because the key may exist.
 */
export function readFailureReply(error: DamageError | DiskError): string {
  if (error instanceof DamageError) {
    return `DAMAGED ${oneLine(error.message)}: the key may exist but cannot be read; run torc fsck on the data directory`;
  }
  return `IOERR disk I/O failed: ${oneLine(error.message)}`;
}

function oneLine(text: string): string {
  return text.replaceAll(/[\r\n]+/g, ' ');
}

/** Advice for unsupported commands that clients commonly try. */
const COMMAND_ADVICE: ReadonlyMap<string, string> = new Map(
  (
    [
      ['to copy a key, read it with DUMP and PTTL, then write it with RESTORE', 'restore-asking migrate'],
      [
        'there is no append-only file to rewrite or to back up: compaction runs automatically, and torc backup create makes backups',
        'bgrewriteaof',
      ],
      [
        'Torc does not use Redis replication: it replicates between the nodes of a ring',
        'replicaof slaveof psync sync replconf failover',
      ],
      ['Torc has no debugging commands for HyperLogLogs: GET returns the encoded value', 'pfdebug pfselftest'],
      ['drop the index, and create it again: its documents stay', 'ft.alter'],
      ['use FT.DROPINDEX', 'ft.drop'],
      ['Torc has no aliases: use the name of the index', 'ft.aliasadd ft.aliasdel ft.aliasupdate'],
      ['page with SORTBY and LIMIT', 'ft.cursor'],
      ['use FT.AGGREGATE with a KNN query and ADDSCORES', 'ft.hybrid'],
      ['use INFO server to see the version', 'lolwut'],
    ] as const
  ).flatMap(([advice, names]) => names.split(' ').map((name): [string, string] => [name, advice])),
);

/**
 * Maps each unsupported subcommand to the advice in its error reply. In the strings of names below, the first word is
 * the parent command and the rest are its subcommands.
 */
const SUBCOMMAND_ADVICE: ReadonlyMap<string, string> = new Map(
  (
    [
      ['Torc has no Lua debugger', 'script debug'],
      ['Torc loads no modules', 'module load loadex unload'],
      ['use LATENCY HISTORY instead', 'latency graph'],
      ['use MEMORY STATS instead', 'memory malloc-stats'],
      [
        'Torc manages slots and failover automatically',
        'cluster addslots addslotsrange bumpepoch count-failure-reports delslots delslotsrange failover flushslots forget links meet replicas replicate reset saveconfig set-config-epoch setslot slaves',
      ],
    ] as const
  ).flatMap(([advice, names]) => {
    const [container, ...rest] = names.split(' ');
    return rest.map((name): [string, string] => [`${container}|${name}`, advice]);
  }),
);

/** Advice for the commands of Redis's modules, by the prefix of their names. */
const MODULE_ADVICE: ReadonlyMap<string, string> = new Map(
  Object.entries({
    bf: 'use a set, or a bitmap with SETBIT and GETBIT',
    cf: 'use a set',
    cms: 'count with HINCRBY',
    topk: 'count with ZINCRBY',
    tdigest: 'keep the samples in a sorted set',
    ts: 'keep the samples in a stream, or in a sorted set with the time as the score',
  }).map(([prefix, instead]) => [`${prefix}.`, `Torc has no ${prefix.toUpperCase()}.* commands: ${instead}`]),
);

/** Whether Redis has this command, or `container|subcommand`, and Torc does not. */
export function isUnsupportedRedisCommand(name: string): boolean {
  return COMMAND_ADVICE.has(name) || SUBCOMMAND_ADVICE.has(name);
}

/** Maximum length of the arguments quoted in the error for an unknown command, as in Redis. */
const SHOWN_ARGS_CHARS = 128;

/**
 * Builds the error for an unknown command. It begins with Redis's text, which clients match, followed by any advice.
 */
export function unknownCommand(args: CommandArgs): string {
  let shown = '';
  for (let at = 1; at < args.count && shown.length < SHOWN_ARGS_CHARS; at += 1) {
    shown += `'${printableArg(args, at, SHOWN_ARGS_CHARS - shown.length)}' `;
  }
  const name = printableArg(args, 0);
  const lower = name.toLowerCase();
  const advice = COMMAND_ADVICE.get(lower) ?? MODULE_ADVICE.get(lower.slice(0, lower.indexOf('.') + 1));
  const redis = `ERR unknown command '${name}', with args beginning with: ${shown}`;
  return advice === undefined ? redis : `${redis.trimEnd()}; ${advice}`;
}

export function unknownSubcommand(args: CommandArgs, container: { readonly name: string }): string {
  const name = printableArg(args, 1);
  const advice = SUBCOMMAND_ADVICE.get(`${container.name}|${name.toLowerCase()}`);
  const redis = `ERR unknown subcommand '${name}'. Try ${container.name.toUpperCase()} HELP.`;
  return advice === undefined ? redis : `${redis.slice(0, -1)}; ${advice}`;
}

/**
 * Returns the error reply for a subcommand whose arguments are invalid, although their number passed the arity check.
 */
export function subcommandSyntaxError(args: CommandArgs, container: string): string {
  return `ERR unknown subcommand or wrong number of arguments for '${printableArg(args, 1)}'. Try ${container} HELP.`;
}

export function subscriberModeError({ name }: { readonly name: string }): string {
  return `ERR Can't execute '${name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context`;
}

export function wrongArity({ name }: { readonly name: string }): string {
  return `ERR wrong number of arguments for '${name}' command`;
}

/**
 * Returns the error reply for a command that was still waiting for a commit when this node stopped being the leader.
 */
export function leadershipLostError(isRead: boolean): string {
  return isRead
    ? 'UNAVAILABLE this node stopped leading before the read could be answered: try again'
    : 'UNKNOWN this node stopped leading before the commit: the write may or may not be applied';
}
