/**
 * Parses the paths of Redis's JSON commands. They resemble RFC 9535, but allow more characters in a name.
 *
 *   path      = "$" step* | legacy                  a legacy path omits "$", and may omit the first "."
 *   step      = ("." | "..") (name | "*") | ("." | "..")? "[" selector ("," selector)* "]"
 *   selector  = string | "*" | integer | integer? ":" integer? (":" integer?)? | "?" or
 *   or        = and ("||" and)*
 *   and       = condition ("&&" condition)*
 *   condition = "!" condition | "(" or ")" | operand (("==" | "!=" | "<=" | ">=" | "<" | ">") operand)?
 *   operand   = ("@" | "$") step* | string | number | "true" | "false" | "null"
 */
import { escapeByteString, latin1Bytes, latin1Text } from '@torc/base/bytes';
import { JsonError, JsonLimitError, MAX_FILTER_DEPTH, MAX_PATH_BYTES } from './limits.ts';
import { minify } from './minify.ts';
import { finish } from './steps.ts';

export interface Path {
  /** A path without `$`. Commands answer it with one value instead of a list. */
  readonly isLegacy: boolean;
  /** Empty for the root. */
  readonly steps: readonly PathStep[];
}

export interface PathStep {
  /** Whether the selectors also apply to all descendants (`..`). */
  readonly descends: boolean;
  readonly selectors: readonly Selector[];
}

export type Selector =
  /** The name is a canonical JSON string, so it can be compared with a document's bytes. */
  | { readonly kind: 'name'; readonly quotedName: Uint8Array }
  | { readonly kind: 'wildcard' }
  | { readonly kind: 'index'; readonly index: number }
  | { readonly kind: 'slice'; readonly start: number; readonly end: number; readonly stride: number }
  | { readonly kind: 'filter'; readonly condition: Condition };

export type Comparison = '==' | '!=' | '<=' | '>=' | '<' | '>';

export type Condition =
  | { readonly kind: 'or' | 'and'; readonly conditions: readonly Condition[] }
  | { readonly kind: 'not'; readonly condition: Condition }
  | { readonly kind: 'exists'; readonly operand: Operand }
  | { readonly kind: 'compare'; readonly comparison: Comparison; readonly left: Operand; readonly right: Operand };

export type Operand =
  | { readonly kind: 'current' | 'root'; readonly steps: readonly PathStep[] }
  | { readonly kind: 'literal'; readonly bytes: Uint8Array };

/** Throws a `JsonError` if the path is malformed, exceeds a limit, or uses syntax that Torc lacks. */
export function parsePath(bytes: Uint8Array): Path {
  if (bytes.length > MAX_PATH_BYTES) throw new JsonLimitError(`a JSON path may have at most ${MAX_PATH_BYTES} bytes`);
  return new PathParser(latin1Text(bytes)).path();
}

/** Whether the path selects at most one value: it has only single names and indexes. */
export function isSingular({ steps }: Path): boolean {
  return steps.every(
    ({ descends, selectors }) =>
      !descends && selectors.length === 1 && selectors.every(({ kind }) => kind === 'name' || kind === 'index'),
  );
}

const NAME = /[^\0- .[\]()<>=!&|,*?'"\\]+/y;
const STRING = /"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'/sy;
const INTEGER = /-?\d+/y;
const LITERAL = /true|false|null|-?\d+(?:\.\d+)?(?:[eE][-+]?\d+)?/y;
const COMPARISON = /[=!<>]=|[<>]/y;
const OTHER_OPERATOR = /[a-z]{1,32}|[-+*/%]/y;
const FUNCTION_CALL = /\w+(?=\()/y;

class PathParser {
  /** One character per byte. */
  readonly #text: string;
  #at = 0;
  #depth = 0;

  constructor(text: string) {
    this.#text = text;
  }

  path(): Path {
    if (this.#text === '.') return { isLegacy: true, steps: [] };
    // `$ref` is a legacy path to the member of that name.
    const isLegacy = !/^\$(?:$|[.[])/.test(this.#text);
    if (!isLegacy) this.#at = 1;
    const first = isLegacy && !/^[.[]/.test(this.#text) ? [{ descends: false, selectors: [this.#bareSelector()] }] : [];
    const steps = [...first, ...this.#steps()];
    if (this.#at < this.#text.length) this.#fail("expected '.' or '['");
    return { isLegacy, steps };
  }

  #steps(): PathStep[] {
    const steps: PathStep[] = [];
    for (;;) {
      const descends = this.#take('..');
      const hasDot = descends || this.#take('.');
      if (this.#take('[')) steps.push({ descends, selectors: this.#selectors() });
      else if (hasDot) steps.push({ descends, selectors: [this.#bareSelector()] });
      else return steps;
    }
  }

  #bareSelector(): Selector {
    if (this.#take('*')) return { kind: 'wildcard' };
    this.#rejectFunctionCall();
    const name = this.#match(NAME) ?? this.#fail('expected a name');
    return { kind: 'name', quotedName: this.#canonical(`"${name}"`) };
  }

  #selectors(): Selector[] {
    const selectors = [this.#selector()];
    while (this.#takeToken(',')) selectors.push(this.#selector());
    if (!this.#takeToken(']')) this.#fail("expected ']'");
    return selectors;
  }

  #selector(): Selector {
    if (this.#takeToken('*')) return { kind: 'wildcard' };
    if (this.#takeToken('?')) return { kind: 'filter', condition: this.#or() };
    const quotedName = this.#string();
    if (quotedName !== undefined) return { kind: 'name', quotedName };
    const start = this.#integer();
    if (!this.#takeToken(':')) {
      return { kind: 'index', index: start ?? this.#fail('expected a quoted name, an index, a slice or a filter') };
    }
    const end = this.#integer() ?? Infinity;
    const stride = (this.#takeToken(':') ? this.#integer() : undefined) ?? 1;
    if (stride < 1) this.#fail('the step of a slice must be positive');
    return { kind: 'slice', start: start ?? 0, end, stride };
  }

  #or(): Condition {
    const conditions = [this.#and()];
    while (this.#takeToken('||')) conditions.push(this.#and());
    return conditions.length === 1 ? (conditions[0] as Condition) : { kind: 'or', conditions };
  }

  #and(): Condition {
    const conditions = [this.#nestedCondition()];
    while (this.#takeToken('&&')) conditions.push(this.#nestedCondition());
    return conditions.length === 1 ? (conditions[0] as Condition) : { kind: 'and', conditions };
  }

  /** Every recursion of the parser passes through here. */
  #nestedCondition(): Condition {
    this.#depth += 1;
    if (this.#depth > MAX_FILTER_DEPTH) {
      throw new JsonLimitError(`the filters of a JSON path may be nested at most ${MAX_FILTER_DEPTH} levels deep`);
    }
    const condition = this.#condition();
    this.#depth -= 1;
    return condition;
  }

  #condition(): Condition {
    if (this.#takeToken('!')) return { kind: 'not', condition: this.#nestedCondition() };
    if (this.#takeToken('(')) {
      const condition = this.#or();
      return this.#takeToken(')') ? condition : this.#fail("expected ')'");
    }
    const left = this.#operand();
    if (this.#takeToken('=~')) unsupported("the operator '=~'");
    const comparison = this.#match(COMPARISON) as Comparison | undefined;
    if (comparison !== undefined) return { kind: 'compare', comparison, left, right: this.#operand() };
    const operator = this.#match(OTHER_OPERATOR);
    if (operator !== undefined) unsupported(`the operator '${operator}'`);
    return left.kind === 'literal' ? this.#fail('expected a comparison') : { kind: 'exists', operand: left };
  }

  #operand(): Operand {
    if (this.#takeToken('@')) return { kind: 'current', steps: this.#steps() };
    if (this.#takeToken('$')) return { kind: 'root', steps: this.#steps() };
    this.#rejectFunctionCall();
    const literal = this.#match(LITERAL);
    const bytes = literal === undefined ? this.#string() : this.#canonical(literal);
    return { kind: 'literal', bytes: bytes ?? this.#fail("expected '@', '$', a string, a number, a boolean or null") };
  }

  #rejectFunctionCall(): void {
    const name = this.#match(FUNCTION_CALL);
    if (name !== undefined) unsupported(`the function '${name.slice(0, 32)}'`);
  }

  #integer(): number | undefined {
    this.#skipSpaces();
    const digits = this.#match(INTEGER);
    return digits === undefined ? undefined : Number(digits);
  }

  /** Reads a string in either kind of quotes. It has JSON's escapes and `\'`, and may contain control characters. */
  #string(): Uint8Array | undefined {
    const content = this.#match(STRING)?.slice(1, -1);
    if (content === undefined) return undefined;
    const escaped = content.replaceAll(/\\.|[^ !#-\xff]/gs, (found) => {
      if (found === "\\'") return "'";
      return found.length === 2 ? found : JSON.stringify(found).slice(1, -1);
    });
    return this.#canonical(`"${escaped}"`);
  }

  #canonical(json: string): Uint8Array {
    try {
      return finish(minify(latin1Bytes(json))).bytes;
    } catch (error) {
      if (!(error instanceof JsonError)) throw error;
      return this.#fail(`${escapeByteString(json.slice(0, 32))} is not a valid string or number`);
    }
  }

  #take(expected: string): boolean {
    const isNext = this.#text.startsWith(expected, this.#at);
    if (isNext) this.#at += expected.length;
    return isNext;
  }

  /** Like `take`, after any spaces. These are allowed only within brackets. */
  #takeToken(expected: string): boolean {
    this.#skipSpaces();
    return this.#take(expected);
  }

  #skipSpaces(): void {
    while (this.#text.charCodeAt(this.#at) <= 0x20) this.#at += 1;
  }

  #match(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.#at;
    const found = pattern.exec(this.#text)?.[0];
    this.#at += found?.length ?? 0;
    return found;
  }

  #fail(reason: string): never {
    throw new JsonError(`invalid JSON path at byte ${this.#at}: ${reason}`);
  }
}

function unsupported(syntax: string): never {
  throw new JsonLimitError(`${syntax} is not supported in a JSON path`);
}
