/** Tests the package.json of the packed `torc`: its dependencies, and the fields that must be removed. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { bundledPackages, readManifest, withRelativeImports } from './assemble.ts';
import { npmDependenciesOf, packedManifest, type Manifest } from './manifest.ts';

const cli: Manifest = {
  name: '@torc/cli',
  version: '1.2.3',
  dependencies: { '@torc/base': '1.2.3', commander: '^14.0.0' },
};

it('the published package depends on exactly the npm dependencies of its bundled packages', () => {
  assert.deepEqual(npmDependenciesOf([cli]), { commander: '^14.0.0' });
  assert.deepEqual(readManifest('.').dependencies, npmDependenciesOf(bundledPackages()));
});

it('conflicting version ranges of one dependency are rejected', () => {
  const other: Manifest = { name: '@torc/server', version: '1.2.3', dependencies: { commander: '^13.0.0' } };
  assert.throws(() => npmDependenciesOf([cli, other]), /use the same range/);
});

it('the published package.json exports only built files, and omits development fields', () => {
  const exports = { '.': { 'torc-src': './src/x.ts', types: './dist/x.d.ts', default: './dist/x.js' } };
  const checkout = { ...cli, private: true, workspaces: ['packages/*'], scripts: { prepare: 'x' }, exports };
  assert.deepEqual(packedManifest(checkout), {
    ...cli,
    exports: { '.': { types: './dist/x.d.ts', default: './dist/x.js' } },
  });
});

it('imports between bundled packages are rewritten to relative paths', () => {
  const text = `import '@torc/cli/main';\nimport { a } from "@torc/base/record/visibility";\nimport x from 'pino';\n`;
  assert.equal(
    withRelativeImports(text, 'cli/commands/get.js'),
    `import '../main.js';\nimport { a } from "../../base/record/visibility.js";\nimport x from 'pino';\n`,
  );
  assert.equal(withRelativeImports(`import('@torc/cli/exit')`, 'cli/main.js'), `import('./exit.js')`);
});
