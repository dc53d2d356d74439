/**
 * Provides a bundle of the checkout's current sources, so that `npm start`, tests and benchmarks run the shipped code.
 * It is plain JavaScript, because `with-install.mjs` imports it on the system's Node.
 *
 * Each state of the sources gets its own folder, which appears atomically. Running nodes can therefore still load their
 * chunks after an edit, and several processes may build at once.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('../..', import.meta.url));
const build = join(root, 'build');

/** Each bundle takes about 17 MB. */
const KEPT_BUNDLES = 20;

/** Returns the path of the bundle's `main.js`. If a source has changed, calls `beforeBuild` and builds it first. */
export function checkoutBundle(beforeBuild) {
  const folder = join(build, `bundle-${fingerprint()}`);
  if (!existsSync(folder)) {
    beforeBuild?.();
    buildInto(folder);
    deleteOldBundles();
  }
  return join(folder, 'main.js');
}

/**
 * Copies the bundle of `main` to the folder that package.json exports, so that a program in the checkout can import
 * `torc`. Type declarations need the compiler: `npm install` writes them, and they are kept.
 */
export function copyToDist(main) {
  const [source, dist] = [dirname(main), join(root, 'dist', 'torc')];
  const stamp = join(dist, '.bundle');
  if (existsSync(stamp) && readFileSync(stamp, 'utf8') === basename(source)) return;
  mkdirSync(dist, { recursive: true });
  const codeIn = (folder) => readdirSync(folder).filter((name) => /\.js(\.map)?$/.test(name));
  const names = codeIn(source);
  for (const name of names) copyFileSync(join(source, name), join(dist, name));
  for (const name of codeIn(dist)) if (!names.includes(name)) rmSync(join(dist, name), { force: true });
  writeFileSync(stamp, basename(source));
}

function fingerprint() {
  const hash = createHash('sha1');
  const add = (path) => {
    const stats = statSync(path, { throwIfNoEntry: false });
    if (stats?.isDirectory()) for (const name of readdirSync(path)) add(`${path}/${name}`);
    else hash.update(`${path} ${stats?.size} ${stats?.mtimeMs}\n`);
  };
  const packages = readdirSync(join(root, 'packages'), { withFileTypes: true }).filter((one) => one.isDirectory());
  const sources = packages.map(({ name }) => `packages/${name}/src`);
  for (const path of ['package-lock.json', 'tools/pack', ...sources]) add(join(root, path));
  return hash.digest('hex').slice(0, 12);
}

function buildInto(folder) {
  const unfinished = `${folder}-${process.pid}`;
  try {
    const args = ['--conditions=torc-src', join(root, 'tools/pack/bundle-into.ts'), unfinished];
    execFileSync(join(root, 'node_modules/.bin/node'), args, { stdio: ['ignore', 2, 2] });
    renameSync(unfinished, folder);
  } catch (error) {
    rmSync(unfinished, { recursive: true, force: true });
    // Another process may have finished the same bundle first.
    if (!existsSync(folder)) throw error;
  }
}

function deleteOldBundles() {
  const modifiedMs = (name) => statSync(join(build, name), { throwIfNoEntry: false })?.mtimeMs ?? 0;
  const names = readdirSync(build).filter((name) => name.startsWith('bundle-'));
  for (const name of names.sort((a, b) => modifiedMs(b) - modifiedMs(a)).slice(KEPT_BUNDLES)) {
    rmSync(join(build, name), { recursive: true, force: true });
  }
}
