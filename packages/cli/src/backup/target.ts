/** The interface of a place that stores backups. Failures reject with a `BackupError`. */

export interface BackupTargetFileInfo {
  /** `folder/file`, relative to the target. */
  readonly name: string;
  readonly sizeBytes: number;
  readonly modifiedMs: number;
}

export interface BackupTarget {
  /** The target as the user named it. */
  readonly location: string;
  /** The id of the key that encrypts new files, if any does. */
  readonly keyId?: string;
  /** Whether the outcome of some write is unknown. Such a write may still take effect, even after a later deletion. */
  readonly hasUnansweredWrites?: boolean;
  /** Whether the target is versioned, so that deleted files still take space. Known only after a deletion. */
  readonly keepsDeletedFiles?: boolean;
  /** Lists the files in the folders whose names match. A directory that does not exist has none. */
  list(folders: RegExp): Promise<BackupTargetFileInfo[]>;
  /** Resolves to `undefined` if there is no such file. */
  get(name: string): Promise<Uint8Array | undefined>;
  /** Creates or replaces a file atomically, and resolves when it is durable. After a failure it may exist. */
  put(name: string, chunks: readonly Uint8Array[]): Promise<void>;
  /** Deletes a file if it exists, or rejects with a `LockedFile`. No later change becomes durable before this one. */
  delete(name: string): Promise<void>;
  /** Limits current and future operations to a short grace period, after which they fail with `reason`. */
  hurry?(reason: string): void;
}

/** Names a file in messages. */
export function pathIn({ location }: BackupTarget, name: string): string {
  return `${location.replace(/\/+$/, '')}/${name}`;
}
