/** Builds the command line of `torc`. Tests and benchmarks run the bundle that is shipped, from the current sources. */
import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';

const NPM_SCRIPTS = fileURLToPath(new URL('../../../../tools/with-install.mjs', import.meta.url));

let main: string | undefined;

/** Returns the path of the bundle's main file. After a change of the sources, the first call builds it. */
export function torcMainFile(): string {
  return (main ??= execFileSync(process.execPath, [NPM_SCRIPTS, 'bundle'], { encoding: 'utf8' }).trim());
}

/** The arguments with which Node.js runs `torc ...args`. The condition is for modules that a test preloads. */
export function torcArgs(...args: readonly string[]): string[] {
  return ['--conditions=torc-src', torcMainFile(), ...args];
}

/** A line for a shell script that runs `torc` with the script's arguments. */
export function torcShellCommand(): string {
  return `exec ${[process.execPath, ...torcArgs()].map((word) => `'${word}'`).join(' ')} "$@"`;
}
