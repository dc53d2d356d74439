/**
 * Commands whose keys have nothing to do with each other: over several partitions each leader gets its part, and the replies become one. Each part is done by
 * itself; an error says which keys are not done.
 */
import { assert } from '@torc/base/assert';
import { asciiBytes, copyBytes } from '@torc/base/bytes';
import { positionOf } from '@torc/base/position';
import type { LeaderApi } from '@torc/node/request';
import type { CommandArgs } from '../args.ts';
import { keyArguments } from '../table/keys.ts';
import { requirePairSizes } from '../strings/mset.ts';
import type { Command } from '../command.ts';
import { partlyDone } from './many-keys.ts';
import type { Session } from '../session.ts';
import { CommonPlace, CROSS_SLOT } from './common-place.ts';
import { elementsOf, isError, lineOf } from './reply-parts.ts';

/** What one leader gets of a command. */
export interface Part {
  readonly arc: number;
  /** Those of the command's arguments that it gets; without it, all of them. */
  readonly picks: number[] | undefined;
}

/** How the replies to the parts become one: as Redis's clients do it that ask several nodes. */
type Joining = 'sum' | 'list' | 'ok';

const JOINING: ReadonlyMap<string, Joining> = new Map([
  ['mget', 'list'],
  ['watch', 'list'],
  ['mset', 'ok'],
  ['del', 'sum'],
  ['unlink', 'sum'],
  ['exists', 'sum'],
  ['touch', 'sum'],
]);

/** The parts of the session's command, or why it cannot be done. Throws a `Refusal` where nothing is to be done because of one key. */
export function partsOf(session: Session, command: Command, leaders: LeaderApi): readonly Part[] | string {
  const { args, db } = session;
  const place = new CommonPlace(leaders);
  place.takeKeys(session, command);
  const { arc, problem } = place;
  if (arc === undefined) return problem ?? CROSS_SLOT;
  if (problem === undefined) return [{ arc, picks: undefined }];
  const step = command.keys[2];
  if (problem !== CROSS_SLOT || !JOINING.has(command.name)) return problem;
  // What is wrong with the arguments, whoever is asked says.
  if ((args.count - 1) % step !== 0) return [{ arc, picks: undefined }];
  if (command.name === 'mset') requirePairSizes(session);
  const picks = new Map<number, number[]>();
  for (const arg of keyArguments(command, args.count)) {
    const at = leaders.arcAt(db, positionOf(args.bytes, args.starts[arg] as number, args.ends[arg] as number));
    assert(at !== undefined, 'the bucket is there');
    let picked = picks.get(at);
    if (picked === undefined) picks.set(at, (picked = [0]));
    for (let i = 0; i < step; i += 1) picked.push(arg + i);
  }
  return [...picks].map(([at, picked]) => ({ arc: at, picks: picked }));
}

/** The reply to a command, of those to its parts. */
export function joined(
  command: Command,
  args: CommandArgs,
  parts: readonly Part[],
  replies: readonly Uint8Array[],
): Uint8Array {
  const [only] = replies;
  if (replies.length === 1 && only !== undefined) return only;
  const failed = replies.findIndex(isError);
  if (failed >= 0) return failure(command, args, parts, replies);
  const joining = JOINING.get(command.name);
  if (joining === 'list') return list(command, parts, replies);
  if (joining === 'ok') return only ?? asciiBytes('+OK\r\n');
  return asciiBytes(`:${replies.reduce((sum, reply) => sum + Number(lineOf(reply)), 0)}\r\n`);
}

/** The elements in the order of the keys. */
function list({ keys: [, , step] }: Command, parts: readonly Part[], replies: readonly Uint8Array[]): Uint8Array {
  const inOrder: Uint8Array[] = [];
  for (const [i, { picks = [] }] of parts.entries()) {
    for (const [at, element] of elementsOf(replies[i] as Uint8Array).entries()) {
      inOrder[((picks[1 + at * step] as number) - 1) / step] = element;
    }
  }
  return arrayOf(inOrder);
}

export function arrayOf(elements: readonly Uint8Array[]): Uint8Array {
  const head = asciiBytes(`*${elements.length}\r\n`);
  const bytes = new Uint8Array(elements.reduce((sum, { length }) => sum + length, head.length));
  bytes.set(head);
  let at = head.length;
  for (const element of elements) {
    copyBytes(element, 0, element.length, bytes, at);
    at += element.length;
  }
  return bytes;
}

/** A read has one answer for all keys, or none. Of writes the error tells which are done. */
function failure(
  command: Command,
  args: CommandArgs,
  parts: readonly Part[],
  replies: readonly Uint8Array[],
): Uint8Array {
  const failures = replies.flatMap((reply, i) => {
    if (!isError(reply)) return [];
    const [, code = '', text = ''] = /^(\S+) ?(.*)$/.exec(lineOf(reply)) ?? [];
    const keys = (parts[i]?.picks ?? []).filter((_, at) => at > 0 && (at - 1) % command.keys[2] === 0);
    return keys.map((arg) => ({ code, text, key: args.bytes.subarray(args.starts[arg], args.ends[arg]) }));
  });
  const [first] = failures;
  assert(first !== undefined, 'one of the parts failed');
  const text = command.writes
    ? partlyDone(keyArguments(command, args.count).length, failures)
    : `${first.code} ${first.text}`;
  return asciiBytes(`-${text.replaceAll(/[\r\n]/g, ' ')}\r\n`);
}
