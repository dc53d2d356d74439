/**
 * Forbids files that only re-export. Imports then name the file with the definition, so readers can find it and unused
 * exports are detected.
 */
import { tokenize, withoutComments } from '../../source/tokens.ts';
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
  const code = withoutComments(tokenize(text))
    .map((token) => token.text)
    .join(' ');
  const passed = /export (?:type )?(?:\*(?: as \w+)?|\{[^}]*\}) from (?:'[^']*'|"[^"]*") ?;? ?/g;
  return code !== '' && passed.test(code) && code.replaceAll(passed, '') === '';
}
