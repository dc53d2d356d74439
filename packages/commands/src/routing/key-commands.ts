/**
 * Runs commands on keys on behalf of a command that has no keys of its own, such as FT.SEARCH: on this node if it is
 * standalone, and otherwise at the keys' leaders. They have the caller's consistency level, and no ACL check.
 */
import { ringPositionOf } from '@torc/base/position';
import type { RequestOutcome } from '@torc/ring/request';
import { argsFromValues, type CommandArgValues } from '../args.ts';
import type { Call } from '../call.ts';
import type { Command } from '../command.ts';
import { abortCommand } from '../errors.ts';
import { execute } from '../execute.ts';
import type { RingAccess } from '../ring-access.ts';
import { leaderReplyOrRebuiltAfterFailover } from './reply-from-leader-result.ts';
import { firstLineOf, isError } from './reply-parsing.ts';
import { sendCallToLeaders } from './send.ts';
import { unroutableError } from './shared-hash-range.ts';
import { encodeForwardedCommand } from './wire-format.ts';

/** Divides keys into groups that one command may name together. */
export function groupKeysByHashRange({ db, ringHost }: Call, keys: readonly Uint8Array[]): Uint8Array[][] {
  return [...Map.groupBy(keys, (key) => ringHost && rangeIdOf(ringHost, db, key)).values()];
}

/**
 * Resolves to the reply in RESP2, or to `undefined` if the database's layout has changed, so that the caller must group
 * the keys again. `words` may name only the keys of one group, and the command must be safe to repeat. Rejects with a
 * `CommandAborted` instead of an error reply.
 */
export async function runOnKeys(
  call: Call,
  command: Command,
  words: CommandArgValues,
  keys: readonly Uint8Array[],
): Promise<Uint8Array | undefined> {
  const { ringHost } = call;
  const reply = await (ringHost === undefined
    ? runHere(call, command, words)
    : runAtLeader(call, ringHost, command, words, keys));
  return reply !== undefined && isError(reply) ? abortCommand(firstLineOf(reply)) : reply;
}

async function runAtLeader(
  call: Call,
  ringHost: RingAccess,
  command: Command,
  words: CommandArgValues,
  keys: readonly Uint8Array[],
): Promise<Uint8Array | undefined> {
  const { db } = call;
  const { leaders } = ringHost;
  await leaders.pauseOf(db);
  const rangeId = rangeIdOf(ringHost, db, keys[0] as Uint8Array) ?? abortCommand(unroutableError(leaders, db));
  const isMisrouted = (): boolean => keys.some((key) => rangeIdOf(ringHost, db, key) !== rangeId);
  if (isMisrouted()) return undefined;
  const args = argsFromValues(words);
  const request = { rangeId, body: encodeForwardedCommand(args, db, 2) };
  const [outcome] = await new Promise<readonly RequestOutcome[]>((resolve) =>
    sendCallToLeaders(call, ringHost, [request], { writes: command.writes }, resolve),
  );
  const reply = leaderReplyOrRebuiltAfterFailover(command, { args }, outcome as RequestOutcome);
  if (!isError(reply)) return reply;
  await leaders.pauseOf(db);
  return isMisrouted() ? undefined : reply;
}

/** Like a client, it gets the reply only when the writes that the command has made or seen are durable. */
async function runHere(outer: Call, command: Command, words: CommandArgValues): Promise<Uint8Array | undefined> {
  const { broker, engine } = outer.node;
  const call = outer.detached(argsFromValues(words));
  call.reply.protocol = 2;
  const finish = async (): Promise<Uint8Array | undefined> => {
    if (call.waitBatch > engine.durableBatch && !(await engine.whenDurable(call.waitBatch)))
      abortCommand(`DISKFULL ${engine.fullDiskMessage()}`);
    for (const message of call.session.outbox.take()) broker.publish(message);
    return call.reply.bytes.subarray(0, call.reply.end);
  };
  const waiting = execute(call, command);
  if (waiting === undefined) return finish();
  return waiting.repeat(() => {
    // The node has become a ring member while the command waited.
    if (call.ringHost !== undefined) return Promise.resolve(undefined);
    return execute(call, command, waiting) === undefined ? finish() : undefined;
  });
}

function rangeIdOf({ leaders }: RingAccess, db: number, key: Uint8Array): number | undefined {
  return leaders.rangeIdAt(db, ringPositionOf(key, 0, key.length));
}
