/** Converts the RESP reply of a command to a Lua value. The reply is assumed to be well-formed, since Torc wrote it. */
import { latin1Text } from '@torc/base/bytes';
import type { Runtime } from '@torc/lua/runtime/runtime';
import type { LuaTable } from '@torc/lua/runtime/table';
import type { Value } from '@torc/lua/runtime/values';

const CR = 0x0d;
const DASH = 0x2d;
const ZERO = 0x30;

/** Integers with up to this many digits are computed exactly, digit by digit. */
const EXACT_DIGITS = 15;

export function isErrorReply(reply: Uint8Array): boolean {
  return reply[0] === DASH;
}

/** Creates a table with one field, such as `{ok = 'OK'}`. Scripts use such tables for the types that Lua lacks. */
export function singleFieldLuaTable(runtime: Runtime, tag: string, value: Value): LuaTable {
  const table = runtime.newTable();
  runtime.store(table, tag, value);
  return table;
}

export class ReplyReader {
  readonly #runtime: Runtime;
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(runtime: Runtime, reply: Uint8Array) {
    this.#runtime = runtime;
    this.#bytes = reply;
  }

  value(): Value {
    const runtime = this.#runtime;
    const type = String.fromCharCode(this.#bytes[this.#at] as number);
    this.#at += 1;
    switch (type) {
      case ':':
        return this.#integer();
      case '$':
        return this.#string();
      case '+':
        return singleFieldLuaTable(runtime, 'ok', runtime.counted(this.#line()));
      case '-':
        return singleFieldLuaTable(runtime, 'err', runtime.counted(this.#line()));
      case '*':
        return this.#array();
      case '%':
        return singleFieldLuaTable(runtime, 'map', this.#entries(true));
      case '~':
        return singleFieldLuaTable(runtime, 'set', this.#entries(false));
      case ',':
        return singleFieldLuaTable(runtime, 'double', Number(this.#line().replace('inf', 'Infinity')));
      case '=':
        return singleFieldLuaTable(runtime, 'verbatim_string', this.#verbatim());
      default:
        // The only other type that Torc's commands write is the null of RESP3.
        this.#line();
        return undefined;
    }
  }

  #array(): LuaTable | false {
    const length = this.#integer();
    if (length < 0) return false;
    const values: Value[] = [];
    for (let left = length; left > 0; left -= 1) values.push(this.value());
    if (!values.includes(undefined)) return this.#runtime.newTable(values);
    // The length of a table with holes depends on how it has grown, and Redis stores the items one by one.
    const table = this.#runtime.newTable();
    for (const [at, value] of values.entries()) this.#runtime.store(table, at + 1, value);
    return table;
  }

  #entries(hasValues: boolean): LuaTable {
    const table = this.#runtime.newTable();
    for (let left = this.#integer(); left > 0; left -= 1) {
      this.#runtime.store(table, this.value(), hasValues ? this.value() : true);
    }
    return table;
  }

  #verbatim(): LuaTable {
    const text = this.#string() as string;
    const table = singleFieldLuaTable(this.#runtime, 'string', text.slice('txt:'.length));
    this.#runtime.store(table, 'format', text.slice(0, 'txt'.length));
    return table;
  }

  #string(): string | false {
    const length = this.#integer();
    if (length < 0) return false;
    this.#runtime.allocateString(length);
    const start = this.#at;
    this.#at += length + 2;
    return latin1Text(this.#bytes, start, start + length);
  }

  #integer(): number {
    const bytes = this.#bytes;
    const start = this.#at;
    const isNegative = bytes[start] === DASH;
    let value = 0;
    let at = isNegative ? start + 1 : start;
    for (; bytes[at] !== CR; at += 1) value = value * 10 + ((bytes[at] as number) - ZERO);
    this.#at = at + 2;
    if (at - start > EXACT_DIGITS) return Number(latin1Text(bytes, start, at));
    return isNegative ? -value : value;
  }

  #line(): string {
    const start = this.#at;
    const end = this.#bytes.indexOf(CR, start);
    this.#at = end + 2;
    return latin1Text(this.#bytes, start, end);
  }
}
