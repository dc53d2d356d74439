/**
 * Checks the small files that record a directory's ring membership, and reports the damage that would prevent a start.
 * They are separate from the data files, so a copy of the directory may have missed or truncated one.
 */
import { DamageError } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';
import {
  PEER_BOOT_IDS_FILE,
  OWN_BOOT_HISTORY_FILE,
  decodeVoteFile,
  VOTE_FILE,
} from '@torc/node/membership/cluster-files';
import { IDENTITY_FILE, readIdentity } from '@torc/node/membership/identity-file';
import { readSmallFile } from '@torc/node/membership/small-file';
import { readTopology } from '@torc/node/membership/topology-file';
import { decodeNodeBootList } from '@torc/node/membership/boot-list';
import { PEER_LIMITS } from '@torc/wire/peer/limits';
import { readUsersFile, USERS_FILE } from '../acl/users-file.ts';
import { FUNCTIONS_FILE, readFunctionsFile } from '../scripts/functions-file.ts';
import { MEMBERS_FILE, readMembers } from './members-file.ts';

const READS: readonly ((disk: Disk) => unknown)[] = [
  readIdentity,
  readMembers,
  readTopology,
  (disk) => decodeVoteFile(readSmallFile(disk, VOTE_FILE, PEER_LIMITS.messageBytes)),
  readUsersFile,
  readFunctionsFile,
  (disk) => readStarts(disk, OWN_BOOT_HISTORY_FILE),
  (disk) => readStarts(disk, PEER_BOOT_IDS_FILE),
];

/**
 * The membership files that `--salvage` discards if they are damaged. A node that has lost one of them does not vote
 * until its state has been rebuilt from the other members.
 */
const SALVAGEABLE = [OWN_BOOT_HISTORY_FILE, PEER_BOOT_IDS_FILE, VOTE_FILE];

const USERS_REMEDY =
  'Move the file away and start with --aclfile or --requirepass-file; a ring member also recovers the users from its peers';

const FUNCTIONS_REMEDY = 'Move the file away and load the libraries again; a ring member recovers them from its peers';

/** Returns an error for each damaged file. On a standalone node, only the users and functions files exist. */
export function damagedMemberFiles(disk: Disk): readonly DamageError[] {
  return READS.flatMap((read) => {
    try {
      read(disk);
      return [];
    } catch (error) {
      if (!(error instanceof DamageError)) throw error;
      return [error];
    }
  });
}

/**
 * Returns advice for repairing the damaged file at `path`. Returns `undefined` unless it is the users file, the
 * functions file, the identity file or a file under `cluster/`.
 */
export function remedyForDamagedMemberFile(path: string): string | undefined {
  if (path === USERS_FILE) return USERS_REMEDY;
  if (path === FUNCTIONS_FILE) return FUNCTIONS_REMEDY;
  if (path !== IDENTITY_FILE && !path.startsWith('cluster/')) return undefined;
  const copy = 'If this directory is a copy, copy it again';
  if (path === MEMBERS_FILE) return `${copy}; otherwise start the node with --node and --peers`;
  if (SALVAGEABLE.includes(path))
    return `${copy}; otherwise use --salvage to discard the file and rebuild from the other members`;
  return `${copy}; otherwise move it away and start the member on an empty directory with the flags of its first start (--bootstrap or --join), so that it is rebuilt from the other members`;
}

function readStarts(disk: Disk, path: string): void {
  const bytes = readSmallFile(disk, path, PEER_LIMITS.documentBytes);
  if (bytes !== undefined) decodeNodeBootList(bytes, path);
}
