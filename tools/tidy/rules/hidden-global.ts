/**
 * oxlint forbids clocks, timers and `Math.random` in pure packages. This rule forbids the two forms that would hide
 * them from it: a `declare` statement, and `Math` as a value, as in `const alias = Math` or `Math[name]`.
 */
import { tokenize, withoutComments } from '../../source/tokens.ts';
import type { Finding, Rule, SourceFile } from '../rule.ts';
import { isPureSource } from '../scope.ts';

const declarations = new Set(['const', 'let', 'var', 'function', 'class', 'global']);

export const hiddenGlobalRule: Rule = {
  name: 'hidden-global',
  check: (files) => files.filter((file) => isPureSource(file)).flatMap((file) => checkFile(file)),
};

function checkFile({ path, text }: SourceFile): readonly Finding[] {
  const code = withoutComments(tokenize(text));
  return code.flatMap(({ text: word, line }, at) => {
    const next = code[at + 1]?.text ?? '';
    const isAlias = word === 'Math' && next !== '.' && code[at - 1]?.text !== '.';
    if (isAlias) return [{ path, line, message: 'a pure package may use Math only as Math.member' }];
    const isDeclaration = word === 'declare' && declarations.has(next);
    return isDeclaration ? [{ path, line, message: 'a pure package may not declare a global: use a port' }] : [];
  });
}
