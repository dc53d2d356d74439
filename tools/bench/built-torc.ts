/** Runs Torc as users do: from the built package, with no flags for the runtime. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

/** Returns Node's arguments for running a main file. A `.ts` file runs from source. */
export function nodeArgsOf(main: string): readonly string[] {
  return main.endsWith('.ts') ? ['--conditions=torc-src', main] : [main];
}

/** Runs a command of the CLI against the node at `port`. Resolves to its output, or rejects if it fails. */
export async function runTorcCommand(main: string, port: number, words: readonly string[]): Promise<string> {
  return (await promisify(execFile)(process.execPath, [...nodeArgsOf(main), ...words, '--port', String(port)])).stdout;
}
