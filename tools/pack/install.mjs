/**
 * Adds the missing packages of package-lock.json to `node_modules`. It is plain JavaScript, because `with-install.mjs`
 * imports it on the system's Node.
 *
 * `npm ci` cannot install a part of a lock file, and deletes `node_modules` first, which would break a running ring. It
 * therefore runs in temporary projects, whose lock files have only the missing packages, with their integrity hashes.
 * The packages are then moved into place and entered in npm's own record, so npm and this file accept each other's
 * installs. The record is written last: an interrupted install is repeated.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdirSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join, relative, sep } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { planInstall, runsOn, withDependencies } from './install-plan.mjs';

const root = fileURLToPath(new URL('../..', import.meta.url));
const RECORD = join(root, 'node_modules', '.package-lock.json');
/** Inside `node_modules`, which may be a volume of its own, so that packages can be moved by renaming them. */
const STAGE = join(root, 'node_modules', '.torc-install');
const PID_FILE = `${STAGE}.pid`;
const WAIT_LIMIT_MS = 600_000;

const PINNED_NODE = 'node_modules/node';
const PLATFORM = { os: process.platform, cpu: process.arch };
const DESCRIPTIONS = { start: 'that a start needs', all: 'for development' };

export class InstallError extends Error {}

/** Makes sure that the packages of `scope`, which is 'start' or 'all', are installed. */
export async function install(scope) {
  const { packages: locked, ...header } = readJson(join(root, 'package-lock.json'));
  if (planInstall(locked, installedPackages(), scope, PLATFORM).add.length === 0) return;
  await waitForOtherInstalls();
  try {
    const installed = installedPackages();
    const { remove, add: candidates } = planInstall(locked, installed, scope, PLATFORM);
    if (candidates.length === 0) return;
    const libc = process.report.getReport().header.glibcVersionRuntime === undefined ? 'musl' : 'glibc';
    const add = candidates.filter((path) => runsOn(locked[path], { libc }));
    const downloads = add.filter((path) => !locked[path].link);
    process.stderr.write(`torc: installing ${downloads.length} packages ${DESCRIPTIONS[scope]} (only once)\n`);
    const staged = await download(locked, downloads);
    for (const path of remove) {
      rmSync(join(root, path), { recursive: true, force: true });
      delete installed[path];
    }
    for (const path of add) {
      place(path, locked[path], staged.get(path));
      installed[path] = locked[path];
      if (locked[path].link) installed[locked[path].resolved] = locked[locked[path].resolved];
    }
    writeJson(`${RECORD}.tmp`, { ...header, packages: installed });
    renameSync(`${RECORD}.tmp`, RECORD);
  } finally {
    for (const path of [STAGE, PID_FILE]) rmSync(path, { recursive: true, force: true });
  }
}

/**
 * Returns PATH without `node_modules/.bin`, so that npm runs on the system's Node and not on one that it is about to
 * replace.
 */
export function machinePath() {
  const parts = (process.env.PATH ?? '').split(delimiter);
  return parts.filter((part) => !part.endsWith(`node_modules${sep}.bin`)).join(delimiter);
}

function installedPackages() {
  const recorded = existsSync(RECORD) ? Object.entries(readJson(RECORD).packages) : [];
  // After `npm ci --ignore-scripts`, the package `node` lacks its program.
  const exists = (path) => existsSync(join(root, path === PINNED_NODE ? 'node_modules/.bin/node' : path));
  return Object.fromEntries(recorded.filter(([path]) => exists(path)));
}

/** Creates the PID file. The README has `npm start` and `npm test` in two terminals, and both may want to install. */
async function waitForOtherInstalls() {
  mkdirSync(dirname(PID_FILE), { recursive: true });
  let hasReported = false;
  for (const deadlineMs = Date.now() + WAIT_LIMIT_MS; Date.now() < deadlineMs; ) {
    if (attempt(['EEXIST'], createPidFile)) return;
    const pid = Number(attempt(['ENOENT'], () => readFileSync(PID_FILE, 'utf8')));
    // An interrupted install leaves its file behind, and another user or this process may have its PID by now.
    if (pid > 0 && (pid === process.pid || !attempt(['ESRCH', 'EPERM'], () => process.kill(pid, 0)))) {
      rmSync(PID_FILE, { force: true });
      continue;
    }
    if (!hasReported) process.stderr.write('torc: waiting for another install in this checkout\n');
    hasReported = true;
    await sleep(200);
  }
  throw new InstallError(`another install has not finished. If none is running, delete ${PID_FILE}`);
}

function createPidFile() {
  writeFileSync(PID_FILE, `${process.pid}`, { flag: 'wx' });
  return true;
}

/** Returns the temporary folder of each package. */
async function download(locked, paths) {
  rmSync(STAGE, { recursive: true, force: true });
  if (paths.length === 0) return new Map();
  const registry = (await npm(root, ['config', 'get', 'registry'])).trim().replace(/\/$/, '');
  // Only `node` may run its install script. That downloads the program, which takes as long as all other packages.
  const node = paths.includes(PINNED_NODE) ? withDependencies(locked, [PINNED_NODE], PLATFORM) : [];
  const others = paths.filter((path) => !node.includes(path));
  const installs = [
    installProject(join(STAGE, 'node'), node, { locked, registry, flags: [] }),
    installProject(join(STAGE, 'others'), others, { locked, registry, flags: ['--ignore-scripts'] }),
  ];
  // After a failure, the other install must end before its folder is deleted.
  await Promise.allSettled(installs);
  return new Map((await Promise.all(installs)).flat());
}

/** Runs `npm ci` in a new project that depends on exactly `paths`. Returns pairs of a path and its folder there. */
async function installProject(folder, paths, { locked, registry, flags }) {
  if (paths.length === 0) return [];
  const manifest = { dependencies: {}, allowScripts: { node: true } };
  const packages = { '': { dependencies: manifest.dependencies } };
  const folders = paths.map((path, index) => {
    const { name = path.split('node_modules/').at(-1), version, integrity, bin, hasInstallScript } = locked[path];
    // The project is flat, so a second version of a package needs an alias.
    const alias = path === `node_modules/${name}` ? name : `nested-${index}`;
    // Our lock file has no URLs, so that it works with any registry. Without one, npm would first fetch the list of
    // all versions of the package, which takes longer than the package itself.
    const resolved = locked[path].resolved ?? `${registry}/${name}/-/${name.split('/').at(-1)}-${version}.tgz`;
    manifest.dependencies[alias] = alias === name ? version : `npm:${name}@${version}`;
    packages[`node_modules/${alias}`] = { name, version, resolved, integrity, bin, hasInstallScript };
    return [path, join(folder, 'node_modules', alias)];
  });
  mkdirSync(folder, { recursive: true });
  writeJson(join(folder, 'package.json'), manifest);
  writeJson(join(folder, 'package-lock.json'), { lockfileVersion: 3, packages });
  if (existsSync(join(root, '.npmrc'))) cpSync(join(root, '.npmrc'), join(folder, '.npmrc'));
  await npm(folder, ['ci', '--no-audit', '--no-fund', '--no-progress', ...flags]);
  return folders;
}

/** Returns npm's standard output. Its warnings are suppressed: they are about packages for the pinned Node. */
async function npm(cwd, args) {
  const env = { ...process.env, PATH: machinePath() };
  const child = spawn('npm', [...args, '--loglevel=error'], { cwd, env, stdio: ['ignore', 'pipe', 'inherit'] });
  const exit = once(child, 'close').then(
    ([code, signal]) => (code === 0 ? undefined : (signal ?? `exit code ${code}`)),
    (error) => error.message,
  );
  const [output, failure] = await Promise.all([text(child.stdout), exit]);
  if (failure === undefined) return output;
  throw new InstallError(`npm ${args[0]} failed (${failure}). Run the same command again, or run npm ci first`);
}

/** Moves a package from `source` into place and links its programs, or links a package of this repository. */
function place(path, entry, source) {
  const target = join(root, path);
  if (entry.link) return link(target, join(root, entry.resolved));
  makeRoom(target);
  renameSync(source, target);
  const programs = join(root, path.slice(0, path.lastIndexOf('node_modules/')), 'node_modules', '.bin');
  for (const [name, file] of Object.entries(entry.bin ?? {})) link(join(programs, name), join(target, file));
}

function link(path, target) {
  makeRoom(path);
  symlinkSync(relative(dirname(path), target), path);
}

function makeRoom(path) {
  rmSync(path, { recursive: true, force: true });
  mkdirSync(dirname(path), { recursive: true });
}

/** Returns the result of `action`, or undefined if it fails with one of the error codes. */
function attempt(codes, action) {
  try {
    return action();
  } catch (error) {
    if (!codes.includes(error.code)) throw error;
    return undefined;
  }
}

function readJson(path) {
  return JSON.parse(readFileSync(path, 'utf8'));
}

function writeJson(path, value) {
  writeFileSync(path, `${JSON.stringify(value, null, 2)}\n`);
}
