/** The `math` library (Lua 5.1 manual, section 5.6), with Redis's random number generator. */
import { isNegative } from '../numbers/format.ts';
import type { Arguments, HostFunctionBody, LibraryMembers } from '../runtime/host-function.ts';
import { power } from '../runtime/operators.ts';
import type { Runtime } from '../runtime/runtime.ts';
import { NO_VALUES, type CallResults } from '../runtime/values.ts';

const RADIANS_PER_DEGREE = Math.PI / 180;
const MAX_RANDOM = 2 ** 31 - 1;
const HALF_STATE = 2 ** 24;

export function mathLibrary(generator: Rand48): LibraryMembers {
  const fmod: HostFunctionBody = (args) => args.number(0) % args.number(1);
  return {
    abs: (args) => Math.abs(args.number(0)),
    acos: (args) => Math.acos(args.number(0)),
    asin: (args) => Math.asin(args.number(0)),
    atan: (args) => Math.atan(args.number(0)),
    atan2: (args) => Math.atan2(args.number(0), args.number(1)),
    ceil: (args) => Math.ceil(args.number(0)),
    cos: (args) => Math.cos(args.number(0)),
    cosh: (args) => Math.cosh(args.number(0)),
    deg: (args) => args.number(0) / RADIANS_PER_DEGREE,
    exp: (args) => Math.exp(args.number(0)),
    floor: (args) => Math.floor(args.number(0)),
    fmod,
    frexp: (args) => frexp(args.number(0)),
    huge: Number.POSITIVE_INFINITY,
    ldexp: (args) => ldexp(args.number(0), args.int32(1)),
    log: (args) => Math.log(args.number(0)),
    log10: (args) => Math.log10(args.number(0)),
    max: (args) => extreme(args, 1),
    min: (args) => extreme(args, -1),
    mod: fmod,
    modf: (args) => modf(args.number(0)),
    pi: Math.PI,
    pow: (args) => power(args.number(0), args.number(1)),
    rad: (args) => args.number(0) * RADIANS_PER_DEGREE,
    random: (args, runtime) => random(args, runtime, generator),
    randomseed: (args) => {
      generator.seed(args.int32(0));
      return NO_VALUES;
    },
    sin: (args) => Math.sin(args.number(0)),
    sinh: (args) => Math.sinh(args.number(0)),
    sqrt: (args) => Math.sqrt(args.number(0)),
    tan: (args) => Math.tan(args.number(0)),
    tanh: (args) => Math.tanh(args.number(0)),
  };
}

/** Returns the largest argument if `sign` is 1, and the smallest if it is -1. */
function extreme(args: Arguments, sign: number): number {
  let best = args.number(0);
  for (let at = 1; at < args.count; at += 1) {
    const value = args.number(at);
    if (value * sign > best * sign) best = value;
  }
  return best;
}

function modf(value: number): CallResults {
  const whole = Math.trunc(value);
  if (value !== whole) return [whole, value - whole];
  return [whole, isNegative(value) ? -0 : 0];
}

function frexp(value: number): CallResults {
  if (value === 0 || !Number.isFinite(value)) return [value, 0];
  let exponent = Math.floor(Math.log2(Math.abs(value))) + 1;
  // The logarithm of a number just below a power of two can be rounded up.
  if (Math.abs(ldexp(value, -exponent)) < 0.5) exponent -= 1;
  return [ldexp(value, -exponent), exponent];
}

/** Multiplies in three parts, because the power of two alone can be out of range while the product is not. */
function ldexp(value: number, exponent: number): number {
  const clamped = Math.max(-3000, Math.min(3000, exponent));
  const third = Math.trunc(clamped / 3);
  return value * 2 ** third * 2 ** third * 2 ** (clamped - 2 * third);
}

function random(args: Arguments, runtime: Runtime, generator: Rand48): number {
  const fraction = (generator.next() % MAX_RANDOM) / MAX_RANDOM;
  if (args.count === 0) return fraction;
  if (args.count > 2) throw runtime.error('wrong number of arguments');
  const low = args.count === 2 ? args.int32(0) : 1;
  const high = args.int32(args.count - 1);
  if (low > high) throw args.error(args.count - 1, 'interval is empty');
  return Math.floor(fraction * (high - low + 1)) + low;
}

/**
 * POSIX's `lrand48`: the 48-bit state is multiplied by 0x5DEECE66D, and 11 is added. The state is kept in halves, so
 * that all products are exact.
 */
export class Rand48 {
  #high = 0x1234ab;
  #low = 0xcd330e;

  /** POSIX's `srand48`. */
  seed(seed: number): void {
    this.setState((seed >>> 0) * 2 ** 16 + 0x330e);
  }

  setState(state: number): void {
    this.#high = Math.floor(state / HALF_STATE);
    this.#low = state - this.#high * HALF_STATE;
  }

  /** Returns the top 31 bits of the next state. */
  next(): number {
    const low = this.#low * 0xece66d + 11;
    this.#high = (this.#high * 0xece66d + this.#low * 0x5de + Math.floor(low / HALF_STATE)) % HALF_STATE;
    this.#low = low % HALF_STATE;
    return this.#high * 128 + (this.#low >>> 17);
  }
}
