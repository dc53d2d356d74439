/**
 * The tidy rule that checks packages against the layer table: the imports of their sources and tests, the dependencies
 * in package.json, the references in tsconfig.json, and the diagram in ARCHITECTURE.md.
 */
import { importsOf, resolveImport } from '../source/imports.ts';
import type { Finding, Rule, SourceFile } from '../tidy/rule.ts';
import { isTypeScript } from '../tidy/scope.ts';
import { layerNamed, packageName, allowedTestImports } from './allowed.ts';
import { checkFolderCycles } from './folder-cycles.ts';
import { diagram, withDiagram } from './diagram.ts';
import { checkFileCycles } from './file-cycles.ts';
import { layers, toleratedCycles, type Layer } from './table.ts';

const tablePath = 'tools/layers/table.ts';

interface Manifest {
  readonly name?: string;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly references?: readonly { readonly path: string }[];
}

export const layeringRule: Rule = {
  name: 'layers',
  check: (files) => {
    const byPath = new Map(files.map((file) => [file.path, file]));
    const present = existingLayers(files);
    return [
      ...present.flatMap((name) => {
        const layer = layerNamed(name);
        const path = `packages/${name}/package.json`;
        if (layer === undefined) return [{ path, line: 1, message: `the package has no row in ${tablePath}` }];
        return [...checkImports(layer, files), ...checkManifests(layer, files, byPath)];
      }),
      ...files.filter((file) => isTypeScript(file)).flatMap((file) => checkForeignTests(file)),
      ...checkOrder(),
      ...checkFolderCycles(files, toleratedCycles),
      ...checkFileCycles(files),
      ...checkDiagram(byPath.get('ARCHITECTURE.md'), present),
    ];
  },
};

/** The folders of packages/ that hold a package. */
function existingLayers(files: readonly SourceFile[]): readonly string[] {
  return files.flatMap(({ path }) => /^packages\/([^/]+)\/package\.json$/.exec(path)?.[1] ?? []);
}

function checkImports(layer: Layer, files: readonly SourceFile[]): readonly Finding[] {
  const folder = `packages/${layer.name}/`;
  return files
    .filter((file) => isTypeScript(file) && file.path.startsWith(folder))
    .flatMap((file) => {
      const inSource = file.path.startsWith(`${folder}src/`);
      const may = inSource ? layer.imports : allowedTestImports(layer);
      return importsOf(file.text).flatMap(({ specifier, line }) => {
        const message = sinOf(layer, file.path, specifier, may, inSource);
        return message === undefined ? [] : [{ path: file.path, line, message }];
      });
    });
}

function sinOf(
  layer: Layer,
  path: string,
  specifier: string,
  may: readonly string[],
  inSource: boolean,
): string | undefined {
  if (specifier.startsWith('.')) {
    const depth = path.split('/').length - 3;
    const up = specifier.split('/').filter((part) => part === '..').length;
    if (inSource && up >= depth) return `${specifier} leaves the package's src: import @torc/<package>/<file>`;
    const owner = /^packages\/([^/]+)\/src\//.exec(resolveImport(path, specifier) ?? '')?.[1] ?? layer.name;
    return owner === layer.name ? undefined : `${specifier} reaches into another package: import @torc/${owner}/<file>`;
  }
  const name = /^@torc\/([^/]+)/.exec(specifier)?.[1];
  if (name === undefined) {
    const isForbidden = layer.pure && inSource && layer.npmExceptions?.includes(specifier) !== true;
    return isForbidden ? `${specifier}: pure packages may not import from Node or npm` : undefined;
  }
  const folder = /^packages\/[^/]+\/src\/([^/]+)\//.exec(path)?.[1];
  if (folder !== undefined && layer.confined?.imports.includes(name) && !layer.confined.folders.includes(folder))
    return `${layer.name}/${folder} may not import ${name}: ${tablePath} allows it in ${layer.confined.folders.join(', ')}`;
  if (may.includes(name)) return undefined;
  return `${layer.name} may not import ${name}: ${tablePath} allows ${may.join(', ') || 'nothing'}`;
}

/** Reports imports from another package's test folder, which is private to that package. */
function checkForeignTests({ path, text }: SourceFile): readonly Finding[] {
  return importsOf(text).flatMap(({ specifier, line }) => {
    const owner = /^(packages\/[^/]+\/)test\//.exec(resolveImport(path, specifier) ?? '')?.[1];
    if (owner === undefined || path.startsWith(owner)) return [];
    return [{ path, line, message: `${specifier} is in another package's test folder: move it to packages/testkit` }];
  });
}

/** Checks that package.json and tsconfig.json list exactly the packages that the sources import. */
function checkManifests(
  layer: Layer,
  files: readonly SourceFile[],
  byPath: ReadonlyMap<string, SourceFile>,
): readonly Finding[] {
  const used = usedBy(layer, files);
  const manifestPath = `packages/${layer.name}/package.json`;
  const projectPath = `packages/${layer.name}/tsconfig.json`;
  const manifest = read(byPath, manifestPath);
  const declared = Object.keys(manifest.dependencies ?? {}).flatMap((name) => /^@torc\/(.+)$/.exec(name)?.[1] ?? []);
  const referred = (read(byPath, projectPath).references ?? []).map(({ path }) => path.replace(/^\.\.\//, ''));
  const name = packageName(layer.name);
  return [
    ...(manifest.name === name ? [] : [{ path: manifestPath, line: 1, message: `the package name must be ${name}` }]),
    ...differences(manifestPath, 'a dependency on', declared, used),
    // The `testkit` package is never compiled, so its tsconfig.json has no project references to check.
    ...(layer.name === 'testkit' ? [] : differences(projectPath, 'a reference to', referred, used)),
  ];
}

function usedBy(layer: Layer, files: readonly SourceFile[]): readonly string[] {
  const folder = `packages/${layer.name}/src/`;
  const names = files
    .filter((file) => isTypeScript(file) && file.path.startsWith(folder))
    .flatMap((file) => importsOf(file.text))
    .flatMap(({ specifier }) => /^@torc\/([^/]+)/.exec(specifier)?.[1] ?? []);
  return [...new Set(names)];
}

function differences(path: string, what: string, have: readonly string[], want: readonly string[]): readonly Finding[] {
  const missing = want.filter((name) => !have.includes(name)).map((name) => `${what} ${name} is missing`);
  const extra = have.filter((name) => !want.includes(name)).map((name) => `${what} ${name} that src does not import`);
  return [...missing, ...extra].map((message) => ({ path, line: 1, message }));
}

/** Checks that each package in the layer table imports only packages listed below it, which rules out cycles. */
function checkOrder(): readonly Finding[] {
  return layers.flatMap((layer, at) => {
    const below = layers.slice(at + 1).map(({ name }) => name);
    const wrong = layer.imports.filter((name) => !below.includes(name));
    return wrong.map((name) => ({
      path: tablePath,
      line: 1,
      message: `${layer.name} imports ${name}, which is not below it`,
    }));
  });
}

function checkDiagram(document: SourceFile | undefined, present: readonly string[]): readonly Finding[] {
  if (document !== undefined && withDiagram(document.text, diagram(present)) === document.text) return [];
  return [{ path: 'ARCHITECTURE.md', line: 1, message: 'the diagram differs from the layer table: run npm run docs' }];
}

function read(byPath: ReadonlyMap<string, SourceFile>, path: string): Manifest {
  const file = byPath.get(path);
  return file === undefined ? {} : (JSON.parse(file.text) as Manifest);
}
