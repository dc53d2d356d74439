/** Prose in documents is wrapped. The formatter sees to the width of code. */
import { proseOf } from '../../source/prose.ts';
import { isTooWide, PAGE_WIDTH } from '../../source/wrap.ts';
import type { Rule } from '../rule.ts';
import { isDocument } from '../scope.ts';

const message = `wider than ${PAGE_WIDTH} columns: npm run tidy -- --wrap`;

export const lineWidth: Rule = {
  name: 'line-width',
  advice: false,
  check: (files) =>
    files.filter(isDocument).flatMap(({ path, text }) =>
      proseOf(text)
        .filter(({ row }) => isTooWide(row))
        .map(({ line }) => ({ path, line, message })),
    ),
};
