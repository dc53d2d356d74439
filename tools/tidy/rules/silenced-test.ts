/** A style rule for tests. It reports tests that are skipped without a reason, and tests that are marked `only`. */
import { lineAt, nameOf, parse, visit } from '../../source/syntax.ts';
import type { Finding, Rule, SourceFile } from '../rule.ts';
import { isTest } from '../scope.ts';

const silencers = new Set(['only', 'skip', 'todo']);
const definers = new Set(['test', 'it', 'describe', 'suite']);
const contexts = new Set(['t', 'context', 'ctx']);

export const skippedTestRule: Rule = {
  name: 'silenced-test',
  check: (files) => files.filter((file) => isTest(file)).flatMap((file) => checkFile(file)),
};

function checkFile({ path, text }: SourceFile): readonly Finding[] {
  if (!/\.\s*(only|skip|todo)\b|\b(only|skip|todo)\s*:\s*true/.test(text)) return [];
  const findings: Finding[] = [];
  const report = (start: number, message: string): void =>
    void findings.push({ path, line: lineAt(text, start), message });
  visit(parse(text).program, {
    MemberExpression(node) {
      const [owner, word] = [nameOf(node.object), nameOf(node)];
      if (!definers.has(owner) || !silencers.has(word)) return;
      const problem = word === 'only' ? ' disables all other tests' : `: give a reason, { ${word}: 'why' }`;
      report(node.start, `${owner}.${word}${problem}`);
    },
    CallExpression({ callee, arguments: args, start }) {
      if (callee.type !== 'MemberExpression' || args.length > 0) return;
      const [owner, word] = [nameOf(callee.object), nameOf(callee)];
      if (contexts.has(owner) && silencers.has(word)) report(start, `${owner}.${word}() without a reason`);
    },
    Property({ key, value, start }) {
      const word = nameOf(key);
      if (!silencers.has(word) || value.type !== 'Literal' || value.value !== true) return;
      report(start, `{ ${word}: true } ${word === 'only' ? 'disables all other tests' : 'without a reason'}`);
    },
  });
  return findings;
}
