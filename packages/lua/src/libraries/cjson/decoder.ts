/**
 * Implements `cjson.decode`. Like the original, it is more lenient than JSON: strings may contain control characters,
 * and by default numbers may be hexadecimal, `inf` or `nan`.
 */
import { parseNumberPrefix } from '../../numbers/parse.ts';
import type { LuaError } from '../../runtime/errors.ts';
import type { Runtime } from '../../runtime/runtime.ts';
import type { LuaTable } from '../../runtime/table.ts';
import { byteAt, type Value } from '../../runtime/values.ts';
import { StringBuilder } from '../string-builder.ts';
import { ARRAY_METATABLE, JSON_NULL, type Settings } from './settings.ts';

/** Tokens are named as they appear in error messages. An invalid token is named by its problem. */
const PUNCTUATION_TOKENS: Readonly<Record<string, string>> = {
  '{': 'T_OBJ_BEGIN',
  '}': 'T_OBJ_END',
  '[': 'T_ARR_BEGIN',
  ']': 'T_ARR_END',
  ':': 'T_COLON',
  ',': 'T_COMMA',
  '\0': 'T_END',
};
const PUNCTUATION = Array.from({ length: 256 }, (_, code) => PUNCTUATION_TOKENS[String.fromCharCode(code)]);
const LITERALS: readonly (readonly [text: string, token: string, value: Value])[] = [
  ['true', 'T_BOOLEAN', true],
  ['false', 'T_BOOLEAN', false],
  ['null', 'T_NULL', JSON_NULL],
];
const UNESCAPED: ReadonlyMap<string, string> = new Map(
  Object.entries({ '"': '"', '\\': '\\', '/': '/', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t' }),
);
const NON_JSON_NUMBER = /^(?:\+|-?(?:0[x\d]|inf|nan))/i;
/** A surrogate pair, or one code unit that is not a surrogate. */
const UNICODE_ESCAPE = /^\\u(?:(d[89ab][\da-f]{2})\\u(d[c-f][\da-f]{2})|(?!d[89a-f])([\da-f]{4}))/i;
const TOKEN_STEPS = 2;

export function decodeJson(runtime: Runtime, settings: Settings, text: string): Value {
  if (text.length >= 2 && text.slice(0, 2).includes('\0')) {
    throw runtime.error('JSON parser does not support UTF-16 or UTF-32');
  }
  runtime.spend(text.length >>> 3);
  return new Decoder(runtime, settings, text).document();
}

class Decoder {
  readonly #runtime: Runtime;
  readonly #settings: Settings;
  readonly #text: string;
  #at = 0;
  #token = '';
  #tokenStart = 0;
  /** The value of the current token, or `undefined` if it is not a string, number, boolean or `null`. */
  #scalar: Value = undefined;

  constructor(runtime: Runtime, settings: Settings, text: string) {
    this.#runtime = runtime;
    this.#settings = settings;
    this.#text = text;
  }

  document(): Value {
    this.#advance();
    const value = this.#value(1);
    if (this.#advance() !== 'T_END') throw this.#expected('the end');
    return value;
  }

  /** Decodes the value that begins with the current token. */
  #value(depth: number): Value {
    if (this.#scalar !== undefined) return this.#scalar;
    if (this.#token !== 'T_OBJ_BEGIN' && this.#token !== 'T_ARR_BEGIN') throw this.#expected('value');
    if (depth > this.#settings.decodeMaxDepth) {
      throw this.#runtime.error(`Found too many nested data structures (${depth}) at character ${this.#at}`);
    }
    this.#runtime.checkStack(2 * depth);
    return this.#token === 'T_OBJ_BEGIN' ? this.#object(depth) : this.#array(depth);
  }

  #object(depth: number): LuaTable {
    const table = this.#runtime.newTable();
    if (this.#advance() === 'T_OBJ_END') return table;
    for (;;) {
      const key = this.#scalar;
      if (typeof key !== 'string') throw this.#expected('object key string');
      if (this.#advance() !== 'T_COLON') throw this.#expected('colon');
      this.#advance();
      this.#runtime.store(table, key, this.#value(depth + 1));
      if (this.#advance() === 'T_OBJ_END') return table;
      if (this.#token !== 'T_COMMA') throw this.#expected('comma or object end');
      this.#advance();
    }
  }

  #array(depth: number): LuaTable {
    const table = this.#runtime.newTable();
    if (this.#settings.marksDecodedArrays === 'on') table.metatable = ARRAY_METATABLE;
    if (this.#advance() === 'T_ARR_END') return table;
    for (let index = 1; ; index += 1) {
      this.#runtime.store(table, index, this.#value(depth + 1));
      if (this.#advance() === 'T_ARR_END') return table;
      if (this.#token !== 'T_COMMA') throw this.#expected('comma or array end');
      this.#advance();
    }
  }

  #advance(): string {
    this.#runtime.spend(TOKEN_STEPS);
    let code = this.#byteAt(this.#at);
    while (code === 0x20 || code === 0x0a || code === 0x09 || code === 0x0d) code = this.#byteAt((this.#at += 1));
    this.#tokenStart = this.#at;
    this.#scalar = undefined;
    const punctuation = PUNCTUATION[code];
    if (punctuation !== undefined) this.#at += 1;
    this.#token = punctuation ?? (code === 0x22 ? this.#string() : (this.#integer() ?? this.#word()));
    return this.#token;
  }

  /** Returns 0 beyond the end, as for a C string. */
  #byteAt(at: number): number {
    return at < this.#text.length ? byteAt(this.#text, at) : 0;
  }

  /** The fast path for the usual number: up to 15 digits, followed by punctuation. */
  #integer(): string | undefined {
    const start = this.#at;
    let at = start;
    let value = 0;
    let code = this.#byteAt(at);
    for (; code >= 0x30 && code <= 0x39; code = this.#byteAt((at += 1))) value = value * 10 + (code - 0x30);
    const hasLeadingZero = at - start > 1 && this.#byteAt(start) === 0x30;
    if (at === start || at - start > 15 || hasLeadingZero || PUNCTUATION[code] === undefined) return undefined;
    this.#at = at;
    this.#scalar = value;
    return 'T_NUMBER';
  }

  #word(): string {
    const first = this.#text.charAt(this.#at);
    for (const [text, token, value] of LITERALS) {
      if (!this.#text.startsWith(text, this.#at)) continue;
      this.#at += text.length;
      this.#scalar = value;
      return token;
    }
    const startsAsNumber = first === '-' || (first >= '0' && first <= '9');
    if (NON_JSON_NUMBER.test(this.#text.slice(this.#at, this.#at + 4))) {
      if (this.#settings.decodesInvalidNumbers === 'off') return startsAsNumber ? 'invalid number' : 'invalid token';
    } else if (!startsAsNumber) return 'invalid token';
    const number = parseNumberPrefix(this.#text, this.#at);
    if (number === undefined) return 'invalid number';
    this.#at = number.end;
    this.#scalar = number.value;
    return 'T_NUMBER';
  }

  #string(): string {
    const text = this.#text;
    let unescaped: StringBuilder | undefined;
    for (this.#at += 1; ;) {
      const start = this.#at;
      let end = start;
      let code = this.#byteAt(end);
      while (code > 0 && code !== 0x22 && code !== 0x5c) code = this.#byteAt((end += 1));
      this.#at = end;
      const plain = text.slice(start, end);
      if (code === 0x22) {
        this.#at += 1;
        unescaped?.add(plain);
        this.#scalar = unescaped?.finish() ?? this.#runtime.counted(plain);
        return 'T_STRING';
      }
      // An error is reported at the offending byte.
      const escapeStart = this.#at;
      const bytes = code === 0x5c ? this.#escape() : undefined;
      if (bytes === undefined) {
        this.#tokenStart = escapeStart;
        if (code !== 0x5c) return 'unexpected end of string';
        return text.charAt(escapeStart + 1) === 'u' ? 'invalid unicode escape code' : 'invalid escape code';
      }
      unescaped ??= new StringBuilder(this.#runtime);
      unescaped.add(plain + bytes);
    }
  }

  /** Consumes an escape sequence and returns its bytes, or `undefined` if it is invalid. */
  #escape(): string | undefined {
    const letter = this.#text.charAt(this.#at + 1);
    if (letter !== 'u') {
      this.#at += 2;
      return UNESCAPED.get(letter);
    }
    this.#runtime.spend(TOKEN_STEPS);
    const match = UNICODE_ESCAPE.exec(this.#text.slice(this.#at, this.#at + 12));
    if (match === null || match[0].includes('U')) return undefined;
    const [whole, high = '', low = '', single] = match;
    this.#at += whole.length;
    if (single !== undefined) return utf8(Number.parseInt(single, 16));
    return utf8(0x10000 + ((Number.parseInt(high, 16) & 0x3ff) << 10) + (Number.parseInt(low, 16) & 0x3ff));
  }

  #expected(expectation: string): LuaError {
    return this.#runtime.error(`Expected ${expectation} but found ${this.#token} at character ${this.#tokenStart + 1}`);
  }
}

function utf8(codePoint: number): string {
  const tail = (shift: number): number => 0x80 | ((codePoint >> shift) & 0x3f);
  if (codePoint < 0x80) return String.fromCharCode(codePoint);
  if (codePoint < 0x800) return String.fromCharCode(0xc0 | (codePoint >> 6), tail(0));
  if (codePoint < 0x10000) return String.fromCharCode(0xe0 | (codePoint >> 12), tail(6), tail(0));
  return String.fromCharCode(0xf0 | (codePoint >> 18), tail(12), tail(6), tail(0));
}
