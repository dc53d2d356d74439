/**
 * Runs npm if `node_modules` lacks a package of package-lock.json. It is plain JavaScript, because `with-install.mjs`
 * imports it on the system's Node.
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join, sep } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('../..', import.meta.url));
/** npm writes this list of the installed packages when it has finished. */
const RECORD = join(root, 'node_modules', '.package-lock.json');
/** Lists the processes of an install, and remains after an interruption. `npm ci` empties `node_modules`. */
const LOCK = join(root, 'build', 'install.pid');
const WAIT_LIMIT_MS = 600_000;
const POLL_MS = 200;
/** The lock is empty for a moment after its creation. After this many polls, it is taken to be abandoned. */
const MAX_EMPTY_POLLS = 5;

/**
 * These flags override NODE_ENV and the user's settings. Engines are not checked and warnings are hidden, because
 * the packages run on the pinned Node, and not on the one that runs npm.
 */
const NPM_FLAGS = `--include=dev --include=optional --include=peer --package-lock --bin-links --no-engine-strict
  --no-save --no-audit --no-fund --loglevel=error`.split(/\s+/);

export class InstallError extends Error {}

export async function install() {
  if (isInstalled() && !existsSync(LOCK)) return;
  await acquireLock();
  try {
    if (isInstalled()) return;
    process.stderr.write('torc: installing the dependencies (again only after they change)\n');
    // Unlike `npm ci`, this leaves correct packages in place, so a running ring keeps its files.
    if (existsSync(RECORD)) await npm('install');
    if (!isInstalled()) await npm('ci');
    if (isInstalled()) return;
    throw new InstallError(
      'npm did not install the pinned Node. If scripts are off, run npm ci --ignore-scripts=false',
    );
  } finally {
    rmSync(LOCK, { force: true });
  }
}

/** Returns PATH without `node_modules/.bin`, so that npm does not run on a Node that it is about to replace. */
export function machinePath() {
  const parts = (process.env.PATH ?? '').split(delimiter);
  return parts.filter((part) => !part.endsWith(`node_modules${sep}.bin`)).join(delimiter);
}

function isInstalled() {
  const installed = JSON.parse(readIfPresent(RECORD) || '{}').packages;
  if (installed === undefined || !existsSync(join(root, 'node_modules', '.bin', 'node'))) return false;
  const locked = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8')).packages;
  return Object.entries(locked).every(([path, { version, integrity, optional }]) => {
    if (!path.includes('node_modules/')) return true;
    const found = installed[path];
    if (found === undefined) return optional === true;
    return found.version === version && found.integrity === integrity && existsSync(join(root, path));
  });
}

/** The README has `npm start` and `npm test` in two terminals, and both may want to install. */
async function acquireLock() {
  mkdirSync(dirname(LOCK), { recursive: true });
  let [hasReported, emptyPolls] = [false, 0];
  for (const deadlineMs = Date.now() + WAIT_LIMIT_MS; Date.now() < deadlineMs; await sleep(POLL_MS)) {
    if (succeeds(['EEXIST'], () => writeFileSync(LOCK, `${process.pid}`, { flag: 'wx' }))) return;
    const holders = readIfPresent(LOCK);
    const pids = holders.split(/\s+/).filter((word) => /^[1-9]\d{0,8}$/.test(word));
    emptyPolls = pids.length === 0 ? emptyPolls + 1 : 0;
    const running = pids.map(Number).find(isInstaller);
    if (running !== undefined) {
      if (!hasReported) process.stderr.write(`torc: waiting for another install (process ${running}, in ${LOCK})\n`);
      hasReported = true;
    } else if ((pids.length > 0 || emptyPolls >= MAX_EMPTY_POLLS) && readIfPresent(LOCK) === holders) {
      // An interrupted install may have left half a package. Without the record, `npm ci` starts afresh.
      if (pids.length > 0) rmSync(RECORD, { force: true });
      rmSync(LOCK, { force: true });
      emptyPolls = 0;
    }
  }
  throw new InstallError(`another install has not finished. If none is running, delete ${LOCK}`);
}

/** The PID of an interrupted install may now belong to any process, including this one and its shell. */
function isInstaller(pid) {
  if (pid === process.pid || pid === process.ppid) return false;
  if (!succeeds(['ESRCH', 'EPERM'], () => process.kill(pid, 0))) return false;
  const commandLine = existsSync('/proc/self/cmdline')
    ? readIfPresent(`/proc/${pid}/cmdline`)
    : spawnSync('ps', ['-ww', '-o', 'args=', '-p', `${pid}`], { encoding: 'utf8' }).stdout;
  // It is unknown if there is no `ps`.
  return typeof commandLine !== 'string' || /with-install\.mjs|npm\S*[ \0](ci|install)\b/.test(commandLine);
}

async function npm(command) {
  const env = { ...process.env, PATH: machinePath(), TORC_INSTALLS: '1' };
  const child = spawn('npm', [command, ...NPM_FLAGS], { cwd: root, env, stdio: ['ignore', 2, 2] });
  // npm continues if only this process is killed.
  if (child.pid !== undefined) appendFileSync(LOCK, ` ${child.pid}`);
  const [code, cause] = await once(child, 'exit').catch((error) => [null, error.message]);
  if (code === 0) return;
  // A killed npm has not undone its changes.
  if (child.signalCode !== null) rmSync(RECORD, { force: true });
  throw new InstallError(`npm ${command} failed (${cause ?? `exit code ${code}`}). Fix the cause, and try again`);
}

function readIfPresent(path) {
  let text = '';
  succeeds(['ENOENT', 'ESRCH'], () => (text = readFileSync(path, 'utf8')));
  return text;
}

/** Returns false if `action` fails with one of the error codes. */
function succeeds(codes, action) {
  try {
    action();
    return true;
  } catch (error) {
    if (!codes.includes(error.code)) throw error;
    return false;
  }
}
