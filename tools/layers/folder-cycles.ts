/**
 * Finds pairs of folders in a package that import each other. Type-only imports count too.
 *
 * Each import is attributed to the two sibling folders at which the files' paths diverge. For example, an import from
 * `a/x/one.ts` to `a/y/z/two.ts` counts as an import from `a/x` to `a/y`.
 *
 * A folder and its own subfolders may import each other. The folder's files often use the subfolders, and also hold the
 * definitions that the subfolders share.
 */
import { posix } from 'node:path';
import { importsOf, resolveImport } from '../source/imports.ts';
import type { Finding, SourceFile } from '../tidy/rule.ts';
import { isPackageSource } from '../tidy/scope.ts';
import type { FolderPair } from './table.ts';

/**
 * Reports pairs of folders that import each other, with one finding per direction. Pairs listed in `tolerated` are
 * exempt. A listed pair that no longer forms a cycle is reported as obsolete.
 */
export function checkFolderCycles(files: readonly SourceFile[], tolerated: readonly FolderPair[]): readonly Finding[] {
  const imports = folderImports(files);
  const isCircle = ([a, b]: FolderPair): boolean => imports.has(`${a} ${b}`) && imports.has(`${b} ${a}`);
  const exists = (folder: string): boolean => files.some(({ path }) => path.startsWith(`packages/${folder}/`));
  const unlisted = [...imports.values()]
    .filter(({ pair }) => isCircle(pair) && !tolerated.some((other) => pair.every((one) => other.includes(one))))
    .map(({ pair, path, line }) => ({ path, line, message: `${pair.join(' and ')} import each other` }));
  const needless = tolerated
    .filter((pair) => pair.some(exists) && !isCircle(pair))
    .map((pair) => ({
      path: 'tools/layers/table.ts',
      line: 1,
      message: `${pair.join(' and ')} no longer import each other: remove them from toleratedCycles`,
    }));
  return [...unlisted, ...needless];
}

interface FolderImport extends Pick<Finding, 'path' | 'line'> {
  readonly pair: FolderPair;
}

/** Returns one example import for each ordered pair of folders. */
function folderImports(files: readonly SourceFile[]): ReadonlyMap<string, FolderImport> {
  const found = new Map<string, FolderImport>();
  for (const { path, text } of files.filter(isPackageSource)) {
    for (const { specifier, line } of importsOf(text)) {
      const target = specifier.startsWith('.') ? resolveImport(path, specifier) : undefined;
      const pair = target === undefined ? undefined : whereTheyPart(path, target);
      if (pair !== undefined) found.set(pair.join(' '), { pair, path, line });
    }
  }
  return found;
}

function whereTheyPart(from: string, to: string): FolderPair | undefined {
  const a = posix.dirname(from).split('/');
  const b = posix.dirname(to).split('/');
  const at = a.findIndex((name, i) => name !== b[i]);
  return at < 0 || at >= b.length ? undefined : [a.slice(1, at + 1).join('/'), b.slice(1, at + 1).join('/')];
}
