/**
 * Splits a command whose keys are independent, such as MSET, into one request per partition, and joins the replies.
 * Some requests may fail while others succeed, so the error reply of a write lists the keys that were not written.
 */
import { assert } from '@torc/base/assert';
import { ByteRange } from '@torc/base/byte-range';
import { ByteWriter } from '@torc/base/byte-writer';
import { asciiBytes, printableText } from '@torc/base/bytes';
import { stripNothingWasWrittenClause } from '@torc/base/errors';
import type { CommandArgs } from '../args.ts';
import type { Call } from '../call.ts';
import type { Command } from '../command.ts';
import { keyArguments } from '../table/keys.ts';
import { isSplitByKeys } from './multi-slot-route.ts';
import { encodeErrorReply } from './reply-from-leader-result.ts';
import { CROSS_SLOT, type HashRangeOfKeysFinder } from './shared-hash-range.ts';
import { elementByteRanges, isError, firstLineOf } from './reply-parsing.ts';
import { positionAt } from './slot-comparison.ts';

/** The portion of a multi-key command that is sent to one leader. */
export interface PerLeaderCommandPart {
  readonly rangeId: number;
  /** The indexes of this part's arguments, or `undefined` for all. */
  readonly picks: number[] | undefined;
}

/** Maximum number of keys listed in an error reply. `SHOWN_BYTES` is the maximum length shown of each key. */
const NAMED_KEYS = 8;
const SHOWN_BYTES = 64;

/**
 * Splits a call whose keys are in `place`, or returns an error reply. Throws a `Refusal` if one invalid key fails the
 * whole command.
 */
export function splitByPartition(
  call: Call,
  command: Command,
  { leaders, problem, rangeId }: HashRangeOfKeysFinder,
): readonly PerLeaderCommandPart[] | string {
  const { args, db } = call;
  if (rangeId === undefined) return problem ?? CROSS_SLOT;
  if (problem === undefined) return [{ rangeId, picks: undefined }];
  const step = command.keys[2];
  if (problem !== CROSS_SLOT || !isSplitByKeys(command)) return problem;
  // The number of arguments is wrong: send the whole command to any leader, which reports the error.
  if ((args.count - 1) % step !== 0) return [{ rangeId, picks: undefined }];
  command.checkLimits?.(call);
  const picks = new Map<number, number[]>();
  for (const arg of keyArguments(command, args)) {
    const at = leaders.rangeIdAt(db, positionAt(args, arg));
    assert(at !== undefined, 'the bucket is there');
    let picked = picks.get(at);
    if (picked === undefined) picks.set(at, (picked = [0]));
    for (let i = 0; i < step; i += 1) picked.push(arg + i);
  }
  return [...picks].map(([at, picked]) => ({ rangeId: at, picks: picked }));
}

export function joinReplies(
  command: Command,
  args: CommandArgs,
  parts: readonly PerLeaderCommandPart[],
  replies: readonly Uint8Array[],
): Uint8Array {
  const [only] = replies;
  if (replies.length === 1 && only !== undefined) return only;
  const failed = replies.findIndex(isError);
  if (failed >= 0) return failure(command, args, parts, replies);
  if (command.acrossSlots === 'list') return list(command, parts, replies);
  if (command.acrossSlots === 'ok') return only ?? asciiBytes('+OK\r\n');
  return asciiBytes(`:${replies.reduce((sum, reply) => sum + Number(firstLineOf(reply)), 0)}\r\n`);
}

/** Merges the array replies from several partitions into one array, ordered like the keys of the original command. */
function list(
  { keys: [, , step] }: Command,
  parts: readonly PerLeaderCommandPart[],
  replies: readonly Uint8Array[],
): Uint8Array {
  const inOrder: ByteRange[] = [];
  for (const [i, { picks = [] }] of parts.entries()) {
    for (const [at, element] of elementByteRanges(ByteRange.of(replies[i] as Uint8Array)).entries()) {
      inOrder[((picks[1 + at * step] as number) - 1) / step] = element;
    }
  }
  return encodeRespArray(inOrder);
}

export function encodeRespArray(elements: readonly ByteRange[]): Uint8Array {
  const head = asciiBytes(`*${elements.length}\r\n`);
  const writer = new ByteWriter(elements.reduce((sum, { length }) => sum + length, head.length));
  writer.raw(head);
  for (const element of elements) writer.range(element);
  return writer.bytes;
}

/** Builds the error reply. A read fails as a whole; the error of a write lists the keys that failed. */
function failure(
  command: Command,
  args: CommandArgs,
  parts: readonly PerLeaderCommandPart[],
  replies: readonly Uint8Array[],
): Uint8Array {
  const failures = replies.flatMap((reply, i) => {
    if (!isError(reply)) return [];
    const [, code = '', text = ''] = /^(\S+) ?(.*)$/.exec(firstLineOf(reply)) ?? [];
    const keys = (parts[i]?.picks ?? []).filter((_, at) => at > 0 && (at - 1) % command.keys[2] === 0);
    return keys.map((arg) => ({ code, text, key: args.bytes.subarray(args.starts[arg], args.ends[arg]) }));
  });
  const [first] = failures;
  assert(first !== undefined, 'one of the parts failed');
  const text = command.writes
    ? multiKeyPartialFailureError(keyArguments(command, args).length, failures)
    : `${first.code} ${first.text}`;
  return encodeErrorReply(text);
}

interface FailedKey {
  readonly code: string;
  readonly text: string;
  readonly key: Uint8Array;
}

export function multiKeyPartialFailureError(keys: number, failed: readonly FailedKey[]): string {
  // UNKNOWN outranks other errors: a client must not conclude that nothing was written.
  const worst = failed.find(({ code }) => code.startsWith('UNKNOWN')) ?? failed[0];
  const shown = (key: Uint8Array): string => printableText(key, 0, Math.min(key.length, SHOWN_BYTES));
  const named = failed.slice(0, NAMED_KEYS).map(({ key, code }) => `'${shown(key)}' (${code})`);
  const more = failed.length > NAMED_KEYS ? ` and ${failed.length - NAMED_KEYS} more` : '';
  const counts = `${keys - failed.length} of ${keys} keys succeeded; failed or unknown: ${named.join(', ')}${more}`;
  return `${worst?.code} ${stripNothingWasWrittenClause(worst?.text ?? '')}; ${counts}`;
}
