/** Finds the functions in a source file that have a body in braces. */
import { matchBrackets } from './brackets.ts';
import { withoutComments, type Token } from './tokens.ts';

export interface FunctionSite {
  readonly name: string;
  /** The tokens of the function's body, without comments. */
  readonly body: readonly Token[];
}

const notNames = new Set('if for while switch catch with return await typeof function'.split(' '));

export function functionsOf(tokens: readonly Token[]): readonly FunctionSite[] {
  const code = withoutComments(tokens);
  const pairs = matchBrackets(code);
  const sites: FunctionSite[] = [];
  code.forEach((token, at) => {
    const body = token.text === '=>' ? arrowBody(code, at) : namedBody(code, pairs, at);
    if (body === undefined) return;
    const close = pairs.get(body) ?? body;
    const name = token.text === '=>' ? arrowName(code, at) : token.text;
    sites.push({ name, body: code.slice(body + 1, close) });
  });
  return sites;
}

function arrowBody(code: readonly Token[], at: number): number | undefined {
  return code[at + 1]?.text === '{' ? at + 1 : undefined;
}

/** Returns the name in `const name = (...) => {` if it is on the same line as the arrow, and otherwise `arrow`. */
function arrowName(code: readonly Token[], at: number): string {
  const line = code[at]?.line;
  for (let back = at; back > 0 && code[back]?.line === line; back -= 1) {
    if (code[back]?.text === 'const') return code[back + 1]?.text ?? 'arrow';
  }
  return 'arrow';
}

/**
 * If the token at `at` is the name of a function, method or constructor, returns the index of the brace that opens its
 * body. It recognizes `name(...) {` and `name<T>(...): Type {`.
 */
function namedBody(code: readonly Token[], pairs: ReadonlyMap<number, number>, at: number): number | undefined {
  const name = code[at];
  if (name?.kind !== 'word' || notNames.has(name.text)) return undefined;
  if (['.', '?.', 'new'].includes(code[at - 1]?.text ?? '')) return undefined;
  const open = code[at + 1]?.text === '<' ? behindGenerics(code, at + 1) : at + 1;
  if (code[open]?.text !== '(') return undefined;
  const close = pairs.get(open);
  if (close === undefined) return undefined;
  if (code[close + 1]?.text === '{') return close + 1;
  return code[close + 1]?.text === ':' ? behindType(code, pairs, close + 2) : undefined;
}

function behindGenerics(code: readonly Token[], at: number): number {
  let depth = 0;
  for (let next = at; next < code.length; next += 1) {
    if (code[next]?.text === '<') depth += 1;
    if (code[next]?.text === '>') depth -= 1;
    if (depth === 0) return next + 1;
  }
  return code.length;
}

/**
 * Skips a function's return type, which may itself contain braces. Returns the index of the brace that opens the body,
 * or undefined if the function has no body.
 */
function behindType(code: readonly Token[], pairs: ReadonlyMap<number, number>, from: number): number | undefined {
  const typeGoesOn = new Set([':', '|', '&', '=>', '<', ',', 'extends', '?']);
  for (let at = from; at < code.length; at += 1) {
    const text = code[at]?.text ?? '';
    if (text === '{' && !typeGoesOn.has(code[at - 1]?.text ?? '')) return at;
    if ([';', '=', ')', '}'].includes(text)) return undefined;
    at = pairs.get(at) ?? at;
  }
  return undefined;
}
