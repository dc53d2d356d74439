/**
 * Provides the tools that Torc's users may have: other Node versions, other package managers and an older compiler.
 * They are fetched from npm once.
 */
import { execFile, execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { delimiter, join, sep } from 'node:path';
import { dependencyFolder, installDependencyOnce } from '@torc/testkit/install-once';
import { binFolder } from '../../tools/root.ts';

const LIMIT_MS = 300_000;
const OUTPUT_BYTES = 64 * 1024 * 1024;
const nodes = `npm:node-${process.platform}-${process.arch}`;

const manifest = JSON.stringify({
  private: true,
  dependencies: {
    'node-oldest': `${nodes}@26.0.0`,
    'node-unsupported': `${nodes}@20.11.0`,
    npm: '12.2.3',
    pnpm: '10.20.0',
    'typescript-5': 'npm:typescript@5.9.3',
    yarn: '1.22.22',
  },
});
const folder = dependencyFolder('external-tools', manifest);

export const OLDEST_NODE_JS: string = join(folder, 'node_modules', 'node-oldest', 'bin', 'node');
/** The oldest Node.js of Torc 0.6. */
export const UNSUPPORTED_NODE_JS: string = join(folder, 'node_modules', 'node-unsupported', 'bin', 'node');
export const COMPILERS: readonly string[] = [
  join(folder, 'node_modules', 'typescript-5', 'bin', 'tsc'),
  join(binFolder, 'tsc'),
];
export const NPM_12: string = join(folder, 'node_modules', 'npm', 'bin', 'npm-cli.js');
export const PNPM: string = join(folder, 'node_modules', 'pnpm', 'bin', 'pnpm.cjs');
export const YARN: string = join(folder, 'node_modules', 'yarn', 'bin', 'yarn.js');

/** Downloads the tools that are not cached yet. */
export function installExternalTools(): void {
  installCached('external-tools', manifest);
}

/** Installs the dependencies of a package.json, unless they are cached, and returns their `node_modules` folder. */
export function installCached(name: string, packageJson: string): string {
  const cwd = dependencyFolder(name, packageJson);
  installDependencyOnce(cwd, packageJson, () => {
    mkdirSync(cwd);
    writeFileSync(join(cwd, 'package.json'), packageJson);
    const args = ['install', '--prefer-offline', '--no-package-lock', '--loglevel=error'];
    execFileSync('npm', args, { cwd, env: environment(), timeout: LIMIT_MS });
    return false;
  });
  return join(cwd, 'node_modules');
}

/** Runs a command in the environment of a user without a checkout, and returns its output. */
export async function runOutsideCheckout(cwd: string, file: string, ...args: readonly string[]): Promise<string> {
  const options = { cwd, env: environment(), timeout: LIMIT_MS, maxBuffer: OUTPUT_BYTES };
  return new Promise((resolve, reject) => {
    execFile(file, args, options, (error, stdout, stderr) => {
      if (error === null) resolve(stdout);
      else reject(new Error(`${error.message}\n${stdout}${stderr}`));
    });
  });
}

/** The environment without npm's script variables and without this checkout's commands. */
export function environment(): NodeJS.ProcessEnv {
  const told = /^(npm_(?!config_)|npm_config_.*prefix$|TORC_)/i;
  const own = Object.entries(process.env).filter(([name]) => !told.test(name));
  const path = (process.env['PATH'] ?? '').split(delimiter).filter((part) => !part.endsWith(`node_modules${sep}.bin`));
  return {
    ...Object.fromEntries(own),
    PATH: path.join(delimiter),
    npm_config_audit: 'false',
    npm_config_fund: 'false',
  };
}
