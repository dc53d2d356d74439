/** Derives from the layer table the packages that one package's sources and tests may import. */
import { layers, type Layer } from './table.ts';

/** Returns a layer's name in package.json. */
export function packageName(layer: string): string {
  return layer === 'torc' ? 'torc' : `@torc/${layer}`;
}

/**
 * Returns the layers that a package's tests may import: the package, its transitive imports, its `testsMay`, and
 * testkit.
 */
export function allowedTestImports(layer: Layer): readonly string[] {
  return [...new Set([layer.name, ...layer.imports, ...transitiveImportsOf(layer), ...layer.testsMay, 'testkit'])];
}

/** Returns the layers that a package imports, directly or indirectly. */
export function transitiveImportsOf(layer: Layer): readonly string[] {
  const reached = new Set<string>();
  const visit = (name: string): void => {
    if (reached.has(name)) return;
    reached.add(name);
    for (const next of layerNamed(name)?.imports ?? []) visit(next);
  };
  for (const name of layer.imports) visit(name);
  return [...reached];
}

export function layerNamed(name: string): Layer | undefined {
  return layers.find((layer) => layer.name === name);
}
