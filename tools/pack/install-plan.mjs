/**
 * Decides which packages of package-lock.json a script needs, and how `node_modules` must change to provide them. It is
 * plain JavaScript, because `with-install.mjs` imports it on the system's Node.
 *
 * Packages are named by their paths, as in the lock file: `node_modules/zod`.
 */

/** The development dependencies that build and run the bundle. `packages/cli` names the AWS SDK itself. */
const START_TOOLS = ['node', 'esbuild', 'oxc-parser', 'preact', 'uplot'];

/**
 * Returns the packages to remove and to add, parents first. Both lists are empty if `installed` already satisfies
 * `scope`. A package that matches the lock file is never removed by itself, so a running ring keeps its files.
 */
export function planInstall(locked, installed, scope, platform) {
  const needed = neededPackages(locked, scope, platform);
  const outdated = Object.keys(installed).filter((path) => isPackage(path) && !isSame(installed[path], locked[path]));
  const isUsable = (path) => path in installed && !outdated.some((old) => `${path}/`.startsWith(`${old}/`));
  const add = needed.filter((path) => !isUsable(path));
  // npm may have left out an optional package, for example one for another C library.
  if (add.every((path) => locked[path].optional && !(path in installed))) return { remove: [], add: [] };
  return { remove: Object.keys(installed).filter((path) => isPackage(path) && !isUsable(path)), add };
}

function neededPackages(locked, scope, platform) {
  const projects = Object.keys(locked).filter((path) => !isPackage(path));
  const links = Object.keys(locked).filter((path) => locked[path].link);
  const roots = projects.flatMap((project) => {
    const { dependencies = {}, devDependencies = {} } = locked[project];
    const isNeeded = (name) => scope === 'all' || project === 'packages/cli' || START_TOOLS.includes(name);
    const names = [...Object.keys(dependencies), ...Object.keys(devDependencies).filter(isNeeded)];
    return names.flatMap((name) => resolve(locked, project, name) ?? []);
  });
  return withDependencies(locked, [...links, ...roots], platform);
}

/** Returns `roots` and all that they depend on, sorted, without the packages for other platforms. */
export function withDependencies(locked, roots, platform) {
  const reached = new Set(roots);
  // The loop also visits the paths that it adds.
  for (const path of reached) {
    const { dependencies, optionalDependencies, peerDependencies } = locked[path];
    for (const name of Object.keys({ ...dependencies, ...optionalDependencies, ...peerDependencies })) {
      const found = resolve(locked, path, name);
      if (found !== undefined && runsOn(locked[found], platform)) reached.add(found);
    }
  }
  return [...reached].sort((a, b) => (a < b ? -1 : 1));
}

/** Finds a dependency as Node does: in the nearest `node_modules` at or above the folder `from`. */
function resolve(locked, from, name) {
  const folders = from === '' ? [] : from.split('/');
  for (let depth = folders.length; depth >= 0; depth -= 1) {
    const path = [...folders.slice(0, depth), 'node_modules', name].join('/');
    if (path in locked) return path;
  }
  return undefined;
}

/** Compares only the fields that `platform` has. */
export function runsOn(entry, platform) {
  return Object.entries(platform).every(([field, value]) => {
    const list = entry[field] ?? [];
    return list.includes(value) || list.every((one) => one.startsWith('!') && one !== `!${value}`);
  });
}

/** After `npm link`, npm also records the packages of the linked folder. They are not this checkout's to remove. */
function isPackage(path) {
  return path.includes('node_modules/') && !path.startsWith('../');
}

function isSame(have, want) {
  if (want?.link) return have.link === true && have.resolved === want.resolved;
  return want !== undefined && have.version === want.version && have.integrity === want.integrity;
}
