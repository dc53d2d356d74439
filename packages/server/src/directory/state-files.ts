/**
 * The table of the small files that a node keeps beside those of the storage engine. The start, `--config-check`,
 * `torc fsck` and checkpoints all use it, so a new file needs a row here. Marker files, whose content is ignored, have
 * none.
 */
import { CodecError, DamageError } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';
import { FUNCTIONS_DOCUMENT } from '@torc/commands/scripting/libraries-document';
import { usageDocumentOf } from '@torc/node/usage/usage-document';
import { damagePreventsLoad, type DocumentDefinition, readDocumentFile } from '@torc/node/documents/shared-document';
import { EVICTION_DOCUMENT } from '@torc/node/eviction/settings-document';
import { LEVELS_DOCUMENT } from '@torc/node/levels/default-levels';
import { INDEXES_DOCUMENT } from '@torc/node/search/definitions-document';
import { decodeNodeBootList } from '@torc/ring/membership/boot-list';
import {
  decodeVoteFile,
  ISOLATED_FILE,
  OWN_BOOT_HISTORY_FILE,
  PEER_BOOT_IDS_FILE,
  RESTORED_FILE,
  VOTE_FILE,
} from '@torc/ring/membership/cluster-files';
import { identityOf, readMemberTopology } from '@torc/ring/membership/enrol';
import { IDENTITY_FILE } from '@torc/ring/membership/identity-file';
import { readSmallFile } from '@torc/node/documents/small-file';
import { readTopology, TOPOLOGY_FILE } from '@torc/ring/membership/topology-file';
import type { LogFilePorts } from '@torc/storage/commit-log/log-file';
import { isCheckpoint } from '@torc/storage/maintenance/checkpoint';
import { PEER_LIMITS } from '@torc/wire/peer/limits';
import { usersDefinitionOf } from '../acl/users-file.ts';
import { ADDRESSES_FILE, readAddressChangesFile } from './addresses-file.ts';
import { MEMBERS_FILE, readMembers } from './members-file.ts';

export interface StateFile {
  readonly path: string;
  /** Completes the sentence "The file holds …". */
  readonly holds: string;
  /** Set for the files that belong to the data, rather than to one member of a ring. */
  readonly isInCheckpoint?: true;
  /** Throws a `DamageError` or a `CodecError` if the file is damaged, or is missing although it must exist. */
  readonly read: (disk: Disk, path: string) => unknown;
  /** Whether `damage` prevents this start. Omitted if a node always starts without the file. */
  readonly preventsStart?: (start: NodeStart, damage: DamageError) => boolean;
  readonly remedy: string;
}

export interface NodeStart {
  readonly ports: LogFilePorts;
  readonly salvage: boolean;
  /** Whether the node knows the members of its ring without reading them from the directory. */
  readonly hasMemberList: boolean;
}

export interface DamagedStateFile {
  readonly file: StateFile;
  readonly damage: DamageError;
}

const MEMBERSHIP = 'ring membership state';
const COPY_AGAIN = 'If this directory is a copy, copy it again; otherwise';
const REBUILD = `${COPY_AGAIN} move it away and start the member on an empty directory with --join, or with --bootstrap if its --peers lists other members, so that it is rebuilt from the other members`;
const SALVAGE = `${COPY_AGAIN} use --salvage to discard the file and rebuild from the other members`;

/** The rows are checked in this order, so `preventsStart` may read the files of earlier rows. */
export const STATE_FILES: readonly StateFile[] = [
  { path: IDENTITY_FILE, holds: MEMBERSHIP, read: identityOf, preventsStart: () => true, remedy: REBUILD },
  {
    path: TOPOLOGY_FILE,
    holds: MEMBERSHIP,
    read: (disk) => (isMember(disk) ? readMemberTopology(disk) : readTopology(disk)),
    preventsStart: ({ ports }) => isMember(ports.disk),
    remedy: REBUILD,
  },
  {
    path: MEMBERS_FILE,
    holds: MEMBERSHIP,
    read: readMembers,
    preventsStart: ({ ports, hasMemberList }) => !hasMemberList && !hasAddressesInTopology(ports.disk),
    remedy: `${COPY_AGAIN} start the node with --node and --peers`,
  },
  {
    path: VOTE_FILE,
    holds: MEMBERSHIP,
    read: decoding(decodeVoteFile),
    preventsStart: isMemberWithoutSalvage,
    remedy: SALVAGE,
  },
  {
    path: OWN_BOOT_HISTORY_FILE,
    holds: MEMBERSHIP,
    read: decoding(decodeNodeBootList),
    preventsStart: isMemberWithoutSalvage,
    remedy: SALVAGE,
  },
  {
    path: PEER_BOOT_IDS_FILE,
    holds: MEMBERSHIP,
    read: decoding(decodeNodeBootList),
    // A restored member discards this file.
    preventsStart: (start) => isMemberWithoutSalvage(start) && !isRestored(start.ports),
    remedy: SALVAGE,
  },
  {
    path: ISOLATED_FILE,
    holds: 'the starts in which no other member has accepted this one',
    read: decoding(decodeNodeBootList),
    remedy: 'Start the node; it replaces the file',
  },
  {
    path: ADDRESSES_FILE,
    holds: 'the new addresses of members that have moved',
    read(disk) {
      if (readAddressChangesFile(disk) === undefined) throw new CodecError('the list of addresses is invalid');
    },
    remedy: 'Start the node; the members announce their addresses again',
  },
  {
    ...documentFile(usersDefinitionOf()),
    holds: 'the users',
    remedy:
      'Move the file away and start with --aclfile or --requirepass-file; a ring member also recovers the users from its peers',
  },
  {
    ...documentFile(FUNCTIONS_DOCUMENT),
    holds: 'the function libraries',
    remedy: 'Move the file away and load the libraries again; a ring member recovers them from its peers',
  },
  {
    ...documentFile(usageDocumentOf()),
    holds: 'the record of commands that sharding would affect',
    remedy: 'Start the node; torc db then reports the effect of sharding as unknown',
  },
  {
    ...documentFile(EVICTION_DOCUMENT),
    holds: 'the budgets and eviction policies',
    remedy:
      'Use --salvage to discard the file, and set the budgets again with torc db cache and CONFIG SET; a ring member recovers them from its peers',
  },
  {
    ...documentFile(LEVELS_DOCUMENT),
    holds: 'the default consistency levels of the databases',
    remedy:
      'Use --salvage to discard the file, and set the levels again with torc db levels; a ring member recovers them from its peers',
  },
  {
    ...documentFile(INDEXES_DOCUMENT),
    holds: 'the definitions of the search indexes',
    remedy:
      'Use --salvage to discard the file, and create the indexes again with FT.CREATE; a ring member recovers them from its peers',
  },
];

export const CHECKPOINT_STATE_FILES: readonly string[] = STATE_FILES.filter((file) => file.isInCheckpoint).map(
  ({ path }) => path,
);

export function damagedStateFiles(disk: Disk): readonly DamagedStateFile[] {
  return STATE_FILES.flatMap((file) => {
    try {
      file.read(disk, file.path);
      return [];
    } catch (error) {
      const damage = error instanceof CodecError ? new DamageError(file.path, 0, error.message) : error;
      if (!(damage instanceof DamageError)) throw error;
      return [{ file, damage }];
    }
  });
}

function documentFile<T>(definition: DocumentDefinition<T>): Omit<StateFile, 'holds' | 'remedy'> {
  return {
    path: definition.name,
    isInCheckpoint: true,
    read: (disk) => readDocumentFile(definition, disk),
    ...(definition.onDamage !== 'start-empty' && {
      preventsStart: ({ salvage }, damage) => damagePreventsLoad(definition, damage, salvage),
    }),
  };
}

function decoding(decode: (bytes: Uint8Array, path: string) => unknown): StateFile['read'] {
  return (disk, path) => {
    const bytes = readSmallFile(disk, path, PEER_LIMITS.messageBytes);
    return bytes && decode(bytes, path);
  };
}

function isMemberWithoutSalvage({ ports, salvage }: NodeStart): boolean {
  return !salvage && isMember(ports.disk);
}

function isMember(disk: Disk): boolean {
  return readSmallFile(disk, IDENTITY_FILE, 1) !== undefined;
}

function hasAddressesInTopology(disk: Disk): boolean {
  return isMember(disk) && readMemberTopology(disk).members.every(({ address }) => address !== undefined);
}

export function isRestored(ports: LogFilePorts): boolean {
  return readSmallFile(ports.disk, RESTORED_FILE, 1) !== undefined || isCheckpoint(ports);
}
