/**
 * Helpers for the paths of the disk port, which are relative, separated by `/`, and contain no `..`. The root is the
 * empty path. Passing any other path is a bug in the caller.
 */
import { assert } from '../assert.ts';

export function checkPath(path: string): string {
  if (path === '') return path;
  for (const name of path.split('/')) {
    assert(name !== '' && name !== '.' && name !== '..' && !name.includes('\0'), `invalid disk path: ${path}`);
  }
  return path;
}

/** Returns the directory that contains `path`. */
export function parentOf(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf('/')));
}

/** Splits a path into its components. The root has none. */
export function pathComponentsOf(path: string): readonly string[] {
  return path === '' ? [] : checkPath(path).split('/');
}
