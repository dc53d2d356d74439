/**
 * Forbids files that only re-export. Imports then name the file with the definition, so readers can find it and unused
 * exports are detected.
 */
import { parse } from '../../source/syntax.ts';
import type { Rule } from '../rule.ts';
import { isTypeScript } from '../scope.ts';

export const barrelFileRule: Rule = {
  name: 'barrel',
  check: (files) =>
    files
      .filter((file) => isTypeScript(file) && onlyPassesOn(file.text))
      .map(({ path }) => ({
        path,
        line: 1,
        message: 'this file only re-exports: import from the defining files instead',
      })),
};

function onlyPassesOn(text: string): boolean {
  if (!/\bexport (type )?[*{]/.test(text)) return false;
  const { body } = parse(text).program;
  return (
    body.length > 0 &&
    body.every((statement) => statement.type.startsWith('Export') && 'source' in statement && statement.source !== null)
  );
}
