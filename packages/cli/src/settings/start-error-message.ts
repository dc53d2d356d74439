/** Turns a startup error into a one-line message with the cause and the remedy. */
import { existsSync, lstatSync, readdirSync, readlinkSync, statSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { LevelError } from '@torc/base/consistency-level';
import { DISK_LIMITS, diskLimitOf } from '@torc/base/disk-limits';
import { DamageError, DiskError, UnknownFormatError } from '@torc/base/errors';
import { UsersError } from '@torc/server/acl/acl-file';
import { ServicePortError } from '@torc/server/net/listen';
import { errorCodeOf, fallbackOnSystemError } from '@torc/server/process/error-code';
import { CredentialError } from '@torc/server/process/credential-files';
import { FileLimitError } from '@torc/server/process/descriptor-budget';
import { UnsafeBindError } from '@torc/server/secure-bind';
import { UnixSocketError } from '@torc/server/net/unix-socket';
import { JoinRefusal } from '@torc/server/join/join-answer';
import { SAVED_CHECKPOINT_NAME_PATTERN } from '@torc/server/directory/checkpoint-saver';
import { SALVAGED_NAME } from '@torc/server/directory/data-directory-files';
import { STATE_FILES } from '@torc/server/directory/state-files';
import { PeerListError } from '@torc/server/settings/peer-list';
import { MembershipError } from '@torc/server/join/peer-network';
import { CHECKPOINTS_DIRECTORY } from '@torc/storage/maintenance/checkpoint';

const SELF_EXPLANATORY_ERRORS = [
  UnsafeBindError,
  PeerListError,
  ServicePortError,
  UnixSocketError,
  FileLimitError,
  CredentialError,
  UsersError,
  LevelError,
];

export function startErrorMessage(error: unknown, directory: string, port: number | string): string {
  return problemOf(error, directory, port).replaceAll(/\s*\n\s*/g, ' ');
}

function problemOf(error: unknown, directory: string, port: number | string): string {
  if (!(error instanceof Error)) return unknownProblem(String(error));
  if (SELF_EXPLANATORY_ERRORS.some((kind) => error instanceof kind)) return error.message;
  if (error instanceof JoinRefusal) return `this node cannot join: ${error.message}`;
  if (error instanceof MembershipError || error instanceof UnknownFormatError) return `${directory}: ${error.message}`;
  if (error instanceof DamageError) {
    const remedy = STATE_FILES.find(({ path }) => path === error.path)?.remedy;
    if (remedy !== undefined) return `${directory}: ${error.message}. ${remedy}`;
    return `${error.message}. Acknowledged data may be lost. Back up ${directory}, then start with --salvage to open the intact data and report the lost key ranges.`;
  }
  if (error instanceof DiskError) {
    const remedy = diskRemedy(error, directory);
    return `the data directory ${directory} cannot be used: ${error.message}${remedy === undefined ? '' : `; ${remedy}`}`;
  }
  const code = errorCodeOf(error);
  if (code === 'EADDRINUSE') return `port ${port} is taken; choose another with --port, or --port 0 for a free one`;
  if (code === 'EACCES' || code === 'EPERM')
    return `permission denied: ${error.message}; ports below 1024 need root, so choose a higher --port`;
  if (code === 'EADDRNOTAVAIL') return `this machine has no such address: ${error.message}; choose another --bind`;
  if (code === 'ENOTFOUND' || code === 'EAI_AGAIN')
    return `cannot resolve the host name to listen on: ${error.message}; give --bind an address of this machine`;
  if (code === 'EMFILE' || code === 'ENFILE') return `${error.message}; ${DISK_LIMITS.openFiles}`;
  if (code !== '') return error.message;
  return unknownProblem(`${error.name}: ${error.message} (${error.stack?.split('\n')[1]?.trim() ?? 'nowhere'})`);
}

function unknownProblem(what: string): string {
  return `internal error in Torc, please report it: ${what}`;
}

/** Returns the remedy for a file system error, or `undefined` if there is nothing to add to its message. */
function diskRemedy(error: DiskError, directory: string): string | undefined {
  const code = errorCodeOf(error.cause);
  if (code === 'EACCES' || code === 'EPERM') return ownerRemedy(directory);
  if (code === 'EROFS') return 'the file system is read-only: mount it for writing, or choose another --data';
  if (code === 'EEXIST' && leadsNowhere(directory)) {
    return `it is a link to ${readlinkSync(directory)}, which does not exist: mount or create the target, or choose another --data`;
  }
  if (code === 'ENOENT') return 'it cannot be created at that path: choose another --data';
  if (code === 'ENOTDIR' || code === 'EEXIST')
    return 'part of the path is a file, not a directory: choose another --data';
  if (diskLimitOf(error) !== undefined) return undefined;
  if (error.code === 'full')
    return `the disk is full: free some space${deletableFilesText(directory)}, then start again`;
  if (code === 'EIO') return 'check the disk and the kernel log before you start again';
  return undefined;
}

/** `torc compact` needs a running node, so this names the files that may be deleted by hand. */
function deletableFilesText(directory: string): string {
  const matching = (folder: string, pattern: RegExp): string[] =>
    fallbackOnSystemError([], () => readdirSync(folder))
      .filter((name) => pattern.test(name))
      .map((name) => join(folder, name));
  const paths = [
    ...matching(join(directory, CHECKPOINTS_DIRECTORY), SAVED_CHECKPOINT_NAME_PATTERN),
    ...matching(directory, SALVAGED_NAME),
  ];
  return paths.length === 0 ? '' : ` (the node does not need ${paths.join(', ')})`;
}

function ownerRemedy(directory: string): string {
  const own = process.getuid?.() ?? 0;
  if (!existsSync(directory)) return `user ${own} may not create it: create it, and chown it to that user`;
  const { uid } = statSync(directory);
  const other = [uid, ...ownersIn(directory)].find((owner) => owner !== own);
  if (other === undefined) return `its owner, user ${own}, has no write permission: run chmod -R u+rwX ${directory}`;
  const what = other === uid ? 'it belongs' : 'files in it belong';
  return `${what} to user ${other}, but this process runs as user ${own}: start it as the owner, or run chown -R ${own} ${directory}`;
}

/**
 * Returns the owners of the directory's files. A backup restored by root can leave root-owned files in a directory that
 * has the right owner.
 */
function ownersIn(directory: string): readonly number[] {
  return fallbackOnSystemError([], () => readdirSync(directory).map((name) => lstatSync(join(directory, name)).uid));
}

function leadsNowhere(path: string): boolean {
  return !existsSync(path) && lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true;
}
