/** Finds and wraps comments that exceed the line width. The formatter wraps code, but never comments. */
import { commentsOf, type SourceComment } from './syntax.ts';
import { isTooWide, PAGE_WIDTH, wrapPage } from './wrap.ts';

/** Matches a linter or compiler directive. These are never wrapped, because they work only on a single line. */
const DIRECTIVE = /^\/[/*] (?:oxlint-|biome-|@ts-)/;
const MARKER = /^\s*(?:\/\/|\/\*\*?|\*) ?/;

/** Returns the numbers of the comment lines that are too wide. Tables and single words are exempt, as in documents. */
export function wideCommentLines(text: string): readonly number[] {
  const rows = text.split('\n');
  if (rows.every((row) => row.length <= PAGE_WIDTH)) return [];
  const lines = proseCommentsOf(text).flatMap((comment) => comment.text.split('\n').map((_, at) => comment.line + at));
  return [...new Set(lines)].filter((line) => {
    const row = rows[line - 1] ?? '';
    const prose = row.replace(MARKER, '');
    return isTooWide(prose, PAGE_WIDTH - (row.length - prose.length));
  });
}

/** Rewraps the paragraphs that are too wide. A comment that shares its line with code is left unchanged. */
export function wrapComments(text: string): string {
  const rows = text.split('\n');
  for (const { first, count, isBlock } of spansOf(text, rows).toReversed()) {
    const span = rows.slice(first, first + count);
    if (span.some((row) => row.length > PAGE_WIDTH)) rows.splice(first, count, ...wrapSpan(span, isBlock));
  }
  return rows.join('\n');
}

/** The lines of one block comment, or of consecutive line comments. */
interface Span {
  readonly first: number;
  count: number;
  readonly isBlock: boolean;
}

function spansOf(text: string, rows: readonly string[]): readonly Span[] {
  const spans: Span[] = [];
  for (const comment of proseCommentsOf(text)) {
    const first = comment.line - 1;
    const count = comment.text.split('\n').length;
    const ownRows = rows.slice(first, first + count).join('\n');
    if (ownRows.trim() !== comment.text) continue;
    const isBlock = comment.text.startsWith('/*');
    const last = spans.at(-1);
    if (!isBlock && last?.isBlock === false && last.first + last.count === first) last.count += 1;
    else spans.push({ first, count, isBlock });
  }
  return spans;
}

function wrapSpan(span: readonly string[], isBlock: boolean): readonly string[] {
  const [, indent = '', opening = ''] = /^(\s*)(\/\*\*?)?/.exec(span[0] ?? '') ?? [];
  const prefix = indent + (isBlock ? ' * ' : '// ');
  const unclosed = isBlock ? span.join('\n').slice(0, -2).trimEnd().split('\n') : span;
  const prose = unclosed.map((row) => row.replace(MARKER, '')).join('\n');
  const body = wrapPage(prose.replace(/^\n/, ''), PAGE_WIDTH - prefix.length)
    .split('\n')
    .map((row) => (prefix + row).trimEnd());
  return isBlock ? [indent + opening, ...body, `${indent} */`] : body;
}

function proseCommentsOf(text: string): readonly SourceComment[] {
  return commentsOf(text).filter((comment) => !DIRECTIVE.test(comment.text));
}
