/**
 * Documents and comments are at most 120 columns wide. The formatter enforces the same width for code, except for
 * string literals, which stay in one piece so that a search finds them.
 */
import { proseOf } from '../../source/prose.ts';
import { wideCommentLines } from '../../source/wrap-comments.ts';
import { isTooWide, PAGE_WIDTH } from '../../source/wrap.ts';
import type { Finding, Rule, SourceFile } from '../rule.ts';
import { isCode, isDocument } from '../scope.ts';

export const lineWidth: Rule = {
  name: 'line-width',
  check: (files) => [...files.filter(isDocument).flatMap(checkDocument), ...files.filter(isCode).flatMap(checkCode)],
};

function checkDocument({ path, text }: SourceFile): readonly Finding[] {
  const message = `line is wider than ${PAGE_WIDTH} columns: run npm run tidy -- --wrap`;
  return proseOf(text)
    .filter(({ row }) => isTooWide(row))
    .map(({ line }) => ({ path, line, message }));
}

function checkCode({ path, text }: SourceFile): readonly Finding[] {
  const message = `comment is wider than ${PAGE_WIDTH} columns: run npm run tidy -- --wrap ${path}`;
  return wideCommentLines(text).map((line) => ({ path, line, message }));
}
