/** The `bit` library (LuaBitOp): operations on signed 32-bit integers. */
import type { Arguments, LibraryMembers } from '../runtime/host-function.ts';
import type { Runtime } from '../runtime/runtime.ts';

export const BIT_LIBRARY: LibraryMembers = {
  tobit: (args) => bitsAt(args, 0),
  bnot: (args) => ~bitsAt(args, 0),
  band: (args) => fold(args, (a, b) => a & b),
  bor: (args) => fold(args, (a, b) => a | b),
  bxor: (args) => fold(args, (a, b) => a ^ b),
  lshift: (args) => bitsAt(args, 0) << bitsAt(args, 1),
  rshift: (args) => (bitsAt(args, 0) >>> bitsAt(args, 1)) | 0,
  arshift: (args) => bitsAt(args, 0) >> bitsAt(args, 1),
  rol: (args) => rotateLeft(bitsAt(args, 0), bitsAt(args, 1)),
  ror: (args) => rotateLeft(bitsAt(args, 0), -bitsAt(args, 1)),
  bswap: (args) => swapBytes(bitsAt(args, 0)),
  tohex,
};

/** Adding this constant rounds a number to an integer, and leaves that integer in the low bits of the double. */
const ROUNDING_BIAS = 2 ** 52 + 2 ** 51;
const scratch = new DataView(new ArrayBuffer(8));

function bitsAt(args: Arguments, at: number): number {
  scratch.setFloat64(0, args.number(at) + ROUNDING_BIAS);
  return scratch.getInt32(4);
}

function fold(args: Arguments, combine: (a: number, b: number) => number): number {
  let result = bitsAt(args, 0);
  for (let at = args.count - 1; at > 0; at -= 1) result = combine(result, bitsAt(args, at));
  return result;
}

function rotateLeft(bits: number, count: number): number {
  return (bits << count) | (bits >>> -count);
}

function swapBytes(bits: number): number {
  scratch.setInt32(0, bits);
  return scratch.getInt32(0, true);
}

/** A negative number of digits selects upper case. */
function tohex(args: Arguments, runtime: Runtime): string {
  const digits = (bitsAt(args, 0) >>> 0).toString(16).padStart(8, '0');
  const width = args.count < 2 ? 8 : bitsAt(args, 1);
  const text = digits.slice(8 - Math.min(8, Math.abs(width)));
  return runtime.counted(width < 0 ? text.toUpperCase() : text);
}
