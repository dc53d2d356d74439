/**
 * Collects the JavaScript source of one Lua function.
 *
 * 1. No text of a script is part of the source. Source has the type `Js`, which only a `js` template produces, and such
 *    a template accepts no plain string. A script's names, strings and numbers are elements of the array `K`.
 * 2. The source uses only `K`, its parameters (`Code.run`), the varargs `V`, local variables `v0`…, and temporary
 *    variables `t0`….
 * 3. Each operation is a statement of its own. V8's parser is recursive, and nested expressions would need more stack
 *    than a deep recursion has left.
 */
import type { Expression, FunctionDefinition } from '../syntax/tree.ts';
import type { Prototype, Translation, Variant } from './closure.ts';
import { Site } from './site.ts';

export type Js = string & { readonly brand: 'Js' };

export function js(parts: TemplateStringsArray, ...holes: readonly (Js | number)[]): Js {
  let text = parts[0] as string;
  for (let at = 0; at < holes.length; at += 1) text += (holes[at] as string) + (parts[at + 1] as string);
  return text as Js;
}

export function arrayOf(items: readonly Js[]): Js {
  return `[${items.join()}]` as Js;
}

export const NIL: Js = js`undefined`;

/** The number of JavaScript variables that take as much stack as one unit of `Frame.depth`. */
const VARIABLES_PER_HEIGHT = 16;
/** V8 does not optimize a function that is much longer. */
const MAX_HOT_SOURCE_LENGTH = 128 * 1024;

export class Emitter {
  readonly chunk: string;
  /** Whether the function is a generator, which yields when a pause is due. */
  readonly canPause: boolean;
  /** Whether the code being emitted is in a loop, or in a function that has been called often. */
  isHot: boolean;
  readonly prototypeOf: (node: FunctionDefinition) => Prototype;
  /** The number of temporary variables in use. Lowering it releases the newest. */
  temporaryCount = 0;
  #maxTemporaryCount = 0;
  /** The number of temporary variables that may still hold a value. */
  #dirtyCount = 0;
  #labelCount = 0;
  #body = '';
  readonly #constants: unknown[] = [];

  constructor(chunk: string, variant: Variant, prototypeOf: Emitter['prototypeOf']) {
    this.chunk = chunk;
    this.canPause = variant === 'pausing';
    this.isHot = variant === 'hot';
    this.prototypeOf = prototypeOf;
  }

  /** Whether to emit fast paths. They take several times as long to compile, so only hot code gets them. */
  get hasFastPaths(): boolean {
    return this.isHot && this.#body.length < MAX_HOT_SOURCE_LENGTH;
  }

  emit(source: Js): void {
    this.#body += source;
  }

  /** Evaluates an expression into a new temporary variable, and returns the variable. */
  hold(value: Js): Js {
    const temporary = js`t${this.temporaryCount}`;
    this.temporaryCount += 1;
    this.#maxTemporaryCount = Math.max(this.#maxTemporaryCount, this.temporaryCount);
    this.#dirtyCount = Math.max(this.#dirtyCount, this.temporaryCount);
    if (value !== temporary) this.emit(js`${temporary}=${value};`);
    return temporary;
  }

  /** Releases all temporary variables but the first `count`, and clears them so that their values can be freed. */
  clearTemporaries(count: number): void {
    for (let at = count; at < this.#dirtyCount; at += 1) this.#body += `t${at}=`;
    if (this.#dirtyCount > count) this.#body += '0;';
    this.temporaryCount = count;
    this.#dirtyCount = count;
  }

  label(): Js {
    this.#labelCount += 1;
    return js`L${this.#labelCount}`;
  }

  constant(value: unknown): Js {
    return js`K[${this.#constants.push(value) - 1}]`;
  }

  /** Returns the site of an operation other than a call. `name` is the field or global that it reads. */
  site(line: number, operands: readonly Expression[], name?: string): Js {
    return this.constant(new Site(this.chunk, line, operands, name));
  }

  finish({ slotCount, height }: FunctionDefinition): Translation {
    let variables = 'V';
    for (let slot = 0; slot < slotCount; slot += 1) variables += `,v${slot}`;
    for (let at = 0; at < this.#maxTemporaryCount; at += 1) variables += `,t${at}`;
    // The parentheses make V8 compile the function at once, instead of parsing it again at its first call.
    const source = `(function${this.canPause ? '*' : ''}(f,a,U,T,P){var ${variables};${this.#body}})`;
    return {
      source,
      constants: this.#constants,
      height: Math.max(height, Math.ceil((slotCount + this.#maxTemporaryCount) / VARIABLES_PER_HEIGHT)),
    };
  }
}
