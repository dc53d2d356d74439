/**
 * Finds import cycles between source files, including type imports. A cycle here is a strongly connected component of
 * the import graph: none of its files can be understood without the others.
 */
import { importsOf, resolveImport } from '../source/imports.ts';
import type { Finding, SourceFile } from '../tidy/rule.ts';
import { isPackageSource } from '../tidy/scope.ts';

const MAX_CIRCLE_FILES = 3;

type ImportGraph = ReadonlyMap<string, readonly string[]>;

export function checkFileCycles(files: readonly SourceFile[]): readonly Finding[] {
  return components(importGraph(files))
    .filter((circle) => circle.length > MAX_CIRCLE_FILES)
    .map((circle) => {
      const [path = '', ...others] = circle.sort();
      const names = others.map((other) => other.replace(/^packages\/[^/]+\/src\//, '')).join(', ');
      const message = `an import cycle of ${circle.length} files (at most ${MAX_CIRCLE_FILES}), with ${names}`;
      return { path, line: 1, message };
    });
}

function importGraph(files: readonly SourceFile[]): ImportGraph {
  return new Map(
    files.filter(isPackageSource).map(({ path, text }) => {
      const targets = importsOf(text).flatMap(({ specifier }) => resolveImport(path, specifier) ?? []);
      return [path, targets];
    }),
  );
}

/** The strongly connected components, by Tarjan's algorithm. */
function components(graph: ImportGraph): string[][] {
  const found: string[][] = [];
  const stack: string[] = [];
  // Maps each visited file to its index in `stack`. The index becomes Infinity once the file's strongly connected
  // component is complete.
  const positions = new Map<string, number>();
  const visit = (path: string): number => {
    const known = positions.get(path);
    if (known !== undefined) return known;
    const position = stack.push(path) - 1;
    positions.set(path, position);
    const lowest = Math.min(position, ...(graph.get(path) ?? []).map(visit));
    if (lowest < position) return lowest;
    const component = stack.splice(position);
    for (const member of component) positions.set(member, Number.POSITIVE_INFINITY);
    found.push(component);
    return Number.POSITIVE_INFINITY;
  };
  for (const path of graph.keys()) visit(path);
  return found;
}
