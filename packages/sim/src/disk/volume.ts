/**
 * The namespace of a disk: the names that the process sees, the durable names, and the pending changes between the two.
 *
 * 1. `names` is `durableNames` with every change of `pending` applied in order.
 * 2. A change becomes durable once every directory that it touches has been synced (a rename across directories needs
 *    both), or once a later change that depends on it becomes durable. Until then a crash may keep or lose it,
 *    atomically.
 * 3. A change records the entry that it affects, so it has no effect if an earlier change that it depends on was lost.
 * 4. `usedBytes` is the total size of all files that have a name, counting hard-linked files once.
 * 5. The hard links of a file are independent: one being durable implies nothing about another, even the link's source.
 *
 * Caveat: a name can be durable while its parent directory's entry is not. If that entry is lost, the name disappears
 * at the restart.
 */
import { DiskError } from '@torc/base/errors';
import { Inode } from './inode.ts';
import { parentOf } from '@torc/base/ports/disk-path';

export type DirectoryEntry = Inode | 'directory';

export type DirectoryChange =
  | { readonly kind: 'link'; readonly path: string; readonly entry: DirectoryEntry }
  | { readonly kind: 'rename'; readonly path: string; readonly to: string; readonly entry: DirectoryEntry }
  | { readonly kind: 'unlink'; readonly path: string; readonly entry: DirectoryEntry };

interface Pending {
  readonly change: DirectoryChange;
  readonly waitsFor: Set<string>;
}

export class Volume {
  readonly names: Map<string, DirectoryEntry> = new Map();
  readonly durableNames: Map<string, DirectoryEntry> = new Map();
  usedBytes = 0;
  #pending: Pending[] = [];

  pending(): readonly DirectoryChange[] {
    return this.#pending.map((each) => each.change);
  }

  /** Returns the file at `path`, or throws a `DiskError`. */
  file(path: string): Inode {
    const entry = path === '' ? 'directory' : this.names.get(path);
    if (entry === undefined) throw new DiskError('missing', path, 'no such file');
    if (entry === 'directory') throw new DiskError('io', path, 'is a directory');
    return entry;
  }

  list(directory: string): string[] {
    this.#needDirectory(directory, directory);
    const prefix = directory === '' ? '' : `${directory}/`;
    const found: string[] = [];
    for (const path of this.names.keys()) {
      if (path.startsWith(prefix) && !path.includes('/', prefix.length)) found.push(path.slice(prefix.length));
    }
    return found.sort();
  }

  create(path: string): Inode {
    this.#needDirectory(parentOf(path), path);
    if (path === '' || this.names.has(path)) throw new DiskError('exists', path, 'already exists');
    const inode = new Inode();
    this.#change({ kind: 'link', path, entry: inode }, [parentOf(path)]);
    return inode;
  }

  rename(from: string, to: string): void {
    const inode = this.file(from);
    this.#needDirectory(parentOf(to), to);
    const replaced = this.names.get(to);
    if (replaced === 'directory' || to === '') throw new DiskError('io', to, 'is a directory');
    if (replaced === inode) return;
    if (replaced !== undefined) this.#unlinked(replaced);
    this.#change({ kind: 'rename', path: from, to, entry: inode }, [parentOf(from), parentOf(to)]);
  }

  link(from: string, to: string): void {
    if (from !== '' && !this.names.has(from)) throw new DiskError('missing', from, 'no such file');
    this.#needDirectory(parentOf(to), to);
    if (to === '' || this.names.has(to)) throw new DiskError('exists', to, 'already exists');
    const inode = this.file(from);
    inode.links++;
    this.#change({ kind: 'link', path: to, entry: inode }, [parentOf(to)]);
  }

  remove(path: string): void {
    const inode = this.file(path);
    this.#unlinked(inode);
    this.#change({ kind: 'unlink', path, entry: inode }, [parentOf(path)]);
  }

  makeDirectory(path: string): void {
    if (path === '') return;
    const entry = this.names.get(path);
    if (entry === 'directory') return;
    if (entry !== undefined) throw new DiskError('exists', path, 'is a file');
    this.makeDirectory(parentOf(path));
    this.#change({ kind: 'link', path, entry: 'directory' }, [parentOf(path)]);
  }

  /**
   * Makes the pending changes in `directory` durable. `only` restricts the sync to the given changes. `limit` stops it
   * after that many changes, as a crash would.
   */
  syncDirectory(
    directory: string,
    limit: number = Number.POSITIVE_INFINITY,
    only?: ReadonlySet<DirectoryChange>,
  ): void {
    this.#needDirectory(directory, directory);
    let room = limit;
    for (const { change, waitsFor } of this.#pending) {
      if (room > 0 && only?.has(change) !== false && waitsFor.delete(directory)) room--;
    }
    const durable = durableChanges(this.#pending);
    for (const { change } of durable) applyDirectoryChange(this.durableNames, change);
    this.#pending = this.#pending.filter((each) => !durable.has(each));
  }

  /** Returns all files, including those whose removal a crash could undo. */
  inodes(): Set<Inode> {
    const found = new Set<Inode>();
    for (const entry of this.durableNames.values()) if (entry !== 'directory') found.add(entry);
    for (const { change } of this.#pending) if (change.entry !== 'directory') found.add(change.entry);
    return found;
  }

  #needDirectory(directory: string, path: string): void {
    if (directory === '') return;
    const entry = this.names.get(directory);
    if (entry === undefined) throw new DiskError('missing', path, 'no such directory');
    if (entry !== 'directory') throw new DiskError('io', path, 'not a directory');
  }

  #unlinked(inode: Inode): void {
    inode.links--;
    if (!inode.linked) this.usedBytes -= inode.sizeBytes;
  }

  #change(change: DirectoryChange, parents: readonly string[]): void {
    applyDirectoryChange(this.names, change);
    this.#pending.push({ change, waitsFor: new Set(parents) });
  }
}

/**
 * Returns, in order, the pending directory changes that are now durable. A change is durable in two cases:
 * - All directories that it touches have been synced.
 * - A later change to one of the same paths is durable. A file system journal would have written the earlier change
 *   first. Without this rule, an old rename could be applied after a synced removal.
 *
 * The second rule follows a file through renames, but does not extend to the file's other hard links.
 */
function durableChanges(pending: readonly Pending[]): Set<Pending> {
  const touched = new Set<string>();
  const chosen: Pending[] = [];
  for (const each of pending.toReversed()) {
    const { change, waitsFor } = each;
    const touches = [change.path, change.kind === 'rename' ? change.to : change.path];
    const builtOn = touches.some((path) => touched.has(path));
    if (waitsFor.size > 0 && !builtOn) continue;
    chosen.push(each);
    for (const path of touches) touched.add(path);
  }
  return new Set(chosen.reverse());
}

/**
 * Applies a link, rename or removal to the directory entries in `names`. A link is skipped if its path already exists.
 * A rename or removal is skipped if its path no longer refers to the same entry.
 */
export function applyDirectoryChange(names: Map<string, DirectoryEntry>, change: DirectoryChange): void {
  const { kind, path, entry } = change;
  if (kind === 'link') {
    if (!names.has(path)) names.set(path, entry);
    return;
  }
  if (names.get(path) !== entry) return;
  names.delete(path);
  if (kind === 'rename') names.set(change.to, entry);
}
