/** The arguments of one command as ranges of bytes: straight from the decoder, or kept by MULTI. */
import type { RespDecoder } from '@torc/wire/resp/decoder';

export type CommandArgs = Pick<RespDecoder, 'bytes' | 'starts' | 'ends' | 'count'>;

/** A copy that stays as it is: for what outlives the turn. */
export function copyArgs(args: CommandArgs): CommandArgs {
  const { bytes, starts, ends, count } = args;
  // An inline command may have its words anywhere: the copy reaches from the lowest byte to the highest.
  let low = bytes.length;
  let high = 0;
  for (let i = 0; i < count; i += 1) {
    low = Math.min(low, starts[i] as number);
    high = Math.max(high, ends[i] as number);
  }
  return {
    bytes: bytes.slice(low, high),
    starts: starts.slice(0, count).map((at) => at - low),
    ends: ends.slice(0, count).map((at) => at - low),
    count,
  };
}

/** An argument with one character for each byte. */
export function byteString({ bytes, starts, ends }: CommandArgs, arg: number): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1', starts[arg], ends[arg]);
}
