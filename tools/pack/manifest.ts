/** Derives the package.json of the packed `torc`, including its dependencies, from that of the checkout. */
export type ExportConditions = string | { readonly [condition: string]: ExportConditions };

export interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly exports?: { readonly [path: string]: ExportConditions };
  readonly dependencies?: Readonly<Record<string, string>>;
}

/** The package.json fields that matter only for development. They are removed from the published package. */
const OF_THE_CHECKOUT: readonly string[] = [
  'private',
  'workspaces',
  'allowScripts',
  'scripts',
  'devDependencies',
  'overrides',
];

/** The @torc packages that a manifest depends on. */
export function torcDependenciesOf(manifest: Manifest): readonly string[] {
  return Object.keys(manifest.dependencies ?? {}).filter((name) => name.startsWith('@torc/'));
}

/** Returns the npm dependencies of the bundled @torc packages, which the published package has to declare. */
export function npmDependenciesOf(inside: readonly Manifest[]): Readonly<Record<string, string>> {
  const needed = new Map<string, string>();
  for (const manifest of inside) {
    for (const [name, range] of Object.entries(manifest.dependencies ?? {})) {
      if (name.startsWith('@torc/')) continue;
      const other = needed.get(name);
      if (other !== undefined && other !== range) {
        throw new Error(
          `${manifest.name} requires ${name} ${range}, but another package requires ${other}: use the same range`,
        );
      }
      needed.set(name, range);
    }
  }
  return Object.fromEntries([...needed].toSorted(([a], [b]) => (a < b ? -1 : 1)));
}

/**
 * Removes the checkout-only fields, and the `torc-src` export condition: the package contains no sources or build
 * scripts.
 */
export function packedManifest(checkout: Manifest): Manifest {
  const kept = Object.entries(checkout).filter(([name]) => !OF_THE_CHECKOUT.includes(name));
  const exports = builtOnly(checkout.exports ?? {}) as NonNullable<Manifest['exports']>;
  return { ...(Object.fromEntries(kept) as unknown as Manifest), exports };
}

function builtOnly(conditions: ExportConditions): ExportConditions {
  if (typeof conditions === 'string') return conditions;
  return Object.fromEntries(
    Object.entries(conditions)
      .filter(([condition]) => condition !== 'torc-src')
      .map(([condition, target]) => [condition, builtOnly(target)]),
  );
}
