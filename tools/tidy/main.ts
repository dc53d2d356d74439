/**
 * `npm run tidy`: checks the style rules on the whole checkout. Prints `path:line rule message` for each finding, and
 * exits with 1 if there are any. `--wrap` first wraps all documents; `--wrap PATH...` wraps the documents and comments
 * in the given files and folders.
 */
import { writeFileSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { root } from '../root.ts';
import { wrapComments } from '../source/wrap-comments.ts';
import { wrapPage } from '../source/wrap.ts';
import { loadFiles } from './load.ts';
import type { SourceFile } from './rule.ts';
import { rules, tidy } from './run.ts';
import { isCode, isDocument } from './scope.ts';

const { values, positionals: paths } = parseArgs({
  options: { json: { type: 'boolean', default: false }, wrap: { type: 'boolean' } },
  allowPositionals: true,
});
if (paths.length > 0 && values.wrap !== true) throw new Error('paths can only be given with --wrap');
for (const file of values.wrap === true ? loadFiles().filter(isSelected) : []) {
  const wrapped = isDocument(file) ? wrapPage(file.text) : wrapComments(file.text);
  if (wrapped !== file.text) writeFileSync(join(root, file.path), wrapped);
}
const files = loadFiles();
const findings = tidy(files);
if (values.json) {
  process.stdout.write(`${JSON.stringify(findings, null, 2)}\n`);
} else {
  for (const { path, line, rule, message } of findings) process.stdout.write(`${path}:${line} ${rule} ${message}\n`);
  process.stdout.write(`tidy: ${files.length} files, ${rules.length} rules, ${findings.length} findings\n`);
}
process.exitCode = findings.length === 0 ? 0 : 1;

function isSelected(file: SourceFile): boolean {
  if (paths.length === 0) return isDocument(file);
  const isInside = paths.some((path) => !relative(resolve(root, path), join(root, file.path)).startsWith('..'));
  return isInside && (isDocument(file) || isCode(file));
}
