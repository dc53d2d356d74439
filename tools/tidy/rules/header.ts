/** Each source file must explain its purpose in a block comment, at its top or on its first export. */
import { parse } from '../../source/syntax.ts';
import type { Rule } from '../rule.ts';
import { isPackageSource } from '../scope.ts';

export const headerCommentRule: Rule = {
  name: 'header',
  check: (files) =>
    files
      .filter((file) => isPackageSource(file))
      .flatMap(({ path, text }) => {
        const { comments, module } = parse(text);
        const firstExport = Math.min(
          ...module.staticExports.map(({ start }) => start).filter((start) => text.startsWith('export', start)),
        );
        if (comments.some(({ type, start }) => type === 'Block' && start < firstExport)) return [];
        return [{ path, line: 1, message: 'no header: say in a block comment what this file is, and why' }];
      }),
};
