/**
 * MGET over several partitions. Reading all keys at once could transfer gigabytes to this node before the size of the
 * reply is known. The keys are therefore read in successive batches, called *waves*. The number of keys in a batch
 * depends on the sizes of the values that the connection has read before.
 */
import type { ByteRange } from '@torc/base/byte-range';
import type { MemoryHolding } from '@torc/node/memory/stage-memory';
import type { WorkMemory } from '@torc/node/memory/work-memory';
import type { RequestOutcome } from '@torc/ring/request';
import { MAX_REPLY_BYTES, ReplyTooLong } from '@torc/wire/resp/reply-buffer';
import type { CommandArgs } from '../args.ts';
import type { Call } from '../call.ts';
import type { RingAccess } from '../ring-access.ts';
import type { Session } from '../session.ts';
import { encodeForwardedCommand } from './wire-format.ts';
import { consistencyLevelOf } from './levels.ts';
import { encodeErrorReply, replyFromLeaderResult } from './reply-from-leader-result.ts';
import { elementByteRanges, isErrorReplyBytes } from './reply-parsing.ts';
import { sendRequestsToLeaders } from './send.ts';
import { encodeRespArray, type PerLeaderCommandPart } from './split.ts';

/**
 * Maximum number of keys in MGET's first batch of reads. `estimated` applies if an earlier MGET gave an estimate of the
 * value size, and `unknown` otherwise. Published in `docs/reference/limits.md`.
 */
const FIRST_KEYS = { unknown: 8, estimated: 64 };
const MAX_KEYS = 256;
const WAVE_BYTES = 2 * 1024 * 1024;

const TOO_LONG = encodeErrorReply(`ERR ${new ReplyTooLong(MAX_REPLY_BYTES).message}`);

/** The keys of one hash range that are still to be read. */
interface Keys {
  readonly rangeId: number;
  /**
   * The indexes of the MGET arguments to send for this hash range: 0 for the command name, followed by the indexes of
   * the keys.
   */
  readonly picks: number[];
}

/**
 * Runs an MGET whose keys span several partitions. Returns the encoded reply, and the outcomes of the last batch of
 * requests to leaders. `args` is a copy of the call's arguments.
 */
export async function readAcrossPartitions(
  call: Call,
  args: CommandArgs,
  ringHost: RingAccess,
  parts: readonly PerLeaderCommandPart[],
): Promise<readonly [Uint8Array, readonly RequestOutcome[]]> {
  const { db, session } = call;
  const { protocol } = call.reply;
  const { workMemory } = call.node;
  const { deadlineMs: givenDeadlineMs } = call.origin;
  const terms = { session, writes: false, level: consistencyLevelOf(call, { writes: false }), deadlineMs: 0 };
  const left = parts.map(({ rangeId, picks = [] }) => ({ rangeId, picks }));
  const values = new Array<ByteRange>(args.count - 1);
  const held = workMemory.forwarding.growingHolding();
  let [bytes, largest] = [0, 1];
  try {
    for (let size = firstWaveKeys(session); ; size = Math.min(MAX_KEYS, Math.ceil(WAVE_BYTES / largest))) {
      // A large read may wait for memory, so each of its waves has a deadline of its own.
      if (terms.deadlineMs === 0 || bytes > workMemory.largeBytes)
        terms.deadlineMs = givenDeadlineMs ?? ringHost.ring.monotonicMs() + ringHost.ring.options.deadlineMs;
      const wave = takeWave(left, size);
      const requests = wave.map(({ rangeId, picks }) => ({
        rangeId,
        body: encodeForwardedCommand(args, db, protocol, picks),
      }));
      const outcomes = await new Promise<readonly RequestOutcome[]>((resolve) =>
        sendRequestsToLeaders(ringHost.leaders, terms, requests, resolve),
      );
      for (const [i, outcome] of outcomes.entries()) {
        if (outcome.outcome !== 'answered' || isErrorReplyBytes(outcome.reply))
          return [replyFromLeaderResult(outcome), outcomes];
        const { picks } = wave[i] as Keys;
        for (const [at, value] of elementByteRanges(outcome.reply).entries()) {
          values[(picks[at + 1] as number) - 1] = value;
          largest = Math.max(largest, value.length);
          bytes += value.length;
        }
      }
      session.largestValueBytes = largest;
      if (bytes > MAX_REPLY_BYTES) return [TOO_LONG, outcomes];
      if (left.length === 0) return [encodeRespArray(values), outcomes];
      held.set(bytes);
      if (bytes > workMemory.largeBytes) await waitForRoom(workMemory, held);
    }
  } finally {
    held.release();
  }
}

/** The values need room while they are gathered, and then as a reply. */
async function waitForRoom(workMemory: WorkMemory, held: MemoryHolding): Promise<void> {
  if (!held.mayGrow) await new Promise<void>((resolve) => workMemory.whenMayGrow(held, resolve));
  const { output } = workMemory;
  if (output.isFull) await workMemory.waitForRoom({ stage: output, mayWrite: false, hasWaited: false }, 0);
}

/**
 * The number of keys in the first batch of reads. Its limit is lower than for later batches, because the estimated
 * value size comes from the previous MGET and may be wrong.
 */
function firstWaveKeys({ largestValueBytes }: Session): number {
  if (largestValueBytes === 0) return FIRST_KEYS.unknown;
  return Math.min(FIRST_KEYS.estimated, Math.ceil(WAVE_BYTES / largestValueBytes));
}

/** Removes the next batch to read, at most `size` keys, from the end of `left`, and returns it. */
function takeWave(left: Keys[], size: number): Keys[] {
  const wave: Keys[] = [];
  for (let room = size; room > 0 && left.length > 0;) {
    const { rangeId, picks } = left.at(-1) as Keys;
    wave.push(picks.length - 1 > room ? { rangeId, picks: [0, ...picks.splice(-room)] } : (left.pop() as Keys));
    room -= (wave.at(-1) as Keys).picks.length - 1;
  }
  return wave;
}
