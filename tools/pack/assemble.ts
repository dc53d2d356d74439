/**
 * Assembles the code of the published package: the bundle, and the type declarations that its entry points need. The
 * @torc packages are not published separately, so their imports in the declarations are rewritten to relative paths.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { binFolder, root } from '../root.ts';
import { torcDependenciesOf, type Manifest } from './manifest.ts';

export function build(): void {
  execFileSync(join(binFolder, 'tsc'), ['-b'], { cwd: root, stdio: ['ignore', 'inherit', 'inherit'] });
}

/** Empties and fills `folder`. Programs import `torc/library.js`. */
export function assemble(folder: string): void {
  rmSync(folder, { recursive: true, force: true });
  const args = ['--conditions=torc-src', join(root, 'tools/pack/bundle-into.ts'), join(folder, 'torc')];
  execFileSync(join(binFolder, 'node'), args, { stdio: ['ignore', 'inherit', 'inherit'] });
  copyDeclarations(folder);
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

/** The declarations use `Symbol.asyncDispose`, which a project without this library or Node's types does not know. */
const DISPOSABLE_LIBRARY = '/// <reference lib="esnext.disposable" />\n';

function copyDeclarations(folder: string): void {
  // The loop also visits the paths that it adds.
  const paths = new Set(ENTRY_DECLARATIONS);
  for (const path of paths) {
    const text = withRelativeImports(readFileSync(join(root, 'packages', path.replace('/', '/dist/')), 'utf8'), path);
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), ENTRY_DECLARATIONS.includes(path) ? DISPOSABLE_LIBRARY + text : text);
    for (const [, stem] of text.matchAll(/(?:from |import[ (])['"](\.[^'"]+)\.[jt]s['"]/g)) {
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
