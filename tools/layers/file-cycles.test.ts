/** Tests the detection of import cycles between files. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { SourceFile } from '../tidy/rule.ts';
import { checkFileCycles } from './file-cycles.ts';
import { layeringRule } from './rule.ts';

/** Builds one file per key. Each letter of the value names a file from which it imports a type. */
function filesOf(imports: Record<string, string>, folder = 'src'): SourceFile[] {
  return Object.entries(imports).map(([name, targets]) => ({
    path: `packages/base/${folder}/${name}.ts`,
    text: Array.from(targets, (target) => `import type { T } from './${target}.ts';`).join('\n'),
  }));
}

it('the layering rule reports an import cycle of four files, and names only those files', () => {
  const found = layeringRule.check(filesOf({ x: 'a', a: 'b', b: 'c', c: 'dy', d: 'a', y: '' }));
  const message = 'an import cycle of 4 files (at most 3), with b.ts, c.ts, d.ts';
  assert.deepEqual(
    found.filter((finding) => finding.message.includes('import cycle')),
    [{ path: 'packages/base/src/a.ts', line: 1, message }],
  );
});

it('small import cycles that share a file count as one cycle', () => {
  assert.equal(checkFileCycles(filesOf({ a: 'bcd', b: 'a', c: 'a', d: 'a' })).length, 1);
  assert.equal(checkFileCycles(filesOf({ a: 'bd', b: 'c', c: 'a', d: 'c' })).length, 1);
});

it('the import cycle check allows cycles of up to three files, diamonds, and cycles among test files', () => {
  assert.deepEqual(checkFileCycles(filesOf({ a: 'b', b: 'c', c: 'a' })), []);
  assert.deepEqual(checkFileCycles(filesOf({ a: 'bc', b: 'd', c: 'd', d: '' })), []);
  assert.deepEqual(checkFileCycles(filesOf({ a: 'bcd', b: 'ad', c: 'd', d: 'c' })), []);
  assert.deepEqual(checkFileCycles(filesOf({ a: 'b', b: 'c', c: 'd', d: 'a' }, 'test')), []);
});
