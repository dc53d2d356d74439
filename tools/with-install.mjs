/**
 * The entry point of every npm script. It installs the locked dependencies if necessary, then runs the command on the
 * Node version that the repository pins (`node_modules/.bin/node`).
 *
 * It is plain JavaScript without dependencies, because in a fresh clone it runs on the system's Node 20. It spawns the
 * pinned Node by path: in `npm ci && node x.ts`, the shell would resolve `node` before the install had provided the
 * newer one.
 */
import { spawn, spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { constants } from 'node:os';
import { delimiter, dirname, join, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { checkoutBundle } from './pack/checkout-bundle.mjs';

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const bin = join(root, 'node_modules', '.bin');
const fromSource = ['--conditions=torc-src'];

const commands = {
  start: (args) => {
    process.env.TORC_HINTS ??= '1';
    return torc(['dev', '--data', './data', ...args]);
  },
  torc,
  test: (args) => onPinnedNode(join('tools', 'check', 'main.ts'), args),
  build: (args) => [join(bin, 'tsc'), ['-b', ...args]],
  run: ([file, ...args]) => onPinnedNode(file, args),
  example: ([name, ...args]) => onPinnedNode(join('examples', `${name}.ts`), args),
  prepare: () => onPinnedNode(join('tools', 'pack', 'prepare.ts'), []),
};

function torc(args) {
  const main = checkoutBundle();
  // The cache is then deleted with its bundle.
  process.env.NODE_COMPILE_CACHE ??= join(dirname(main), 'compile-cache');
  return [join(bin, 'node'), [main, ...args]];
}

function onPinnedNode(file, args) {
  return [join(bin, 'node'), [...fromSource, file, ...args]];
}

/**
 * Returns how the installed packages differ from the lockfile, or undefined if they match. Optional packages may be
 * absent.
 */
function reasonToInstall() {
  const installedFile = join(root, 'node_modules', '.package-lock.json');
  if (!existsSync(installedFile) || !existsSync(join(bin, 'node'))) return 'no installed dependencies';
  const locked = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8')).packages;
  const installed = JSON.parse(readFileSync(installedFile, 'utf8')).packages;
  for (const [path, want] of Object.entries(locked)) {
    if (!path.startsWith('node_modules/') && !path.includes('/node_modules/')) continue;
    const have = installed[path];
    if (want.link) {
      // A workspace package has no version to compare.
      if (!existsSync(join(root, path))) return `${path} is in package-lock.json but not linked`;
    } else if (have === undefined) {
      if (!want.optional) return `${path} is in package-lock.json but not installed`;
    } else if (have.version !== want.version || have.integrity !== want.integrity || have.link) {
      return `${path} is installed as ${have.version}, but package-lock.json has ${want.version}`;
    }
  }
  return undefined;
}

/**
 * Returns PATH without `node_modules/.bin`, so that npm runs on the system's Node and not on one that it is about to
 * replace.
 */
function machinePath() {
  const parts = (process.env.PATH ?? '').split(delimiter);
  return parts.filter((part) => !part.endsWith(`node_modules${sep}.bin`)).join(delimiter);
}

function install(reason) {
  process.stderr.write(`torc: ${reason}; running npm ci once\n`);
  const env = { ...process.env, PATH: machinePath(), TORC_INSTALLS: '1' };
  // npm's output goes to stderr, because scripts read the command's stdout (`torc ready ...`). Warnings are suppressed:
  // npm warns about packages that need a newer Node, but those will run on the pinned one.
  const options = ['--no-audit', '--no-fund', '--loglevel=error'];
  const done = spawnSync('npm', ['ci', ...options], { cwd: root, stdio: ['ignore', 2, 2], env });
  if (done.status === 0) return;
  const cause = done.error ? done.error.message : `exit code ${done.status}`;
  process.stderr.write(`torc: npm ci failed (${cause}); its output above says why. Then run the same command again.\n`);
  process.exit(1);
}

function run([file, args]) {
  const env = { ...process.env, PATH: bin + delimiter + machinePath() };
  const child = spawn(file, args, { cwd: root, stdio: 'inherit', env });
  process.on('SIGTERM', () => child.kill('SIGTERM'));
  process.on('SIGINT', () => {
    // A terminal sends Ctrl-C to the whole process group, so the child already has it. A second one could force an
    // immediate exit.
    if (!process.stdin.isTTY) child.kill('SIGINT');
  });
  // npm runs this file in a shell. A SIGTERM to npm kills that shell without being forwarded, so watch for the parent's
  // exit.
  const parent = process.ppid;
  const watch = setInterval(() => {
    if (process.ppid === parent) return;
    clearInterval(watch);
    child.kill('SIGTERM');
  }, 500);
  child.on('error', (error) => {
    process.stderr.write(`torc: cannot run ${file}: ${error.message}\n`);
    process.exit(1);
  });
  child.on('exit', (code, signal) => process.exit(code ?? 128 + (constants.signals[signal] ?? 0)));
}

const [name = '', ...args] = process.argv.slice(2);
const lacksArgument = ['run', 'example'].includes(name) && args.length === 0;
if (lacksArgument || !(name === 'bundle' || Object.hasOwn(commands, name))) {
  process.stderr.write(
    'usage: node tools/with-install.mjs start|torc|test|build [ARGS], run FILE [ARGS], example NAME, bundle, or prepare\n',
  );
  process.exit(2);
}
if (name === 'prepare') {
  // npm runs `prepare` after every install. Skip it for our own install, which needs no `dist`, and if there is no
  // compiler.
  if (process.env.TORC_INSTALLS !== '1' && existsSync(join(bin, 'tsc')) && existsSync(join(bin, 'node'))) {
    run(commands.prepare());
  }
} else {
  const reason = reasonToInstall();
  if (reason !== undefined) install(reason);
  if (name === 'bundle') process.stdout.write(`${checkoutBundle()}\n`);
  else run(commands[name](args));
}
