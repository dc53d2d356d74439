/**
 * Which tests of packages that do I/O need a process of their own: those that start others, since what they leave behind ends with
 * them, and those that change the runtime. The rest share one, which saves half a second of a processor for each.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../root.ts';
import { importsOf, resolveImport } from '../source/imports.ts';
import { tokenize } from '../source/tokens.ts';

const ALONE: ReadonlySet<string> = new Set(['node:child_process', 'node:v8']);

/** `file`: a path in the checkout. Looks through what it imports, as far as that is tests or testkit. */
export function needsOwnProcess(file: string, seen: Set<string> = new Set()): boolean {
  if (seen.has(file)) return false;
  seen.add(file);
  return importsOf(tokenize(readFileSync(join(root, file), 'utf8'))).some(({ specifier }) => {
    if (ALONE.has(specifier)) return true;
    const path = resolveImport(file, specifier);
    return path !== undefined && /^packages\/(testkit|\w+\/test)\/.*\.ts$/.test(path) && needsOwnProcess(path, seen);
  });
}
