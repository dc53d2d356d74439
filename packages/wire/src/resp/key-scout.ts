/**
 * Looks ahead in a pipeline: the keys of the commands to come, their first arguments, are told early, so that memory can be fetched for them; and
 * plain commands are decoded on the way, so that the decoder need not do it again (`RespDecoder.scout`). It never reads past `end`, and stops at
 * whatever does not look like a plain, whole command within the limits.
 */
import type { RespLimits } from './limits.ts';

export const SCOUT_COMMANDS = 64;

/** Commands with more arguments are left to the decoder. */
export const SCOUT_ARGS = 4;

const STAR = 0x2a;
const DOLLAR = 0x24;
const CR = 0x0d;
const LF = 0x0a;
const ZERO = 0x30;

/** No number that is worth looking behind has more digits. */
const MAX_DIGITS = 7;

export class KeyScout {
  /** Of the keys. */
  readonly starts: Int32Array = new Int32Array(SCOUT_COMMANDS);
  readonly ends: Int32Array = new Int32Array(SCOUT_COMMANDS);
  bytes: Uint8Array = new Uint8Array(0);
  /** Rises with every scan: what an earlier one told is gone. */
  scans = 0;
  /** Where each command begins; behind the last one, where that ends. */
  readonly begins: Int32Array = new Int32Array(SCOUT_COMMANDS + 1);
  /** How many arguments each has. */
  readonly counts: Int32Array = new Int32Array(SCOUT_COMMANDS);
  /** Of the first `SCOUT_ARGS` arguments of each, side by side. */
  readonly argStarts: Int32Array = new Int32Array(SCOUT_COMMANDS * SCOUT_ARGS);
  readonly argEnds: Int32Array = new Int32Array(SCOUT_COMMANDS * SCOUT_ARGS);
  /** Behind the line that was read last. */
  #at = 0;

  /** Answers how many whole commands with a first argument follow from `from` on, at most `SCOUT_COMMANDS`. */
  scan(bytes: Uint8Array, from: number, end: number, limits: RespLimits): number {
    this.bytes = bytes;
    this.scans += 1;
    let at = from;
    let found = 0;
    while (found < SCOUT_COMMANDS) {
      if (at >= end || bytes[at] !== STAR) break;
      this.begins[found] = at;
      const count = this.#line(bytes, at + 1, end);
      if (count < 2 || count > limits.args) break;
      at = this.#arguments(bytes, this.#at, end, found, count, limits);
      if (at < 0) break;
      this.counts[found] = count;
      found += 1;
      this.begins[found] = at;
    }
    return found;
  }

  /** Answers where the command ends, or -1. */
  #arguments(bytes: Uint8Array, from: number, end: number, command: number, count: number, limits: RespLimits): number {
    let at = from;
    for (let arg = 0; arg < count; arg += 1) {
      if (at >= end || bytes[at] !== DOLLAR) return -1;
      const length = this.#line(bytes, at + 1, end);
      if (length < 0 || length > limits.bulkBytes) return -1;
      const start = this.#at;
      const stop = start + length;
      at = stop + 2;
      if (at > end || bytes[stop] !== CR || bytes[stop + 1] !== LF) return -1;
      if (arg < SCOUT_ARGS) {
        this.argStarts[command * SCOUT_ARGS + arg] = start;
        this.argEnds[command * SCOUT_ARGS + arg] = stop;
      }
      if (arg === 1) {
        this.starts[command] = start;
        this.ends[command] = stop;
      }
    }
    return at - (this.begins[command] as number) > limits.commandBytes ? -1 : at;
  }

  /** The digits from `from` to a CRLF, or -1. */
  #line(bytes: Uint8Array, from: number, end: number): number {
    // Not `Math.min`: it answers a floating-point number, and all that follows from it is one.
    const last = from + MAX_DIGITS < end - 1 ? from + MAX_DIGITS : end - 1;
    let value = 0;
    for (let at = from; at < last; at += 1) {
      const byte = bytes[at] as number;
      if (byte === CR) {
        this.#at = at + 2;
        if (at === from || (bytes[from] === ZERO && at - from > 1)) return -1;
        return bytes[at + 1] === LF ? value : -1;
      }
      const digit = byte - ZERO;
      if (digit < 0 || digit > 9) return -1;
      value = (value * 10 + digit) | 0;
    }
    return -1;
  }
}
