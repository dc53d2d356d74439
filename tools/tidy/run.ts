/** Runs all rules on a list of files, and returns the sorted findings that the allow-list does not cover. */
import { layeringRule } from '../layers/rule.ts';
import { applyAllowList, type RuleFinding } from './apply-allow-list.ts';
import type { AllowListEntry } from './allow.ts';
import type { Rule, SourceFile } from './rule.ts';
import { noImpureGlobalsRule } from './rules/ambient.ts';
import { bareCatchRule } from './rules/bare-catch.ts';
import { barrelFileRule } from './rules/barrel.ts';
import { deadFile } from './rules/dead-file.ts';
import { deadReference } from './rules/dead-reference.ts';
import { fileLength } from './rules/file-length.ts';
import { fileName } from './rules/file-name.ts';
import { functionLength } from './rules/function-length.ts';
import { headerCommentRule } from './rules/header.ts';
import { lineWidth } from './rules/line-width.ts';
import { skippedTestRule } from './rules/silenced-test.ts';
import { typeEscapeHatchRule } from './rules/type-escape.ts';
import { todoCommentRule } from './rules/unfinished.ts';

export const rules: readonly Rule[] = [
  noImpureGlobalsRule,
  bareCatchRule,
  barrelFileRule,
  deadFile,
  deadReference,
  fileLength,
  fileName,
  functionLength,
  headerCommentRule,
  layeringRule,
  lineWidth,
  skippedTestRule,
  typeEscapeHatchRule,
  todoCommentRule,
];

export function tidy(files: readonly SourceFile[], allowed: readonly AllowListEntry[]): readonly RuleFinding[] {
  const found = rules.flatMap((rule) => rule.check(files).map((finding) => ({ ...finding, rule: rule.name })));
  return applyAllowList(found, allowed).toSorted(
    (a, b) => compare(a.path, b.path) || a.line - b.line || compare(a.rule, b.rule),
  );
}

function compare(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}
