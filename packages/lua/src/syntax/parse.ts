/**
 * Parses Lua 5.1 with luaparse, and works around the places where luaparse 0.3.1 differs from Lua:
 *
 * - Its tree omits parentheses, although `(f())` and `f()` differ. A first pass over the tokens records them.
 * - It rejects `break;`, so the semicolon is blanked.
 * - It mistakes strings for keywords, as in `return "end"`. So it is told to discard their values, and `decodeString`
 *   reads them from the source.
 * - Its lexer describes an invalid character with the parser's last token, and fails if there is none yet. So an empty
 *   chunk is parsed first.
 * - It accepts `1x` as two tokens, has no limit on nesting, and words its errors differently.
 */
import luaparse, { type Chunk, type Node, type Options } from 'luaparse';
import { isStackOverflow, type LuaError } from '../runtime/errors.ts';
import type { ResourceMeter } from '../runtime/meter.ts';
import { MAX_SYNTAX_LEVELS, type Source } from './source.ts';

export interface ParsedChunk {
  readonly chunk: Chunk;
  /** Maps the end offset of each token that precedes a `)` to the end offset of that `)`. */
  readonly closingParentheses: ReadonlyMap<number, number>;
}

const OPTIONS: Partial<Options> = { luaVersion: '5.1', encodingMode: 'none', comments: false, ranges: true };
const END_TOKEN = 1;
const NUMBER_TOKEN = 16;
/** The estimated size of a node in both trees. */
const NODE_BYTES = 160;
const TOKEN_STEPS = 5;
/** luaparse's search for the end of a long string takes time proportional to its length times its `=` count. */
const OVERLONG_BRACKET = /\[={33}=*\[/;
const ESCAPES: ReadonlyMap<string, string> = new Map(
  Object.entries({ a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' }),
);

/** Throws a `LuaError` if the source is not valid Lua. */
export function parse(source: Source, meter: ResourceMeter): ParsedChunk {
  let lastNode: Node | undefined;
  const onCreateNode = (node: Node): void => {
    lastNode = node;
    meter.allocate(NODE_BYTES);
  };
  try {
    const { text, closingParentheses } = scanTokens(source, meter);
    return { chunk: luaparse.parse(text, { ...OPTIONS, onCreateNode }), closingParentheses };
  } catch (error) {
    if (error instanceof SyntaxError && 'index' in error) throw translate(source, error, Number(error.index), lastNode);
    // luaparse overflows the stack only on nesting far beyond the limit that the resolver would enforce next.
    if (isStackOverflow(error)) throw source.nestingError(0);
    throw error;
  }
}

/** Returns the start and end offsets of a node. */
export function sourceRangeOf(node: Node): readonly [number, number] {
  return (node as Node & { range: [number, number] }).range;
}

/** Returns the value of a string literal. */
export function decodeString(literal: string): string {
  if (literal.startsWith('[')) {
    const bracketLength = literal.indexOf('[', 1) + 1;
    const text = literal.slice(bracketLength, -bracketLength).replaceAll(/\r\n?|\n\r?/g, '\n');
    return text.startsWith('\n') ? text.slice(1) : text;
  }
  if (!literal.includes('\\')) return literal.slice(1, -1);
  return literal.slice(1, -1).replaceAll(/\\(?:(\d{1,3})|\r\n?|\n\r?|(.))/gs, (_, digits?: string, other?: string) => {
    if (digits !== undefined) return String.fromCharCode(Number(digits));
    return other === undefined ? '\n' : (ESCAPES.get(other) ?? other);
  });
}

function scanTokens(source: Source, meter: ResourceMeter): { text: string; closingParentheses: Map<number, number> } {
  const overlong = source.text.search(OVERLONG_BRACKET);
  if (overlong >= 0) throw source.error(overlong, "long string delimiter has more than 32 '=' signs");
  luaparse.parse('', OPTIONS);
  const lexer = luaparse.parse(source.text, { ...OPTIONS, wait: true });
  // The lexer does not skip a `#!` line by itself, as the parser does.
  if (source.text.startsWith('#!')) throw source.error(0, "unexpected symbol near '#'");
  const closingParentheses = new Map<number, number>();
  let text = '';
  let level = 0;
  let previous = { value: '', end: 0 };
  for (let token = lexer.lex(); token.type !== END_TOKEN; token = lexer.lex()) {
    meter.spend(TOKEN_STEPS);
    const { value, range } = token;
    const [start, end] = range;
    if (value === '(' || value === '[' || value === '{') level += 1;
    if (value === ')' || value === ']' || value === '}') level -= 1;
    if (level > MAX_SYNTAX_LEVELS) throw source.nestingError(start);
    if (value === ')') closingParentheses.set(previous.end, end);
    if (value === ';' && previous.value === 'break') text += `${source.text.slice(text.length, start)} `;
    if (token.type === NUMBER_TOKEN && /[\w.]/.test(source.text.charAt(end))) throw malformedNumber(source, start);
    previous = { value, end };
  }
  return { text: text + source.text.slice(text.length), closingParentheses };
}

function malformedNumber(source: Source, start: number): LuaError {
  const numeral = /^[\d.]*(?:e[+-]?)?\w*/i.exec(source.text.slice(start))?.[0];
  return source.error(start, `malformed number near '${numeral}'`);
}

/** Rewords an error of luaparse as Lua would report it. */
function translate(source: Source, error: SyntaxError, offset: number, lastNode: Node | undefined): LuaError {
  const message = error.message.replace(/^\[\d+:\d+\] /, '');
  const unexpected = /^unexpected (?:\w+ '(.*?)' near |symbol near '<eof>')/s.exec(message);
  if (unexpected !== null) {
    const token = unexpected[1] ?? '<eof>';
    return source.error(offset, `${unexpectedTokenProblem(token, lastNode)} near '${token}'`);
  }
  const reworded = message
    .replace(/^<expression> expected/, 'unexpected symbol')
    .replace(/^<name> expected/, "'<name>' expected")
    .replace(/^(unfinished long \w+) \(starting at line \d+\)/, '$1')
    .replace(/^decimal escape/, 'escape sequence');
  if (!reworded.startsWith('unfinished string')) return source.error(offset, reworded);
  // luaparse has already consumed the line break or the end of the text.
  return source.error(offset - 1, offset > source.text.length ? "unfinished string near '<eof>'" : reworded);
}

function unexpectedTokenProblem(token: string, lastNode: Node | undefined): string {
  const type = lastNode?.type ?? '';
  if (lastNode?.type === 'ReturnStatement' && lastNode.arguments.length === 0) return 'unexpected symbol';
  if (['Identifier', 'MemberExpression', 'IndexExpression'].includes(type)) return "'=' expected";
  const endsBlock = type === 'ReturnStatement' || ['end', 'else', 'elseif', 'until'].includes(token);
  return endsBlock ? "'<eof>' expected" : 'unexpected symbol';
}
