/**
 * Decides whether a test file that does I/O needs its own process. It needs one in two cases:
 * - It changes runtime settings.
 * - It spawns child processes. With its own process, leftover children are cleaned up when the file finishes.
 *
 * All other test files share one process, which saves half a second of CPU time per file.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../root.ts';
import { importsOf, resolveImport } from '../source/imports.ts';

const ISOLATING_MODULES: ReadonlySet<string> = new Set(['node:child_process', 'node:v8']);

/**
 * Whether a test file must run in its own process. It must if it imports one of the modules in `ISOLATING_MODULES`,
 * directly or through test helpers or testkit. `file` is relative to the repository root.
 */
export function needsOwnProcess(file: string, seen: Set<string> = new Set()): boolean {
  if (seen.has(file)) return false;
  seen.add(file);
  return importsOf(readFileSync(join(root, file), 'utf8')).some(({ specifier }) => {
    if (ISOLATING_MODULES.has(specifier)) return true;
    const path = resolveImport(file, specifier);
    return path !== undefined && /^packages\/(testkit|\w+\/test)\/.*\.ts$/.test(path) && needsOwnProcess(path, seen);
  });
}
