/**
 * Recognizes the commands with which client libraries detect a server's features while they connect. The libraries
 * expect errors from them, so the live page does not show these errors. INFO and the metrics count them, as in Redis.
 */
import type { Call } from '../../call.ts';
import type { Command } from '../../command.ts';
import { firstLineOf } from '../../routing/reply-parsing.ts';

/** Subcommands of CLIENT that only Redis Enterprise and Valkey have, respectively. */
const UNKNOWN_SUBCOMMANDS: readonly string[] = ['maint_notifications', 'capa'];

const NO_CLUSTER = /cluster support disabled/;
const ANY_ERROR = /./;

/** The expected errors, by command. */
const EXPECTED_ERRORS: ReadonlyMap<string, RegExp> = new Map([
  ['client|setinfo', ANY_ERROR],
  ['cluster|info', NO_CLUSTER],
  ['cluster|nodes', NO_CLUSTER],
  ['cluster|shards', NO_CLUSTER],
  ['cluster|slots', NO_CLUSTER],
  ['command|docs', ANY_ERROR],
  ['hello', /^NOPROTO /],
  ['sentinel|masters', /serves data/],
]);

/** Whether a command that Torc does not have is a probe. */
export function isUnknownProbe(call: Call): boolean {
  return call.args.count > 1 && call.isWord(0, 'client') && UNKNOWN_SUBCOMMANDS.some((name) => call.isWord(1, name));
}

/** Whether the error at offset `begin` of `reply` answers a probe. */
export function isProbeError({ name }: Command, reply: Uint8Array, begin: number): boolean {
  return EXPECTED_ERRORS.get(name)?.test(firstLineOf(reply.subarray(begin))) === true;
}
