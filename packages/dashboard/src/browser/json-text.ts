/**
 * Indents JSON for display, changing only the whitespace between tokens. `JSON.parse` and `JSON.stringify` would round
 * large numbers, reorder numeric keys and drop duplicate keys.
 */
import { fallbackOn } from '@torc/base/errors';

const TOKEN = /\s*("(?:[^"\\]|\\.)*"|[{[]\s*[}\]]|[{}[\],:]|-?\d[\d.eE+-]*|true|false|null)/gy;

/** The suffix that the server appends to a truncated value. */
const OMISSION = /… \([\d,]+ more bytes\)$/;

/** Matches an incomplete token at the end of a truncated value. */
const CUT_TOKEN = /^(".*|-|[a-z]{0,4})$/s;

/** The punctuation that can precede a value, and the punctuation that can follow one. */
const BEFORE_VALUE = /^[{[,:]$/;
const AFTER_VALUE = /^[}\],:]?$/;

/** Deeper levels are not indented further, so that the text cannot grow quadratically. */
const MAX_DEPTH = 16;

/** Returns `undefined` unless the text is a JSON object or array, which may be truncated. */
export function indentedJson(text: string): string | undefined {
  if (!/^\s*[{[]/.test(text)) return undefined;
  const [omission = ''] = OMISSION.exec(text) ?? [];
  const json = text.slice(0, text.length - omission.length);
  const matches = [...json.matchAll(TOKEN)];
  const rest = json.slice(matches.reduce((length, [match]) => length + match.length, 0)).trimStart();
  const tokens = matches.map(([, token = '']) => token);
  if (omission === '' ? !isJson(json) : !isCutJson(tokens, rest)) return undefined;
  let depth = 0;
  const newLine = (): string => `\n${'  '.repeat(Math.max(0, Math.min(depth, MAX_DEPTH)))}`;
  const parts = tokens.map((token) => {
    const [opens, closes] = [token === '{' || token === '[', token === '}' || token === ']'];
    depth += Number(opens) - Number(closes);
    if (opens || token === ',') return token + newLine();
    if (closes) return newLine() + token;
    return token === ':' ? ': ' : token;
  });
  return parts.join('') + rest + omission;
}

/** Whether truncated text looks like JSON. It rejects `[1 2`, which would be displayed as `[12` without its spaces. */
function isCutJson(tokens: readonly string[], rest: string): boolean {
  const isSeparated = (token: string, at: number): boolean =>
    BEFORE_VALUE.test(token) || AFTER_VALUE.test(tokens[at + 1] ?? rest);
  return CUT_TOKEN.test(rest) && tokens.every(isSeparated);
}

function isJson(text: string): boolean {
  return fallbackOn([SyntaxError], undefined, (): unknown => JSON.parse(text)) !== undefined;
}
