/** Paths as the disk port writes them: relative, `/` between names, no `..`. One that breaks this is a bug of its caller. */
import { assert } from '@torc/base/assert';

/** The names from the root down; the root has none. */
export function namesOf(path: string): readonly string[] {
  if (path === '') return [];
  const names = path.split('/');
  for (const name of names) {
    assert(name !== '' && name !== '.' && name !== '..' && !name.includes('\0'), `not a path of a disk: ${path}`);
  }
  return names;
}

/** The directory that holds `path`. */
export function parentOf(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf('/')));
}
