/**
 * The file system port. Methods named `…Now` block the event loop; methods named `…Later` return a promise.
 *
 * Paths are relative to the disk's root, use `/`, and contain no `..`. The root is the empty path. An invalid path, a
 * range outside its buffer, an empty write, and use after `close` are bugs in the caller and throw `InvariantError`.
 *
 * Durability:
 * - Written bytes are durable once a sync of their file, started after the write returned, has succeeded. Until then a
 *   crash may keep, lose or tear each sector independently, and may keep a new file length without the data.
 * - Creating, linking, renaming and removing are durable once a later `syncDirectory` of the parent has succeeded.
 *   Until then a crash may keep any subset of these operations.
 * - The contents of a directory are durable only once its own entry, and those of all its ancestors, are durable.
 * - Syncing a file through one hard link makes its data durable for all links.
 * - After a failed sync the state of the unsynced data is unknown, even if a second sync succeeds. The caller must
 *   stop.
 *
 * Buffers: the implementation uses the buffer of a read or write until the call returns or its promise settles, and the
 * caller must not touch that range meanwhile. No buffer is retained afterwards.
 *
 * Errors: only `DiskError`, with the path and a code (see `errors.ts`). A write may be short, in which case the caller
 * must write the rest. A short read means end of file.
 */
export interface Disk {
  /** Opens an existing file for reading and writing. Throws `DiskError` `missing` if there is none. */
  open(path: string): DiskFile;
  /** Creates a file for reading and writing. Throws `DiskError` `exists` if it already exists. */
  create(path: string, options?: CreateOptions): DiskFile;
  /** Estimated free space. A write may still fail because the disk is full. */
  freeBytes(): number;
  /** Names of the entries directly below `directory`, files and directories alike, sorted by code unit. */
  list(directory: string): string[];
  /** Replaces `to` if it exists. Does nothing if both paths are hard links to the same file. */
  rename(from: string, to: string): void;
  /**
   * Creates `to` as a hard link to the file `from`. Removing or replacing one name does not affect the other. Throws
   * `DiskError` with the code `missing` if `from` does not exist, `exists` if `to` does, and `io` if `from` is a
   * directory or the file system does not support hard links.
   */
  link(from: string, to: string): void;
  /** Unlinks a file, which is deleted with its last link. Does not remove directories. */
  remove(path: string): void;
  /** Creates a directory and its parents. Succeeds if it already exists. */
  makeDirectory(path: string): void;
  syncDirectory(path: string): void;
  /**
   * The asynchronous form of `syncDirectory`. It makes durable the changes to the directory that completed before this
   * call.
   */
  syncDirectoryLater(path: string): Promise<void>;
}

/** Options that set the permissions of a new file. A disk without file owners and modes ignores them. */
export interface CreateOptions {
  /** The path that the new file will be renamed to. If a file exists there, the new one gets its mode and owner. */
  readonly replaces?: string;
}

/**
 * Marks a write as an append to the end of a log. The disk may then write whole blocks: up to 4 KiB after the range are
 * zeroed, and the file may grow by that amount. With `direct`, the caller also promises to call `syncNow` immediately
 * afterwards, so the write may bypass the page cache and wait for the device. Neither mode makes data durable, and a
 * disk may ignore both.
 */
export type AppendMode = 'cached' | 'direct';

export interface DiskFile {
  readonly path: string;
  sizeBytes(): number;
  /** The file's hard link count, including links made by other programs. 0 once all links have been removed. */
  linkCount(): number;
  /** Returns how many bytes were read: fewer than `length` only at the end of the file. */
  readNow(into: Uint8Array, start: number, length: number, position: number): number;
  readLater(into: Uint8Array, start: number, length: number, position: number): Promise<number>;
  /** Returns how many bytes were written: at least 1, possibly fewer than `length`. */
  writeNow(from: Uint8Array, start: number, length: number, position: number, append?: AppendMode): number;
  writeLater(from: Uint8Array, start: number, length: number, position: number): Promise<number>;
  /** Makes the file's bytes and length durable (`fdatasync`). */
  syncNow(): void;
  syncLater(): Promise<void>;
  truncate(sizeBytes: number): void;
  /** Closes the file. If an asynchronous call on it is in progress, closing is deferred until that call completes. */
  close(): void;
}
