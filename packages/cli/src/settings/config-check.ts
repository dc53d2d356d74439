/**
 * `torc start --config-check`: checks whether a node would start with the given settings and its existing data. It can
 * run while the node is still up, before a restart: it binds no ports, takes no lock, and skips the manifest, tables
 * and log of a directory that is in use.
 */
import { accessSync, constants, existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { LevelError } from '@torc/base/consistency-level';
import { DamageError, DiskError } from '@torc/base/errors';
import { NO_OP_PROBE } from '@torc/base/ports/probe';
import { NativeCompressor } from '@torc/server/ports/compressor-native';
import { findLockHolder } from '@torc/server/directory/directory-lock';
import { MemoryDisk } from '@torc/server/ports/disk-memory';
import {
  requireIntactDirectory,
  requireRejoinableDataDirectory,
  requireStartableDataDirectory,
} from '@torc/server/directory/directory-check';
import { PeerListError } from '@torc/server/settings/peer-list';
import { SystemRandom } from '@torc/server/ports/random-system';
import { MembershipError } from '@torc/server/join/peer-network';
import { requireRecoverableDirectory } from '@torc/storage/inspect/dry-run-recovery';
import { DEFAULT_ENGINE_OPTIONS } from '@torc/storage/options';
import { startErrorMessage } from './start-error-message.ts';
import { ReadOnlyDisk } from '../read-only-disk.ts';
import { SettingsError } from './settings-error.ts';
import type { StartPlan } from './start-plan.ts';

/** Returns one line that describes the node that would start. Throws a `SettingsError` if the start would fail. */
export async function checkStartConfig({ start }: StartPlan): Promise<string> {
  const { dataDirectory, engine, peering, salvage = false } = start.options;
  // A real start would create a missing directory, so treat it as empty.
  const isNew = !existsSync(dataDirectory);
  requireWritable(resolve(dataDirectory));
  const isInUse = !isNew && (await findLockHolder(dataDirectory)) !== undefined;
  try {
    const disk = isNew ? new MemoryDisk() : new ReadOnlyDisk(dataDirectory);
    const ports = { disk, compressor: new NativeCompressor(), random: new SystemRandom(), probe: NO_OP_PROBE };
    requireIntactDirectory({ ports, salvage, hasMemberList: peering !== undefined });
    if (start.forming === undefined) await requireStartableDataDirectory(disk, peering, start.options);
    else requireRejoinableDataDirectory(disk, start.options);
    if (!isNew && !isInUse) requireRecoverableDirectory(ports, { ...DEFAULT_ENGINE_OPTIONS, ...engine, salvage });
  } catch (error) {
    const isKnown = [DiskError, MembershipError, PeerListError, DamageError, LevelError].some(
      (kind) => error instanceof kind,
    );
    if (!isKnown) throw error;
    throw new SettingsError([startErrorMessage(error, dataDirectory, 0)]);
  }
  if (start.forming !== undefined) {
    const { how } = start.forming;
    const founds = 'expect' in how ? `creates a ring of ${how.expect}` : 'waits to be added to a ring';
    const does = 'join' in how ? `joins the ring through ${how.join}` : founds;
    return `configuration is valid: a node that ${does} (or rejoins its ring), using ${dataDirectory}`;
  }
  const where = `${isNew ? 'a new directory' : 'the directory'} ${dataDirectory}`;
  if (peering !== undefined) return `configuration is valid: member ${peering.node} of a ring, using ${where}`;
  const { host, port, unixSocket, isPortClosed = false } = start.options;
  return `configuration is valid: a standalone node on ${isPortClosed ? unixSocket : `${host}:${port}`}, using ${where}`;
}

/** Checks that the directory is writable or, if it does not exist yet, that its nearest existing ancestor is. */
function requireWritable(path: string): void {
  if (!existsSync(path)) return requireWritable(dirname(path));
  try {
    accessSync(path, constants.W_OK);
  } catch (error) {
    throw new SettingsError([`the data directory cannot be used: ${(error as Error).message}`]);
  }
}
