/**
 * `npm run tidy`: the house rules over the whole checkout. Prints `path:line rule message`, exits 1 on any. `--wrap`
 * first wraps the documents that are too wide.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { root } from '../root.ts';
import { wrapPage } from '../source/wrap.ts';
import { allowed } from './allow.ts';
import { loadFiles } from './load.ts';
import { rules, tidy } from './run.ts';
import { isDocument } from './scope.ts';

const { values } = parseArgs({ options: { json: { type: 'boolean', default: false }, wrap: { type: 'boolean' } } });
for (const { path, text } of values.wrap === true ? loadFiles().filter(isDocument) : []) {
  const wrapped = wrapPage(text);
  if (wrapped !== text) writeFileSync(join(root, path), wrapped);
}
const files = loadFiles();
const findings = tidy(files, allowed);
if (values.json) {
  process.stdout.write(`${JSON.stringify(findings, null, 2)}\n`);
} else {
  for (const { path, line, rule, message } of findings) process.stdout.write(`${path}:${line} ${rule} ${message}\n`);
  process.stdout.write(`tidy: ${files.length} files, ${rules.length} rules, ${findings.length} findings\n`);
}
process.exitCode = findings.length === 0 ? 0 : 1;
