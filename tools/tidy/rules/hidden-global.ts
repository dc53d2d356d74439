/**
 * oxlint forbids clocks, timers and `Math.random` in pure packages. This rule forbids the two forms that would hide
 * them from it: a `declare` statement, and `Math` as a value, as in `const alias = Math` or `Math[name]`.
 */
import { lineAt, parse, visit } from '../../source/syntax.ts';
import type { Finding, Rule, SourceFile } from '../rule.ts';
import { isPureSource } from '../scope.ts';

export const hiddenGlobalRule: Rule = {
  name: 'hidden-global',
  check: (files) => files.filter((file) => isPureSource(file)).flatMap((file) => checkFile(file)),
};

function checkFile({ path, text }: SourceFile): readonly Finding[] {
  if (!/\bMath\b(?!\.\w)|\bdeclare\b/.test(text)) return [];
  const findings: Finding[] = [];
  const report = (start: number, message: string): void =>
    void findings.push({ path, line: lineAt(text, start), message });
  const checkDeclaration = ({ declare, start }: { readonly declare?: boolean; readonly start: number }): void => {
    if (declare === true) report(start, 'a pure package may not declare a global: use a port');
  };
  const besideDot = new Set<object>();
  visit(parse(text).program, {
    MemberExpression({ computed, object, property }) {
      if (!computed) besideDot.add(object).add(property);
    },
    Identifier(node) {
      if (node.name === 'Math' && !besideDot.has(node))
        report(node.start, 'a pure package may use Math only as Math.member');
    },
    VariableDeclaration: checkDeclaration,
    TSDeclareFunction: checkDeclaration,
    ClassDeclaration: checkDeclaration,
    TSModuleDeclaration: checkDeclaration,
  });
  return findings;
}
