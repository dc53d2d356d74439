/**
 * `torc start --config-check`: whether a start would go as the settings say, and with the data that are there. It can be asked beside the node
 * that is to be started anew: ports and the lock of the directory do not matter, and the data are not read while a node has them.
 */
import { accessSync, constants, existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { DamageError, DiskError } from '@torc/base/errors';
import { readUsersFile } from '@torc/server/acl/users-file';
import { NativeCompressor } from '@torc/server/ports/compressor-native';
import { userOf } from '@torc/server/directory/directory-lock';
import { MemoryDisk } from '@torc/server/ports/disk-memory';
import { checkDirectory } from '@torc/server/join/directory-check';
import { damagedMemberFiles } from '@torc/server/join/member-files';
import { PeerListError } from '@torc/server/join/peer-list';
import { SystemRandom } from '@torc/server/ports/random-system';
import { MembershipError, requireNotRemoved } from '@torc/server/join/peering';
import { requireOpens } from '@torc/storage/inspect/would-open';
import { DEFAULT_ENGINE_OPTIONS } from '@torc/storage/options';
import { startProblem } from './start-problem.ts';
import { ReadOnlyDisk } from '../read-only-disk.ts';
import { SettingsError } from './settings-error.ts';
import type { StartPlan } from './start-plan.ts';

/** One line that says what would start. Throws a `SettingsError` when nothing would. */
export async function checkedStart({ start }: StartPlan): Promise<string> {
  const { dataDirectory, engine, peering, salvage = false } = start.options;
  // A directory that is not there would be made, and be empty.
  const isNew = !existsSync(dataDirectory);
  requireWritable(resolve(dataDirectory));
  const isInUse = !isNew && (await userOf(dataDirectory)) !== undefined;
  try {
    const disk = isNew ? new MemoryDisk() : new ReadOnlyDisk(dataDirectory);
    if (start.forming === undefined) await checkDirectory(disk, peering);
    else requireNotRemoved(disk);
    readUsersFile(disk);
    const [damaged] = (peering ?? start.forming) === undefined || salvage ? [] : damagedMemberFiles(disk);
    if (damaged !== undefined) throw damaged;
    if (!isNew && !isInUse) {
      const ports = { disk, compressor: new NativeCompressor(), random: new SystemRandom() };
      requireOpens(ports, { ...DEFAULT_ENGINE_OPTIONS, ...engine, salvage });
    }
  } catch (error) {
    const isKnown = [DiskError, MembershipError, PeerListError, DamageError].some((kind) => error instanceof kind);
    if (!isKnown) throw error;
    throw new SettingsError([startProblem(error, dataDirectory, 0)]);
  }
  if (start.forming !== undefined) {
    const { how } = start.forming;
    const founds = 'expect' in how ? `founds a ring of ${how.expect}` : 'waits to be added to a ring';
    const does = 'join' in how ? `joins the ring behind ${how.join}` : founds;
    return `it would start: a node that ${does}, or comes back to it, on ${dataDirectory}`;
  }
  const where = `${isNew ? 'a new directory' : 'the directory'} ${dataDirectory}`;
  if (peering !== undefined) return `it would start: member ${peering.node} of a ring, on ${where}`;
  return `it would start: a node that is alone, RESP on ${start.options.host}:${start.options.port}, on ${where}`;
}

/** The directory; or, where it would be made, the nearest one above it that is there. */
function requireWritable(path: string): void {
  if (!existsSync(path)) return requireWritable(dirname(path));
  try {
    accessSync(path, constants.W_OK);
  } catch (error) {
    throw new SettingsError([`the data directory cannot be used: ${(error as Error).message}`]);
  }
}
