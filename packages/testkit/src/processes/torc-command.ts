/**
 * Chooses the program that tests run as `torc`: the sources, or the bundle of them that TORC_TEST_BUNDLE names. The
 * gate sets that variable for the long tests, because a node starts in less than half the time from the bundle.
 */
import { fileURLToPath } from 'node:url';

const SOURCES = fileURLToPath(new URL('../../../cli/src/main.ts', import.meta.url));

let main = process.env['TORC_TEST_BUNDLE'] ?? SOURCES;

/** The arguments with which Node.js runs `torc ...args`. */
export function torcArgs(...args: readonly string[]): string[] {
  return ['--conditions=torc-src', main, ...args];
}

/** A line for a shell script that runs `torc` with the script's arguments. */
export function torcShellCommand(): string {
  return `exec ${[process.execPath, ...torcArgs()].map((word) => `'${word}'`).join(' ')} "$@"`;
}

/**
 * Makes this test file run the sources. Call it in a test of a node's memory growth, which depends on the size that the
 * heap has reached while the modules were loaded.
 */
export function runTorcFromSources(): void {
  main = SOURCES;
}
