/**
 * The entry point of every npm script. It installs the locked dependencies if necessary, then runs the command on the
 * Node version that the repository pins (`node_modules/.bin/node`). Progress goes to stderr, because scripts read the
 * command's stdout (`torc ready ...`).
 *
 * It is plain JavaScript without dependencies, because in a fresh clone it runs on the system's Node. It spawns the
 * pinned Node by path: in `npm ci && node x.ts`, the shell would resolve `node` before the install had provided the
 * pinned one.
 */
import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { constants } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { checkoutBundle, copyToDist } from './pack/checkout-bundle.mjs';
import { install, InstallError, machinePath } from './pack/install.mjs';

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const bin = join(root, 'node_modules', '.bin');
const fromSource = ['--conditions=torc-src'];

const commands = {
  start: (args) => {
    process.env.TORC_HINTS ??= '1';
    const main = checkoutBundle(reportBuild);
    copyToDist(main);
    return torc(main, ['dev', '--data', './data', ...args]);
  },
  // Scripts read the errors of `torc` from stderr, so only a person is told of a build.
  torc: (args) => torc(checkoutBundle(process.stderr.isTTY ? reportBuild : undefined), args),
  test: (args) => onPinnedNode(join('tools', 'check', 'main.ts'), args),
  build: (args) => [join(bin, 'tsc'), ['-b', ...args]],
  format: (args) => [join(bin, 'biome'), ['format', '--write', '.', ...args]],
  run: ([file, ...args]) => onPinnedNode(file, args),
  example: ([name, ...args]) => onPinnedNode(join('examples', `${name}.ts`), args),
  prepare: () => onPinnedNode(join('tools', 'pack', 'prepare.ts'), []),
};

function reportBuild() {
  process.stderr.write('torc: bundling the sources (again only after they change)\n');
}

function torc(main, args) {
  // The cache is then deleted with its bundle.
  process.env.NODE_COMPILE_CACHE ??= join(dirname(main), 'compile-cache');
  return [join(bin, 'node'), [main, ...args]];
}

function onPinnedNode(file, args) {
  return [join(bin, 'node'), [...fromSource, file, ...args]];
}

async function installOrExit() {
  try {
    await install();
  } catch (error) {
    if (!(error instanceof InstallError)) throw error;
    process.stderr.write(`torc: ${error.message}\n`);
    process.exit(1);
  }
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
    'usage: node tools/with-install.mjs start|torc|test|build|format [ARGS], run FILE [ARGS], example NAME, bundle, ' +
      'or prepare\n',
  );
  process.exit(2);
}
if (name === 'prepare') {
  // npm runs `prepare` after every install, also after one without the compiler. Our own install needs no `dist`.
  const canBuild = existsSync(join(bin, 'tsc')) && existsSync(join(bin, 'node'));
  if (canBuild && process.env.TORC_INSTALLS !== '1') run(commands.prepare());
} else {
  await installOrExit();
  if (name === 'bundle') process.stdout.write(`${checkoutBundle()}\n`);
  else run(commands[name](args));
}
