/**
 * Opens the files in a member's `cluster/` directory. They hold the topology, this member's vote on the next topology,
 * a list of this node's boots, and the last known boot of each peer. Nodes compare their records of boots to detect a
 * stale disk.
 *
 * There are also two marker files, which signal a condition just by existing:
 *
 * - The data-loss marker means that the disk may be missing data. It is created before any step that may lose data, and
 *   removed once all replicas are marked as rebuilding. A crash in between therefore cannot hide the loss.
 * - The restore marker means that the directory was restored from a backup. It is removed once the replicas' log
 *   positions have been reset.
 *
 * After a restore, this node's records of its own and its peers' boots are cleared. Members that were restored together
 * then have no evidence against each other, even if their backups were taken at different times. A member that kept
 * running still has its records. It detects a restored member as stale, and the restored member is then rebuilt.
 */
import { DamageError, CodecError } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';
import { decodeVote } from '@torc/cluster/agreement/codec';
import type { Vote } from '@torc/cluster/agreement/messages';
import { NO_VOTE } from '@torc/cluster/agreement/voter';
import { encodeTopology } from '@torc/cluster/topology/codec';
import type { Topology } from '@torc/cluster/topology/topology';
import { AtomicFile } from '@torc/node/documents/atomic-file';
import { PeerBootIds } from './peer-boot-ids.ts';
import { OwnBootHistory } from './own-boot-history.ts';
import { decodeTopologyFile, TOPOLOGY_FILE } from './topology-file.ts';

export const OWN_BOOT_HISTORY_FILE = 'cluster/starts';
export const PEER_BOOT_IDS_FILE = 'cluster/heard';
export const ISOLATED_FILE = 'cluster/isolated';
/**
 * A file that marks the data directory as restored from a backup. Its content is ignored, so that an operator can
 * create it by hand in a disk snapshot.
 */
export const RESTORED_FILE = 'cluster/restored';
/** The single byte written to a marker file, which is a file that signals a condition just by existing. */
export const MARKER_FILE_PLACEHOLDER_CONTENT: Uint8Array = Uint8Array.of(1);

export const VOTE_FILE = 'cluster/vote';
export const LOST_WRITES_FILE = 'cluster/lost-writes.jsonl';

export interface ClusterFiles {
  /** The newer of the stored topology and the given one. */
  readonly topology: Topology;
  readonly topologyFile: AtomicFile;
  readonly vote: Vote;
  readonly voteFile: AtomicFile;
  readonly peerBoots: PeerBootIds;
  readonly ownBoots: OwnBootHistory;
  readonly marker: AtomicFile;
  /** Resolves when background work has stopped writing these files, so that the directory can be unlocked. */
  close(): Promise<unknown>;
  /**
   * Whether this disk may have lost data: the marker file that records a loss already existed, or a file in `cluster/`
   * was missing or damaged.
   */
  readonly isMarked: boolean;
  /**
   * The marker file of a directory that was restored from a backup, if it exists. The caller removes it after resetting
   * the replication log positions.
   */
  readonly restored: AtomicFile | undefined;
}

interface OpenOptions {
  readonly actor: number;
  readonly salvage: boolean;
  /**
   * Whether the storage engine's files are a checkpoint (a backup), in which case the directory counts as restored. The
   * caller must find this out before the engine opens the files.
   */
  readonly isCheckpoint: boolean;
}

/**
 * Reads the files in `cluster/`, and creates missing ones. A damaged file causes a `DamageError`.
 *
 * With `salvage`, a damaged file is discarded instead. The marker file that records a possible data loss is then always
 * created, because the storage engine may discard data too.
 */
export async function openClusterFiles(
  disk: Disk,
  given: Topology,
  { actor, salvage, isCheckpoint }: OpenOptions,
): Promise<ClusterFiles> {
  const topologyFile = new AtomicFile(disk, TOPOLOGY_FILE);
  const voteFile = new AtomicFile(disk, VOTE_FILE);
  const peerBootsFile = new AtomicFile(disk, PEER_BOOT_IDS_FILE);
  const ownBootsFile = new AtomicFile(disk, OWN_BOOT_HISTORY_FILE);
  const marker = new AtomicFile(disk, 'cluster/lacking');
  const restored = new AtomicFile(disk, RESTORED_FILE);
  if (isCheckpoint) await restored.save(MARKER_FILE_PLACEHOLDER_CONTENT);
  const isRestored = restored.read() !== undefined;
  if (isRestored) peerBootsFile.remove();
  const stored = readable(salvage, () => decodeTopologyFile(topologyFile.read()));
  const vote = readable(salvage, () => decodeVoteFile(voteFile.read()));
  const peerBoots = readable(salvage, () => new PeerBootIds(peerBootsFile));
  const ownBoots = readable(salvage, () => new OwnBootHistory(ownBootsFile, actor));
  const wasMarked = marker.read() !== undefined;
  const isMarked = wasMarked || [stored, vote, peerBoots, ownBoots].includes(undefined);
  if (!wasMarked && (isMarked || salvage)) await marker.save(MARKER_FILE_PLACEHOLDER_CONTENT);
  if (vote === undefined) voteFile.remove();
  if (peerBoots === undefined) peerBootsFile.remove();
  if (ownBoots === undefined) ownBootsFile.remove();
  else if (isRestored) await ownBoots.clear();
  // Remove the obsolete Merkle tree file, which older releases with leaderless replication wrote.
  new AtomicFile(disk, 'cluster/trees').remove();
  const topology = stored !== undefined && stored.epoch >= given.epoch ? stored : given;
  if (topology !== stored) await topologyFile.save(encodeTopology(topology));
  return {
    topology,
    topologyFile,
    voteFile,
    vote: vote ?? NO_VOTE,
    marker,
    close: () => Promise.all([topologyFile, voteFile, peerBootsFile, ownBootsFile].map((file) => file.close())),
    isMarked,
    restored: isRestored ? restored : undefined,
    peerBoots: peerBoots ?? new PeerBootIds(peerBootsFile),
    ownBoots: ownBoots ?? new OwnBootHistory(ownBootsFile, actor),
  };
}

/** Returns the result of `read`. If `read` throws a `DamageError` and `salvage` is set, returns `undefined` instead. */
function readable<T>(salvage: boolean, read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof DamageError) || !salvage) throw error;
    return undefined;
  }
}

/**
 * Decodes `cluster/vote` (`docs/internals/formats/vote.md`). A missing file means that the member has never voted.
 * Throws a `DamageError`.
 */
export function decodeVoteFile(bytes: Uint8Array | undefined): Vote {
  if (bytes === undefined) return NO_VOTE;
  try {
    return decodeVote(bytes);
  } catch (error) {
    if (!(error instanceof CodecError)) throw error;
    throw new DamageError(VOTE_FILE, 0, error.message);
  }
}

export interface StoredBoots {
  /** Newest last. */
  readonly ownBoots: OwnBootHistory['all'];
  readonly peerBoots: Pick<PeerBootIds, 'allOf'>;
}

/** Returns the boots on a member's disk. A damaged list counts as empty, and is left to `openClusterFiles`. */
export function readStoredBoots(disk: Disk, actor: number): StoredBoots {
  const own = readable(true, () => new OwnBootHistory(new AtomicFile(disk, OWN_BOOT_HISTORY_FILE), actor));
  const peerBoots = readable(true, () => new PeerBootIds(new AtomicFile(disk, PEER_BOOT_IDS_FILE)));
  return { ownBoots: own?.all ?? [], peerBoots: peerBoots ?? { allOf: () => [] } };
}
