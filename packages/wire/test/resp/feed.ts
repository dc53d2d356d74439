/**
 * Feeds a RESP decoder as a connection does, and collects the commands. Each chunk is overwritten as soon as the
 * decoder's `keep` returns, so that any later read of it is detected. The number of `next` calls is bounded by the
 * number of bytes fed.
 */
import assert from 'node:assert/strict';
import { PROTOCOL_ERROR, COMMAND_READY, NEED_MORE, RespDecoder } from '@torc/wire/resp/decoder';
import { PipelineLookAheadParser } from '@torc/wire/resp/look-ahead-parser';
import { DEFAULT_RESP_LIMITS, type RespLimits } from '@torc/wire/resp/limits';

/** The byte that overwrites released chunks. A line feed is the most disruptive choice, because it ends lines. */
const GARBAGE = 0x0a;

export interface FeedResult {
  /** Arguments as latin1: one character a byte. */
  readonly commands: (readonly string[])[];
  outcome: 'more' | 'broken';
  problem: string;
  /** The largest number of bytes that the decoder buffered between chunks. */
  maxHeldBytes: number;
}

export interface FeedOptions {
  readonly limits?: RespLimits;
  /** Whether to pause after this command: call the decoder's `keep`, and then continue without a new chunk. */
  readonly parks?: (command: number) => boolean;
  /** Whether to rewind this command and decode it again. With `later`, the decoder's `keep` is called in between. */
  readonly rewinds?: (command: number) => 'not' | 'at once' | 'later';
  /**
   * Whether to look ahead before this command. With `elsewhere, too`, the `PipelineLookAheadParser` then scans another
   * connection's input.
   */
  readonly scouts?: (command: number) => 'not' | 'here' | 'elsewhere, too';
}

const ELSEWHERE = bytesOf(respArrayOf('SET', 'other', 'x').repeat(3));

/** Shared by all decoders, as in the server. */
const scout = new PipelineLookAheadParser();

/** Feeds `input`, split at the ascending offsets `cuts`. Equal offsets give empty chunks. Stops at a protocol error. */
export function feedAll(input: Uint8Array, cuts: readonly number[], feeding: FeedOptions = {}): FeedResult {
  const decoder = new RespDecoder(feeding.limits ?? DEFAULT_RESP_LIMITS);
  const fed: FeedResult = { commands: [], outcome: 'more', problem: '', maxHeldBytes: 0 };
  let from = 0;
  for (let i = 0; i <= cuts.length && fed.outcome === 'more'; i += 1) {
    const to = cuts[i] ?? input.length;
    const chunk = input.slice(from, to);
    decoder.feed(chunk);
    drain(decoder, chunk, fed, feeding);
    fed.maxHeldBytes = Math.max(fed.maxHeldBytes, decoder.heldBytes);
    from = to;
    assert.ok(fed.commands.length * 2 <= to, 'no command has less than two bytes');
  }
  return fed;
}

function drain(
  decoder: RespDecoder,
  chunk: Uint8Array,
  fed: FeedResult,
  { parks, rewinds, scouts }: FeedOptions,
): void {
  for (;;) {
    const looks = scouts?.(fed.commands.length) ?? 'not';
    if (looks !== 'not') decoder.lookAhead(scout);
    if (looks === 'elsewhere, too') scout.scan(ELSEWHERE, 0, ELSEWHERE.length, DEFAULT_RESP_LIMITS);
    const progress = decoder.next();
    if (progress === PROTOCOL_ERROR) {
      fed.outcome = 'broken';
      fed.problem = decoder.problem;
      return;
    }
    if (progress === NEED_MORE) break;
    fed.commands.push(argumentsOf(decoder));
    const rewind = rewinds?.(fed.commands.length - 1) ?? 'not';
    if (rewind !== 'not') {
      decoder.rewind();
      if (rewind === 'later') keep(decoder, chunk);
      assert.equal(decoder.next(), COMMAND_READY, 'a command that was taken back comes again');
      assert.deepEqual(argumentsOf(decoder), fed.commands.at(-1));
    }
    if (parks?.(fed.commands.length - 1) !== true) continue;
    keep(decoder, chunk);
  }
  keep(decoder, chunk);
}

function keep(decoder: RespDecoder, chunk: Uint8Array): void {
  decoder.keep();
  assert.notEqual(decoder.bytes.buffer, chunk.buffer, 'the chunk is let go');
  chunk.fill(GARBAGE);
}

export function argumentsOf({ bytes, starts, ends, count }: RespDecoder): readonly string[] {
  const args: string[] = [];
  for (let i = 0; i < count; i += 1) args.push(latin1(bytes.subarray(starts[i], ends[i])));
  return args;
}

export function latin1(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1');
}

export function bytesOf(text: string): Uint8Array {
  return Uint8Array.from(Buffer.from(text, 'latin1'));
}

export function respArrayOf(...args: readonly string[]): string {
  return `*${args.length}\r\n${args.map((arg) => `$${arg.length}\r\n${arg}\r\n`).join('')}`;
}

/** Returns the split offsets that divide an input into single bytes. */
export function splitsAtEveryByte(length: number): readonly number[] {
  return Array.from({ length: Math.max(0, length - 1) }, (_, i) => i + 1);
}
