/** Tests the detection of import cycles between folders. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { SourceFile } from '../tidy/rule.ts';
import { checkFolderCycles } from './folder-cycles.ts';
import { layeringRule } from './rule.ts';
import { toleratedCycles } from './table.ts';

function file(path: string, imported: string): SourceFile {
  return { path: `packages/base/${path}`, text: `import type { A } from '${imported}';` };
}

const forth = file('src/a/deep/one.ts', '../../b/one.ts');
const back = file('src/b/two.ts', '../a/two.ts');

it('the layering rule reports two folders that import each other, once for each direction', () => {
  const found = layeringRule.check([forth, back]).filter(({ message }) => message.includes('each other'));
  assert.deepEqual(found, [
    { path: forth.path, line: 1, message: 'base/src/a and base/src/b import each other' },
    { path: back.path, line: 1, message: 'base/src/b and base/src/a import each other' },
  ]);
});

it('one-way imports, imports between a folder and its subfolder, and tests are not cycles', () => {
  const nested = [file('src/a/top.ts', './deep/one.ts'), file('src/a/deep/two.ts', '../top.ts')];
  const tests = [file('test/a/one.ts', '../b/one.ts'), file('test/b/two.ts', '../a/two.ts')];
  assert.deepEqual(checkFolderCycles([forth, ...nested, ...tests], []), []);
});

it('an allow-listed folder cycle is accepted, and its entry is reported as stale once the cycle is gone', () => {
  const tolerated = [['base/src/b', 'base/src/a']] as const;
  assert.deepEqual(checkFolderCycles([forth, back], tolerated), []);
  assert.match(checkFolderCycles([forth], tolerated)[0]?.message ?? '', /no longer import each other/);
});

it('at most six import cycles between folders are tolerated', () => {
  assert.ok(toleratedCycles.length <= 6);
});
