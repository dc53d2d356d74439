/**
 * An in-memory implementation of the `Disk` interface, for embedded clusters and tests.
 *
 * 1. Names, hard links, unlinked open files, sizes and capacity behave as the interface specifies. Nothing outlives the
 *    process, even after `sync`.
 * 2. Writes are never lost, torn or reordered. Such crash effects are modelled only by the simulator's disk.
 * 3. Asynchronous operations settle in a later event-loop turn, as they would on a thread pool.
 */
import { DiskError } from '@torc/base/errors';
import type { Disk, DiskFile } from '@torc/base/ports/disk';
import { MemoryFile } from './disk-memory/memory-file.ts';
import { Inode, DiskCapacity } from './disk-memory/inode.ts';
import { pathComponentsOf, parentOf } from '@torc/base/ports/disk-path';
import { nextTurn } from './real-timers.ts';

export interface MemoryDiskOptions {
  /** The total capacity, rounded down to whole pages. Writes beyond it fail with `full`. */
  readonly capacityBytes: number;
}

/** The default capacity of a memory disk. Published in `docs/reference/limits.md`. */
export const DEFAULT_MEMORY_DISK: MemoryDiskOptions = { capacityBytes: 1024 * 1024 * 1024 };

type Entry = Inode | Directory;

class Directory {
  readonly entries = new Map<string, Entry>();
}

export class MemoryDisk implements Disk {
  readonly #root = new Directory();
  readonly #capacity: DiskCapacity;

  constructor({ capacityBytes }: MemoryDiskOptions = DEFAULT_MEMORY_DISK) {
    this.#capacity = new DiskCapacity(capacityBytes);
  }

  open(path: string): DiskFile {
    const entry = this.#find(path);
    if (entry === undefined) throw missing(path);
    if (entry instanceof Directory) throw new DiskError('io', path, 'this is a directory');
    return new MemoryFile(path, entry);
  }

  create(path: string): DiskFile {
    const { entries, name } = this.#parentAndName(path);
    if (entries.has(name)) throw new DiskError('exists', path, 'a file or directory with this name already exists');
    const inode = new Inode(this.#capacity);
    inode.addLink();
    entries.set(name, inode);
    return new MemoryFile(path, inode);
  }

  freeBytes(): number {
    return this.#capacity.freeBytes;
  }

  list(directory: string): string[] {
    return [...this.#directory(directory).entries.keys()].sort();
  }

  rename(from: string, to: string): void {
    const source = this.#parentAndName(from);
    const moved = source.entries.get(source.name);
    const target = this.#parentAndName(to);
    if (moved === undefined) throw missing(from);
    if (moved instanceof Directory) throw new DiskError('io', from, 'renaming a directory is not supported');
    const replaced = target.entries.get(target.name);
    if (replaced === moved) return;
    if (replaced instanceof Directory) throw new DiskError('io', to, 'this is a directory');
    replaced?.removeLink();
    source.entries.delete(source.name);
    target.entries.set(target.name, moved);
  }

  link(from: string, to: string): void {
    pathComponentsOf(to);
    const linked = this.#find(from);
    if (linked === undefined) throw missing(from);
    if (linked instanceof Directory) throw new DiskError('io', from, 'cannot create a hard link to a directory');
    const { entries, name } = this.#parentAndName(to);
    if (entries.has(name)) throw new DiskError('exists', to, 'a file or directory with this name already exists');
    linked.addLink();
    entries.set(name, linked);
  }

  remove(path: string): void {
    const { entries, name } = this.#parentAndName(path);
    const entry = entries.get(name);
    if (entry === undefined) throw missing(path);
    if (entry instanceof Directory) throw new DiskError('io', path, 'this is a directory');
    entry.removeLink();
    entries.delete(name);
  }

  makeDirectory(path: string): void {
    let at = this.#root;
    for (const name of pathComponentsOf(path)) {
      let next = at.entries.get(name);
      if (next instanceof Inode) throw new DiskError('exists', path, 'a file with this name already exists');
      if (next === undefined) {
        next = new Directory();
        at.entries.set(name, next);
      }
      at = next;
    }
  }

  syncDirectory(path: string): void {
    this.#directory(path);
  }

  syncDirectoryLater(path: string): Promise<void> {
    pathComponentsOf(path);
    return nextTurn().then(() => this.syncDirectory(path));
  }

  #find(path: string): Entry | undefined {
    let at: Entry | undefined = this.#root;
    for (const name of pathComponentsOf(path)) {
      if (!(at instanceof Directory)) return undefined;
      at = at.entries.get(name);
    }
    return at;
  }

  #directory(path: string): Directory {
    const entry = this.#find(path);
    if (entry === undefined) throw missing(path);
    if (!(entry instanceof Directory)) throw new DiskError('io', path, 'this is a file');
    return entry;
  }

  /** Returns the entries of a path's parent directory, and the path's last component. */
  #parentAndName(path: string): { readonly entries: Map<string, Entry>; readonly name: string } {
    const names = pathComponentsOf(path);
    const name = names.at(-1);
    if (name === undefined) throw new DiskError('exists', path, 'this is the root');
    const parent = this.#find(parentOf(path));
    if (parent === undefined) throw missing(path);
    if (!(parent instanceof Directory)) throw new DiskError('io', path, 'its parent is a file');
    return { entries: parent.entries, name };
  }
}

function missing(path: string): DiskError {
  return new DiskError('missing', path, 'no such file or directory');
}
