/**
 * Assembles the code of the published package: the bundle, and the type declarations that its entry points need. The
 * @torc packages are not published separately, so their imports in the declarations are rewritten to relative paths.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { binFolder, root } from '../root.ts';
import { writeCommonJs } from './commonjs.ts';
import { torcDependenciesOf, type Manifest } from './manifest.ts';

/** Empties and fills `folder`. Programs import `torc/library.js`. */
export function assemble(folder: string): void {
  rmSync(folder, { recursive: true, force: true });
  const args = ['--conditions=torc-src', join(root, 'tools/pack/bundle-into.ts'), join(folder, 'torc')];
  execFileSync(join(binFolder, 'node'), args, { stdio: ['ignore', 'inherit', 'inherit'] });
  writeCommonJs(join(folder, 'torc'), ['library', 'client']);
  mkdirSync(join(root, 'build'), { recursive: true });
  const emitted = mkdtempSync(join(root, 'build', 'declarations-'));
  try {
    emitDeclarations(emitted);
    copyDeclarations(emitted, folder);
  } finally {
    rmSync(emitted, { recursive: true });
  }
}

/** `torc` and every @torc package that it needs. */
export function bundledPackages(): readonly Manifest[] {
  const reached = new Map<string, Manifest>();
  const visit = (name: string): void => {
    if (reached.has(name)) return;
    const manifest = readManifest(`packages/${name.replace('@torc/', '')}`);
    reached.set(name, manifest);
    for (const next of torcDependenciesOf(manifest)) visit(next);
  };
  visit('torc');
  return [...reached.values()];
}

export function readManifest(folder: string): Manifest {
  return JSON.parse(readFileSync(join(root, folder, 'package.json'), 'utf8')) as Manifest;
}

const ENTRY_DECLARATIONS = ['torc/library.d.ts', 'torc/client.d.ts'];
const RELATIVE_IMPORT = /(?<=(?:from |import[ (])['"])(\.[^'"]+)\.[jt]s(?=['"])/g;

/** The declarations use `Symbol.asyncDispose`, which a project without this library or Node's types does not know. */
const DISPOSABLE_LIBRARY = '/// <reference lib="esnext.disposable" />\n';

/**
 * Emits declarations without checking the types, which is the gate's job. As one project, the compiler parses each file
 * once, and leaves the state of `tsc -b` alone. `folder` must be in the checkout, so that Node's types are found.
 */
function emitDeclarations(folder: string): void {
  const packages = join(root, 'packages');
  // The compiler emits nothing for a file that it finds through `node_modules`.
  const paths = Object.fromEntries(
    bundledPackages()
      .filter(({ name }) => name !== 'torc')
      .map(({ name }) => [`${name}/*`, [join(packages, name.replace('@torc/', ''), 'src/*.ts')]]),
  );
  const emitOnly = { composite: false, noCheck: true, emitDeclarationOnly: true };
  const project = {
    extends: join(root, 'tsconfig.base.json'),
    files: ENTRY_DECLARATIONS.map((path) => join(packages, path.replace('/', '/src/').replace('.d.ts', '.ts'))),
    compilerOptions: { ...emitOnly, types: ['node'], rootDir: packages, outDir: '.', paths },
  };
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify(project));
  execFileSync(join(binFolder, 'tsc'), ['-p', folder], { stdio: ['ignore', 'inherit', 'inherit'] });
}

/**
 * Writes the declarations as CommonJS, which both kinds of module can import. With a copy for each kind, a `Store` of
 * one would not be assignable to the other.
 */
function copyDeclarations(emitted: string, folder: string): void {
  // The loop also visits the paths that it adds.
  const paths = new Set(ENTRY_DECLARATIONS);
  for (const path of paths) {
    const text = withRelativeImports(readFileSync(join(emitted, path.replace('/', '/src/')), 'utf8'), path);
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    const isEntry = ENTRY_DECLARATIONS.includes(path);
    const commonJs = (isEntry ? DISPOSABLE_LIBRARY : '') + text.replaceAll(RELATIVE_IMPORT, '$1.cjs');
    writeFileSync(join(folder, path.replace(/ts$/, 'cts')), commonJs);
    if (isEntry) writeFileSync(join(folder, path), `export * from './${posix.basename(path, '.d.ts')}.cjs';\n`);
    for (const [, stem] of text.matchAll(RELATIVE_IMPORT)) {
      paths.add(posix.join(posix.dirname(path), `${stem}.d.ts`));
    }
  }
}

/**
 * Rewrites the `@torc/...` imports of the file at `path` to relative paths. For example, in `cli/commands/get.d.ts`,
 * `'@torc/base/record/visibility'` becomes `'../../base/record/visibility.js'`.
 */
export function withRelativeImports(text: string, path: string): string {
  return text.replaceAll(/(['"])@torc\/([a-z]+\/[^'"]+)\1/g, (_, quote: string, module: string) => {
    const target = posix.relative(posix.dirname(path), `${module}.js`);
    return `${quote}${target.startsWith('.') ? target : `./${target}`}${quote}`;
  });
}
