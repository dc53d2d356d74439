/** Converts between RESP and the text of redis-cli: splits requests into arguments, and formats and matches replies. */
import assert from 'node:assert/strict';
import type { ReplyTree } from '@torc/testkit/clients/reply-tree';

const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', a: '\x07', b: '\b' };
const SCALAR_PREFIXES: Readonly<Record<string, string>> = {
  '+': '',
  '=': '',
  '-': '(error) ',
  ':': '(integer) ',
  ',': '(double) ',
  '(': '(big number) ',
};
const AGGREGATES: Readonly<Record<string, { readonly name: string; readonly marker: string }>> = {
  '*': { name: 'array', marker: ')' },
  '~': { name: 'set', marker: '~' },
  '%': { name: 'hash', marker: '#' },
  '>': { name: 'push', marker: '!' },
};

/**
 * Splits a request at spaces. An argument in quotes may contain spaces, and in double quotes also escapes such as `\n`
 * and `\xff`.
 */
export function argumentsOf(request: string): Buffer[] {
  const bytes = Buffer.from(request).toString('latin1');
  return Array.from(bytes.matchAll(/"((?:\\.|[^"\\])*)"|'([^']*)'|[^ ]+/g), ([word, quoted, literal]) => {
    const unescaped = quoted?.replaceAll(/\\(x[\da-f]{2}|.)/g, (_, code: string) =>
      code.length > 1 ? String.fromCharCode(Number.parseInt(code.slice(1), 16)) : (ESCAPES[code] ?? code),
    );
    return Buffer.from(unescaped ?? literal ?? word, 'latin1');
  });
}

/** Formats a reply. Unlike redis-cli, it distinguishes the three nulls, and pushes from arrays. */
export function formatReply({ kind, text, parts }: ReplyTree): string {
  if (text === undefined) return kind === '*' ? '(nil array)' : '(nil)';
  if (kind === '_') return '(null)';
  if (kind === '#') return text === 't' ? '(true)' : '(false)';
  if (kind === '$') return quote(text);
  const aggregate = AGGREGATES[kind];
  if (aggregate === undefined) return `${SCALAR_PREFIXES[kind]}${text}`.trimEnd();
  if (parts.length === 0) return `(empty ${aggregate.name})`;
  const texts = parts.map(formatReply);
  const items = kind === '%' ? chunks(texts, 2).map(([key, value = '']) => hang(`${key} => `, value)) : texts;
  const width = String(items.length).length;
  return items.map((item, index) => hang(`${String(index + 1).padStart(width)}${aggregate.marker} `, item)).join('\n');
}

/** Removes from a reply the variation that the named filter allows. */
export function applyFilter(filter: string | undefined, reply: ReplyTree): ReplyTree {
  if (filter === undefined) return reply;
  if (filter === 'rounded') return rounded(reply);
  assert(filter === 'sorted' || filter === 'sorted pairs', `unknown filter [${filter}]`);
  return sorted(reply, filter === 'sorted' ? 1 : 2);
}

/** In `expected`, `…` stands for any text within a line, and a line with only `…` for one or more lines. */
export function matchesReply(expected: string, actual: string): boolean {
  if (!expected.includes('…')) return expected === actual;
  const escaped = expected.replaceAll(/[$()*+.?[\\\]^{|}]/g, String.raw`\$&`);
  return new RegExp(`^${escaped.replaceAll(/^…$/gm, '[^]+').replaceAll('…', '.*')}$`).test(actual);
}

/** Sorts the innermost aggregates, so that the cursor of a scan keeps its place. */
function sorted(reply: ReplyTree, itemSize: number): ReplyTree {
  const { parts } = reply;
  if (parts.some(({ kind }) => kind in AGGREGATES)) {
    return { ...reply, parts: parts.map((part) => sorted(part, itemSize)) };
  }
  const items = chunks(parts, itemSize).sort(([a], [b]) => ((a?.text ?? '') < (b?.text ?? '') ? -1 : 1));
  return { ...reply, parts: items.flat() };
}

/** Rounds integers to two significant digits, so that a TTL of 5,000 s matches for the next 50 s. */
function rounded({ kind, text, parts }: ReplyTree): ReplyTree {
  return { kind, text: kind === ':' ? String(Number(Number(text).toPrecision(2))) : text, parts: parts.map(rounded) };
}

function quote(text: string): string {
  const escaped = text.replaceAll(/["\\]|[^ -~]/g, (char) => {
    if (char === '"' || char === '\\') return `\\${char}`;
    const letter = Object.keys(ESCAPES).find((key) => ESCAPES[key] === char);
    return `\\${letter ?? `x${char.charCodeAt(0).toString(16).padStart(2, '0')}`}`;
  });
  return `"${escaped}"`;
}

/** Puts `prefix` before the first line, and indents the other lines by its length. */
function hang(prefix: string, text: string): string {
  return prefix + text.replaceAll('\n', `\n${' '.repeat(prefix.length)}`);
}

function chunks<T>(items: readonly T[], size: number): T[][] {
  return Array.from({ length: Math.ceil(items.length / size) }, (_, at) => items.slice(at * size, (at + 1) * size));
}
