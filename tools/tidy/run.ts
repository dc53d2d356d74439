/** Runs all rules on a list of files, and returns the sorted findings. */
import { layeringRule } from '../layers/rule.ts';
import type { Finding, Rule, SourceFile } from './rule.ts';
import { bareCatchRule } from './rules/bare-catch.ts';
import { barrelFileRule } from './rules/barrel.ts';
import { deadReference } from './rules/dead-reference.ts';
import { fileName } from './rules/file-name.ts';
import { headerCommentRule } from './rules/header.ts';
import { hiddenGlobalRule } from './rules/hidden-global.ts';
import { lineWidth } from './rules/line-width.ts';
import { skippedTestRule } from './rules/silenced-test.ts';
import { todoCommentRule } from './rules/unfinished.ts';

interface RuleFinding extends Finding {
  readonly rule: string;
}

export const rules: readonly Rule[] = [
  bareCatchRule,
  barrelFileRule,
  deadReference,
  fileName,
  headerCommentRule,
  hiddenGlobalRule,
  layeringRule,
  lineWidth,
  skippedTestRule,
  todoCommentRule,
];

export function tidy(files: readonly SourceFile[]): readonly RuleFinding[] {
  const found = rules.flatMap((rule) => rule.check(files).map((finding) => ({ ...finding, rule: rule.name })));
  return found.toSorted((a, b) => compare(a.path, b.path) || a.line - b.line || compare(a.rule, b.rule));
}

function compare(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}
