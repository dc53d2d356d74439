/**
 * A look-ahead parser for pipelined commands. It finds the key (first argument) of each upcoming command, so that the
 * key's data can be prefetched into the CPU cache. For commands with few arguments, it also records where all arguments
 * are, so that `RespDecoder` need not parse those commands again.
 *
 * It never reads past the given end offset. It stops at the first command that is incomplete, is not a RESP array, or
 * exceeds a size limit.
 */
import type { RespLimits } from './limits.ts';

export const MAX_LOOK_AHEAD_COMMANDS = 64;

/**
 * Maximum number of arguments per command whose offsets are recorded during look-ahead. If a command has more
 * arguments, `RespDecoder` cannot reuse the look-ahead result and parses the command itself.
 */
export const MAX_LOOK_AHEAD_ARGS = 4;

const STAR = 0x2a;
const DOLLAR = 0x24;
const CR = 0x0d;
const LF = 0x0a;
const ZERO = 0x30;

/** The index of a script's first key, and the first two letters of the commands that run scripts. */
const SCRIPT_KEY = 3;
const EV = 0x6576;
const FC = 0x6663;
const LOWER_CASE = 0x2020;

/** The look-ahead parser stops when a RESP length field has this many digits or more. */
const MAX_DIGITS = 7;

export class PipelineLookAheadParser {
  /** Start and end offsets of each command's key. */
  readonly starts: Int32Array = new Int32Array(MAX_LOOK_AHEAD_COMMANDS);
  readonly ends: Int32Array = new Int32Array(MAX_LOOK_AHEAD_COMMANDS);
  bytes: Uint8Array = new Uint8Array(0);
  /**
   * The number of calls of `scan` so far. Each scan overwrites the previous results, so callers use this counter to
   * detect that theirs are gone.
   */
  scans = 0;
  /** Start offset of each scanned command. One extra entry holds the end offset of the last command. */
  readonly begins: Int32Array = new Int32Array(MAX_LOOK_AHEAD_COMMANDS + 1);
  /** Argument count of each command. */
  readonly counts: Int32Array = new Int32Array(MAX_LOOK_AHEAD_COMMANDS);
  /**
   * Start offsets of the arguments of the scanned commands. Each command has `MAX_LOOK_AHEAD_ARGS` consecutive entries,
   * for its first arguments.
   */
  readonly argStarts: Int32Array = new Int32Array(MAX_LOOK_AHEAD_COMMANDS * MAX_LOOK_AHEAD_ARGS);
  readonly argEnds: Int32Array = new Int32Array(MAX_LOOK_AHEAD_COMMANDS * MAX_LOOK_AHEAD_ARGS);
  /** Offset just after the last line that was read. */
  #at = 0;

  /**
   * Scans up to `MAX_LOOK_AHEAD_COMMANDS` complete commands that have a key, starting at `from`. Returns their number.
   */
  scan(bytes: Uint8Array, from: number, end: number, limits: RespLimits): number {
    this.bytes = bytes;
    this.scans += 1;
    let at = from;
    let found = 0;
    while (found < MAX_LOOK_AHEAD_COMMANDS) {
      if (at >= end || bytes[at] !== STAR) break;
      this.begins[found] = at;
      const count = this.#line(bytes, at + 1, end);
      if (count < 2 || count > limits.args) break;
      at = this.#arguments(bytes, this.#at, end, found, count, limits);
      if (at < 0) break;
      if (count > SCRIPT_KEY) this.#takeScriptKey(bytes, found);
      this.counts[found] = count;
      found += 1;
      this.begins[found] = at;
    }
    return found;
  }

  /** If the command's name begins like EVAL or FCALL, takes the script's first key instead of its first argument. */
  #takeScriptKey(bytes: Uint8Array, command: number): void {
    const first = command * MAX_LOOK_AHEAD_ARGS;
    const name = this.argStarts[first] as number;
    const prefix = ((bytes[name] as number) << 8) | (bytes[name + 1] as number) | LOWER_CASE;
    if (prefix !== EV && prefix !== FC) return;
    this.starts[command] = this.argStarts[first + SCRIPT_KEY] as number;
    this.ends[command] = this.argEnds[first + SCRIPT_KEY] as number;
  }

  /** Scans a command's arguments. Returns its end offset, or -1 if it is incomplete, invalid or too large. */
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
      if (arg < MAX_LOOK_AHEAD_ARGS) {
        this.argStarts[command * MAX_LOOK_AHEAD_ARGS + arg] = start;
        this.argEnds[command * MAX_LOOK_AHEAD_ARGS + arg] = stop;
      }
      if (arg === 1) {
        this.starts[command] = start;
        this.ends[command] = stop;
      }
    }
    return at - (this.begins[command] as number) > limits.commandBytes ? -1 : at;
  }

  /**
   * Parses a decimal number that starts at `from` and ends with CRLF. Returns -1 if the line is incomplete or is not
   * such a number.
   */
  #line(bytes: Uint8Array, from: number, end: number): number {
    // Avoid `Math.min`: V8 would treat its result, and everything derived from it, as floating point.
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
