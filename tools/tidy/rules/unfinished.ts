/** Open work belongs in the issue tracker, not in comments or documents. */
import { commentsOf } from '../../source/syntax.ts';
import type { Finding, Rule } from '../rule.ts';
import { isDocument, isTypeScript } from '../scope.ts';

const mark = /\b(TODO|FIXME|XXX)\b/;

export const todoCommentRule: Rule = {
  name: 'unfinished',
  check: (files) =>
    files.flatMap((file) => {
      if (isDocument(file)) return marksIn(file.path, file.text, 1);
      if (!isTypeScript(file) || !mark.test(file.text)) return [];
      return commentsOf(file.text).flatMap((comment) => marksIn(file.path, comment.text, comment.line));
    }),
};

function marksIn(path: string, text: string, firstLine: number): readonly Finding[] {
  return text.split('\n').flatMap((row, index) => {
    const found = mark.exec(row)?.[1];
    return found === undefined ? [] : [{ path, line: firstLine + index, message: `${found}: do it, or file an issue` }];
  });
}
