/** Runs Torc as users do: from the built package, with no flags for the runtime. */
import { execFile, execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { root } from '../root.ts';

/** Builds this checkout, and returns the path of the main file. The build takes a few seconds if nothing changed. */
export function buildTorc(): string {
  const args = ['--conditions=torc-src', join(root, 'tools', 'pack', 'prepare.ts')];
  execFileSync(process.execPath, args, { stdio: ['ignore', 'inherit', 'inherit'] });
  return join(root, 'dist', 'torc', 'main.js');
}

/** Returns Node's arguments for running a main file. A `.ts` file runs from source. */
export function nodeArgsOf(main: string): readonly string[] {
  return main.endsWith('.ts') ? ['--conditions=torc-src', main] : [main];
}

/** Runs a command of the CLI against the node at `port`. Rejects if it fails. */
export async function runTorcCommand(main: string, port: number, words: readonly string[]): Promise<void> {
  await promisify(execFile)(process.execPath, [...nodeArgsOf(main), ...words, '--port', String(port)]);
}
