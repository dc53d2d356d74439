/**
 * Tests each rule against violations (`violations`), which it must report, and similar valid code (`nearMisses`), which
 * it must accept. Without such a test, a rule that reports nothing might just be broken.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { layers } from '../layers/table.ts';
import { root } from '../root.ts';
import type { Rule, SourceFile } from './rule.ts';
import { bareCatchRule } from './rules/bare-catch.ts';
import { barrelFileRule } from './rules/barrel.ts';
import { deadReference } from './rules/dead-reference.ts';
import { fileName } from './rules/file-name.ts';
import { headerCommentRule } from './rules/header.ts';
import { hiddenGlobalRule } from './rules/hidden-global.ts';
import { lineWidth } from './rules/line-width.ts';
import { skippedTestRule } from './rules/silenced-test.ts';
import { todoCommentRule } from './rules/unfinished.ts';
import { rules } from './run.ts';

interface Case {
  readonly rule: Rule;
  /** The path under which the texts below are checked. */
  readonly path: string;
  readonly violations: readonly string[];
  readonly nearMisses: readonly string[];
  /** Other files of the checkout. */
  readonly around?: readonly SourceFile[];
}

const pure = 'packages/storage/src/replica.ts';
const todo = ['TO', 'DO'].join('');

const cases: readonly Case[] = [
  {
    rule: hiddenGlobalRule,
    path: pure,
    violations: [
      'const alias = Math;',
      'Math[name]();',
      'declare const process: Process;',
      'declare function fetch(): void;',
    ],
    nearMisses: ['const a = Math.max(1, 2);', 'const a = random.Math;', "const a = 'Math';", 'scope.declare(name);'],
  },
  {
    rule: bareCatchRule,
    path: pure,
    violations: [
      'try { f(); } catch { g(); }',
      'try { f(); } catch (error) { g(error); }',
      'try { f(); } catch (error) { throw new Other(); }',
      "try { f(); } catch (error) { log('throw error'); }",
      'try { f(); } catch (error) { /* throw error */ }',
      'await f().catch(() => undefined);',
      'await f().catch((error) => note(error));\nfunction note(error: unknown): void { list.push(error); }',
    ],
    nearMisses: [
      'try { f(); } catch (error) { g(); throw error; }',
      'try { f(); } catch (error) { if (!(error instanceof DiskError)) throw error; }',
      'try { f(); } catch (error) { if (error instanceof DiskError) return 1; else throw error; }',
      '// catch { everything }\nf();',
      "const a = 'catch { x }';",
      'const a = net.catch;',
      'await f().catch((error) => { g(); throw error; });',
      'interface A { catch: number }',
      'class A { f() { g().catch((e: unknown) => this.#h(e)); } #h(e: unknown): void { if (!(e instanceof B)) throw e; } }',
      'try { f(); } catch (error) { return named(error); }\nfunction named(e: unknown): B { if (e instanceof B) return e; }',
    ],
  },
  {
    rule: deadReference,
    path: 'docs/concepts/record.md',
    around: [
      { path: 'packages/base/src/record/merge.ts', text: '' },
      { path: 'docs/formats/log.md', text: '## Header' },
      { path: 'docs/concepts/record.md', text: '' },
    ],
    violations: [
      'see `packages/base/src/record/gone.ts`',
      'see `packages/base/src/gone/`',
      'see `record/gone.ts`',
      'see `gone.ts`',
      'see [why](../formats/log.md#gone)',
      'see [why](#gone)',
      'see [why](#comment)\n```sh\n# comment\n```',
      'see `../formats/gone.md`',
      'see [the log](../formats/gone.md)',
      'see [the log](../formats/gone.md#header)',
      'see `packages/base/src/record/gone.ts:12`',
    ],
    nearMisses: [
      'see `packages/base/src/record/merge.ts`',
      'see `packages/base/src/record/merge.ts:12`',
      'see `packages/base/src/record/`',
      'see `record/merge.ts` and `merge.ts`',
      'see [the log](../formats/log.md#header)',
      'see [the law](https://example.org/gone.md) and [below](#here-too)\n## `Here`, too',
      '```\npackages/base/src/gone.ts `gone.ts`\n```',
      'data in `./data/node-1`, built into `packages/base/dist/merge.js`',
      'any `packages/*/src` or `packages/<name>/src`, `read/write`, `GET /x`, `.ts`',
    ],
  },
  {
    rule: headerCommentRule,
    path: pure,
    violations: [
      'export const a = 1;',
      '// A line.\nexport const a = 1;',
      'export const a = 1;\n/** Too late. */\nconst b = 2;',
    ],
    nearMisses: [
      '/** What it is. */\nexport const a = 1;',
      "import { b } from './b.ts';\n/** What it is. */\nexport const a = b;",
      "import { b } from './b.ts';\nconst c = 1;\n\n/** On the first export. */\nexport const a = b + c;",
      '#!/usr/bin/env node\n/** What it is. */\nmain();',
    ],
  },
  {
    rule: skippedTestRule,
    path: 'packages/base/test/a.test.ts',
    violations: [
      "test.only('a', f);",
      "it.skip('a', f);",
      "describe.todo('a');",
      "test('a', { only: true }, f);",
      "test('a', { skip: true }, f);",
      't.skip();',
    ],
    nearMisses: [
      "test('a', { skip: 'no redis here' }, f);",
      "t.skip('no redis here');",
      'reader.skip(4);',
      "// test.only('a')\nf();",
      "const a = 'test.only';",
      'const only = list.only;',
      "test('a', { skip: missing ? 'no redis here' : false }, f);",
    ],
  },
  {
    rule: todoCommentRule,
    path: pure,
    violations: [`// ${todo}: later\nf();`, `/**\n * ${todo} later\n */\nf();`],
    nearMisses: [`const a = '${todo}';`, `// ${todo}S are none\nf();`, 'const a = { XXX: 1 };'],
  },
  {
    rule: todoCommentRule,
    path: 'README.md',
    violations: [`${todo}: write`],
    nearMisses: ['a todo list'],
  },
  {
    rule: barrelFileRule,
    path: 'packages/base/src/record.ts',
    violations: [
      "export * from './a.ts';",
      "/** All. */\nexport { a, b } from './a.ts';\nexport type { C } from './c.ts';",
      "export * as a from './a.ts';",
    ],
    nearMisses: [
      "export { a } from './a.ts';\nexport const b = 1;",
      "import { a } from './a.ts';\nexport const b = a;",
      '',
    ],
  },
  {
    rule: lineWidth,
    path: 'README.md',
    violations: [`a ${'b'.repeat(119)}`, `- ${'word '.repeat(30)}`],
    nearMisses: [
      `ä ${'b'.repeat(118)}`,
      '| cell '.repeat(30),
      `~~~\n${'a '.repeat(70)}\n~~~`,
      `[a b](${'c'.repeat(130)})`,
    ],
  },
  {
    rule: lineWidth,
    path: pure,
    violations: [
      `// a ${'b'.repeat(116)}`,
      `/** a ${'b'.repeat(112)} */`,
      `/**\n * ${'word '.repeat(30)}\n */`,
      `f(); // ${'word '.repeat(30)}`,
    ],
    nearMisses: [
      `// ä ${'b'.repeat(115)}`,
      `const a = '// ${'word '.repeat(30)}';`,
      `// https://example.org/${'a'.repeat(120)}`,
      `// oxlint-disable-next-line no-console -- ${'word '.repeat(30)}`,
    ],
  },
];

for (const { rule, path, violations, nearMisses, around = [] } of cases) {
  describe(`the rule ${rule.name} in ${path}`, () => {
    const check = (text: string): readonly string[] =>
      rule.check([...around, { path, text }]).map((finding) => `${finding.path}:${finding.line} ${finding.message}`);
    for (const violation of violations)
      it(`reports the violation in ${label(violation)}`, () => assert.notDeepEqual(check(violation), []));
    for (const miss of nearMisses) it(`accepts ${label(miss)}`, () => assert.deepEqual(check(miss), []));
  });
}

describe('the rule for file names', () => {
  const check = (path: string): number => fileName.check([{ path, text: '' }]).length;
  const violations = [
    'src/fileName.ts',
    'src/file_name.ts',
    'src/utils.ts',
    'src/cache-manager.ts',
    'helpers/a.ts',
    'A.ts',
  ];
  for (const path of violations) it(`reports ${path}`, () => assert.notEqual(check(`packages/base/${path}`), 0));
  const misses = ['src/crc32c.ts', 'src/a-b.prop.test.ts', 'src/utility-meter.ts', 'src/commonest.ts'];
  for (const path of misses) it(`accepts ${path}`, () => assert.equal(check(`packages/base/${path}`), 0));
});

describe('the lint rules against globals', () => {
  it('apply to exactly the pure packages of the layer table', () => {
    const names = /"packages\/\{(.+)\}\/src\/\*\*"/.exec(readFileSync(join(root, '.oxlintrc.json'), 'utf8'))?.[1];
    assert.deepEqual(
      names?.split(','),
      layers.filter((layer) => layer.pure).map(({ name }) => name),
    );
  });
});

describe('every rule', () => {
  const tested = new Set([...cases.map(({ rule }) => rule.name), 'file-name', 'layers']);
  for (const { name } of rules) it(`${name} is tested against violations`, () => assert.ok(tested.has(name)));
});

function label(text: string): string {
  const line = text.replaceAll('\n', '⏎');
  return line.length > 60 ? `${line.slice(0, 57)}...` : line || '(empty)';
}
