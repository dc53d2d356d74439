/** Converts the value that a script returns to a RESP reply, by the rules of Redis 7. */
import { formatNumber } from '@torc/lua/numbers/format';
import { ResourceLimitError } from '@torc/lua/runtime/errors';
import type { Runtime } from '@torc/lua/runtime/runtime';
import { LuaTable } from '@torc/lua/runtime/table';
import type { Value } from '@torc/lua/runtime/values';
import type { ReplyBuffer, RespProtocol } from '@torc/wire/resp/reply-buffer';

/**
 * Limits on a script's result. The size leaves room for one maximum-size value. Published in
 * `docs/reference/limits.md`.
 */
const MAX_RESULT_BYTES = 16 * 1024 * 1024 + 64 * 1024;
const MAX_NESTING = 1000;

const STEPS_PER_VALUE = 4;

/** The fields that turn a table into something other than an array, in Redis's order of precedence. */
const TAGS = ['err', 'ok', 'double', 'big_number', 'verbatim_string', 'map', 'set'] as const;

export class LuaToRespWriter {
  readonly #runtime: Runtime;
  readonly #reply: ReplyBuffer;
  readonly #scriptProtocol: RespProtocol;

  /** `reply` must be empty. `scriptProtocol` is the version that the script has chosen with `redis.setresp`. */
  constructor(runtime: Runtime, reply: ReplyBuffer, scriptProtocol: RespProtocol) {
    this.#runtime = runtime;
    this.#reply = reply;
    this.#scriptProtocol = scriptProtocol;
  }

  /** Throws a `ResourceLimitError` if the result is too large, or is a table that contains itself. */
  write(value: Value, depth = 0): void {
    const reply = this.#reply;
    this.#spend(0);
    if (typeof value === 'string') reply.byteString(this.#sized(value));
    else if (typeof value === 'number') reply.int64(truncated(value));
    else if (value instanceof LuaTable) this.#table(value, depth + 1);
    else if (typeof value === 'boolean' && this.#scriptProtocol === 3) reply.boolean(value);
    else if (value === true) reply.integer(1);
    else reply.null();
  }

  error(text: string): void {
    this.#reply.error(trimLineBreaks(this.#sized(text)));
  }

  #table(table: LuaTable, depth: number): void {
    if (depth > MAX_NESTING) {
      throw new ResourceLimitError(
        'result',
        `the script's result has more than ${MAX_NESTING} levels of nested tables`,
      );
    }
    if (table.keys.length > 0 && this.#writeIfTagged(table, depth)) return;
    let length = 0;
    while (table.get(length + 1) !== undefined) length += 1;
    this.#reply.array(length);
    for (let index = 1; index <= length; index += 1) this.write(table.get(index), depth);
  }

  #writeIfTagged(table: LuaTable, depth: number): boolean {
    return TAGS.some((tag) => this.#tagged(tag, table.get(tag), depth));
  }

  /** Returns false, and writes nothing, if the field does not have the type that its tag requires. */
  #tagged(tag: (typeof TAGS)[number], field: Value, depth: number): boolean {
    const reply = this.#reply;
    if (typeof field === 'string' && tag === 'err') this.error(field);
    else if (typeof field === 'string' && tag === 'ok') reply.status(this.#oneLine(field));
    else if (typeof field === 'string' && tag === 'big_number') reply.bigNumber(this.#oneLine(field));
    else if (typeof field === 'number' && tag === 'double') reply.double(formatNumber(field, 17));
    else if (field instanceof LuaTable && tag === 'verbatim_string') return this.#verbatim(field);
    else if (field instanceof LuaTable && (tag === 'map' || tag === 'set')) this.#entries(field, tag, depth);
    else return false;
    return true;
  }

  #verbatim(table: LuaTable): boolean {
    const [format, text] = [table.get('format'), table.get('string')];
    if (typeof format !== 'string' || typeof text !== 'string') return false;
    this.#reply.byteString(this.#sized(text), format.slice(0, 3).padEnd(3));
    return true;
  }

  #entries(table: LuaTable, kind: 'map' | 'set', depth: number): void {
    this.#runtime.spend(table.positionCount);
    const positions: number[] = [];
    for (let at = 0; at < table.positionCount; at += 1) if (table.valueAt(at) !== undefined) positions.push(at);
    this.#reply[kind](positions.length);
    for (const at of positions) {
      this.write(table.keyAt(at), depth);
      if (kind === 'map') this.write(table.valueAt(at), depth);
    }
  }

  #oneLine(text: string): string {
    return this.#sized(text).replaceAll(/[\r\n]/g, ' ');
  }

  #sized(text: string): string {
    this.#spend(text.length);
    return text;
  }

  #spend(moreBytes: number): void {
    if (this.#reply.end + moreBytes > MAX_RESULT_BYTES) {
      throw new ResourceLimitError('result', `the script's result is larger than ${MAX_RESULT_BYTES} bytes`);
    }
    this.#runtime.spend(STEPS_PER_VALUE + (moreBytes >>> 4));
  }
}

export function trimLineBreaks(text: string): string {
  let [start, end] = [0, text.length];
  while (start < end && '\r\n'.includes(text.charAt(start))) start += 1;
  while (start < end && '\r\n'.includes(text.charAt(end - 1))) end -= 1;
  return text.slice(start, end);
}

/** Converts a number to a 64-bit integer as C does on x86-64, where a number out of range becomes the smallest one. */
function truncated(value: number): number | bigint {
  const whole = Math.trunc(value) + 0;
  if (Number.isSafeInteger(whole)) return whole;
  return Math.abs(whole) < 2 ** 63 ? BigInt(whole) : -(2n ** 63n);
}
