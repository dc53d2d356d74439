/** Tests the layering rule on small synthetic checkouts, with violations and with similar valid code. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { SourceFile } from '../tidy/rule.ts';
import { diagram, emptyDocument, withDiagram } from './diagram.ts';
import { layeringRule } from './rule.ts';

interface Package {
  readonly name: string;
  readonly dependencies?: readonly string[];
  readonly references?: readonly string[];
  readonly files?: Readonly<Record<string, string>>;
}

function checkout(...packages: readonly Package[]): readonly SourceFile[] {
  const names = packages.map(({ name }) => name);
  const document = withDiagram(emptyDocument, diagram(names)) ?? '';
  return [
    { path: 'ARCHITECTURE.md', text: document },
    ...packages.flatMap(({ name, dependencies = [], references = dependencies, files = {} }) => [
      {
        path: `packages/${name}/package.json`,
        text: JSON.stringify({
          name: `@torc/${name}`,
          dependencies: Object.fromEntries(dependencies.map((one) => [`@torc/${one}`, '0.1.0'])),
        }),
      },
      {
        path: `packages/${name}/tsconfig.json`,
        text: JSON.stringify({ references: references.map((one) => ({ path: `../${one}` })) }),
      },
      ...Object.entries(files).map(([path, text]) => ({ path: `packages/${name}/${path}`, text })),
    ]),
  ];
}

function messages(...packages: readonly Package[]): readonly string[] {
  return layeringRule.check(checkout(...packages)).map(({ message }) => message);
}

const base: Package = { name: 'base' };
const usesBase = "import { a } from '@torc/base/a';";

describe('the layering rule accepts', () => {
  it('imports that the table of package layers allows', () => {
    assert.deepEqual(messages(base, { name: 'storage', dependencies: ['base'], files: { 'src/a.ts': usesBase } }), []);
  });

  it('a test of a pure package that imports Node modules, npm packages and the simulator', () => {
    const test = "import 'node:test'; import 'fast-check'; import '@torc/sim/a'; import '@torc/storage/a';";
    assert.deepEqual(messages(base, { name: 'storage', files: { 'test/a.test.ts': test } }), []);
  });

  it('a relative import inside the package', () => {
    assert.deepEqual(messages({ name: 'base', files: { 'src/record/a.ts': "import '../b.ts';" } }), []);
  });

  it('a forbidden import path that only appears in a comment or a string', () => {
    const text = "// import '@torc/server/a'\nconst a = \"from '@torc/server/a'\";";
    assert.deepEqual(messages({ name: 'base', files: { 'src/a.ts': text } }), []);
  });
});

describe('the layering rule reports', () => {
  const seen = (pattern: RegExp, ...packages: readonly Package[]): void => {
    assert.match(messages(...packages).join('\n'), pattern);
  };

  it('an import from a higher layer', () => {
    const files = { 'src/a.ts': "import '@torc/node/a';" };
    seen(/storage may not import node/, { name: 'storage', dependencies: ['node'], files });
  });

  it('a type-only import from a package that the table of package layers does not allow', () => {
    const files = { 'src/a.ts': "import type { A } from '@torc/wire/a';" };
    seen(/storage may not import wire/, { name: 'storage', dependencies: ['wire'], files });
  });

  it('an import from a higher layer in a test', () => {
    seen(/storage may not import server/, { name: 'storage', files: { 'test/a.test.ts': "import '@torc/server/a';" } });
  });

  it('an import of a Node module or an npm package in a pure package', () => {
    seen(/node:fs: pure packages/, { name: 'base', files: { 'src/a.ts': "import 'node:fs';" } });
    seen(/lodash: pure packages/, { name: 'base', files: { 'src/a.ts': "import 'lodash';" } });
  });

  it('an npm import that is allowed only for another pure package', () => {
    const files = { 'src/a.ts': "import 'luaparse';" };
    assert.deepEqual(messages({ name: 'lua', files }), []);
    seen(/luaparse: pure packages/, { name: 'base', files });
    seen(/lodash: pure packages/, { name: 'lua', files: { 'src/a.ts': "import 'lodash';" } });
  });

  it('a relative import out of the package', () => {
    const files = { 'src/a.ts': "import '../../base/src/a.ts';" };
    seen(/leaves the package's src/, { name: 'storage', files });
  });

  it('a test that imports another package by a relative path', () => {
    const server = (specifier: string): Package => ({
      name: 'server',
      files: { 'test/e2e/a.ts': `import '${specifier}';` },
    });
    seen(/another package's test folder/, server('../../../cli/test/a.ts'));
    seen(/reaches into another package/, server('../../../base/src/a.ts'));
    assert.deepEqual(messages(server('../../test/a.ts')), []);
    assert.deepEqual(messages(server('../../src/a.ts')), []);
  });

  it('a tool that imports from a test folder', () => {
    const tool = { path: 'tools/a.ts', text: "import '../packages/base/test/a.ts';" };
    assert.match(layeringRule.check([...checkout(base), tool])[0]?.message ?? '', /another package's test folder/);
  });

  it('a missing or unused dependency in package.json', () => {
    seen(/a dependency on base is missing/, { name: 'storage', references: ['base'], files: { 'src/a.ts': usesBase } });
    seen(/a dependency on base that src does not import/, { name: 'storage', dependencies: ['base'] });
  });

  it('a missing project reference in tsconfig.json', () => {
    const files = { 'src/a.ts': usesBase };
    seen(/a reference to base is missing/, { name: 'storage', dependencies: ['base'], references: [], files });
  });

  it('a package that is missing from the layer table', () => {
    seen(/no row/, { name: 'extras' });
  });

  it('a wrong package name, and an outdated diagram in ARCHITECTURE.md', () => {
    const files = checkout(base).map((file) => (file.path.endsWith('.json') ? { ...file, text: '{}' } : file));
    assert.match(layeringRule.check(files)[0]?.message ?? '', /the package name must be/);
    const stale = layeringRule.check([{ path: 'ARCHITECTURE.md', text: emptyDocument }]).map(({ path }) => path);
    assert.deepEqual(stale, ['ARCHITECTURE.md']);
  });
});

it('tests may import testkit, and sources may not', () => {
  const text = "import { a } from '@torc/testkit/conformance/disk';";
  assert.deepEqual(messages({ name: 'server', files: { 'test/a.ts': text } }), []);
  assert.match(messages({ name: 'server', files: { 'src/a.ts': text } })[0] ?? '', /server may not import testkit/);
});

describe('the layering rule lets `commands` import `ring`', () => {
  const importedBy = (path: string): readonly string[] =>
    messages({ name: 'commands', dependencies: ['ring'], files: { [path]: "import type { A } from '@torc/ring/a';" } });

  it('in `routing`, and directly in `src`', () => {
    assert.deepEqual([...importedBy('src/routing/a.ts'), ...importedBy('src/a.ts')], []);
  });

  it('but not in the folder of a data command', () => {
    assert.match(importedBy('src/keys/a.ts').join(), /^commands\/keys may not import ring/);
  });
});
