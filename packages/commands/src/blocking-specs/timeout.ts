/** Parses the timeout of a blocking pop. */
import { argText, type CommandArgs } from '../args.ts';
import { CommandAborted } from '../errors.ts';
import { parseLongDouble } from '../strings/long-double.ts';

/** Redis keeps a timeout as a signed 64-bit number of ms, so a larger one counts as negative. */
const OVERFLOW_MS = 2 ** 63;

const PLAIN_DECIMAL = /^\d{1,9}(\.\d{1,20})?$/;

/** Converts an argument in seconds to ms, rounding up. 0 means no timeout. An invalid argument aborts the command. */
export function parseTimeoutArg(args: CommandArgs, arg: number): number {
  const seconds = secondsAt(args, arg);
  if (seconds === undefined) throw new CommandAborted('ERR timeout is not a float or out of range');
  const timeoutMs = Math.ceil(seconds * 1000);
  if (timeoutMs < 0 || timeoutMs >= OVERFLOW_MS) throw new CommandAborted('ERR timeout is negative');
  return Math.abs(timeoutMs);
}

function secondsAt(args: CommandArgs, arg: number): number | undefined {
  const [start, end] = [args.starts[arg] as number, args.ends[arg] as number];
  const text = end - start <= 30 ? argText(args, arg) : '';
  if (PLAIN_DECIMAL.test(text)) return Number(text);
  const value = parseLongDouble(args.bytes, start, end);
  if (value === undefined) return undefined;
  return value === 'infinite' ? Infinity : Number(value.mantissa) * 2 ** value.exponent;
}
