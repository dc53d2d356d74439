/**
 * Finds the members that `torc dev` must run. A new ring has its founders, n1 to nN. After a membership change, the
 * newest topology in the members' directories lists them, and each one's directory is found by its identity file.
 */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { MemberAddress } from '@torc/base/address';
import { DamageError, DiskError, fallbackOn, UnknownFormatError } from '@torc/base/errors';
import { readStoredMember, type StoredMember } from '@torc/server/join/stored-member';
import { fallbackOnCodes } from '@torc/server/process/error-code';
import { PEER_PORT_OFFSET } from '@torc/server/settings/peer-list';
import { ReadOnlyDisk } from '../read-only-disk.ts';

export interface DevRingFlags {
  readonly nodes: number;
  readonly port: number;
  readonly data: string;
}

export interface DevMember extends Pick<MemberAddress, 'respPort' | 'peerPort'> {
  readonly name: string;
  readonly directory: string;
  /** The offset of the member's HTTP, TLS, metrics and Sentinel ports from those of n1. */
  readonly index: number;
}

export interface DevRing {
  /** The founders that are still members, followed by the added members. */
  readonly members: readonly DevMember[];
  /** The names from n1 to nN that the ring lacks. */
  readonly removed: readonly string[];
  /** The names of the added members whose directories were not found. */
  readonly missing: readonly string[];
}

type Directory = StoredMember & { readonly path: string };

export function foundersOf({ nodes, port, data }: DevRingFlags): DevMember[] {
  return Array.from({ length: nodes }, (_, index) => {
    const [name, respPort] = [`n${index + 1}`, port + index];
    return { name, directory: join(data, name), index, respPort, peerPort: respPort + PEER_PORT_OFFSET };
  });
}

export function findDevRing(flags: DevRingFlags): DevRing {
  const { data, nodes } = flags;
  const founders = foundersOf(flags);
  const directories = namesIn(data).flatMap((name) => readDirectory(join(data, name)) ?? []);
  const newest = newestDirectory(directories, founders);
  if (newest?.changedMembers === undefined) return { members: founders, removed: [], missing: [] };
  const current = newest.changedMembers;
  // Founders have the first ids. A node that reuses the name of a removed one has a higher id.
  const staying = founders.filter(({ name }) => current.some(({ node, actor }) => node === name && actor <= nodes));
  const added = current.filter(({ node }) => staying.every(({ name }) => name !== node));
  const found = added.flatMap(({ node: name, actor, respPort, peerPort }, at) => {
    const owned = directories.filter((one) => one.clusterId === newest.clusterId && one.actor === actor);
    // Of a directory and its copy, only the name can tell which one is in use.
    const own = owned.length === 1 ? owned[0] : owned.find(({ path }) => path === join(data, name));
    return own === undefined ? [] : [{ name, directory: own.path, index: nodes + at, respPort, peerPort }];
  });
  return {
    members: [...staying, ...found],
    removed: founders.map(({ name }) => name).filter((name) => current.every(({ node }) => node !== name)),
    missing: added.map(({ node }) => node).filter((node) => found.every(({ name }) => name !== node)),
  };
}

/**
 * Starts at the founders' directories, and follows only the members that they list. Others may be left over from an
 * earlier ring, which had the same cluster id. Without any founder's directory, the ring is new, unless all have left.
 */
function newestDirectory(directories: readonly Directory[], founders: readonly DevMember[]): Directory | undefined {
  const newestOf = (some: readonly Directory[]): Directory | undefined => some.toSorted((a, b) => b.epoch - a.epoch)[0];
  const hasNoFounder = ({ changedMembers }: Directory): boolean =>
    changedMembers?.every(({ actor }) => actor > founders.length) === true;
  let newest =
    newestOf(directories.filter(({ path }) => founders.some(({ directory }) => directory === path))) ??
    newestOf(directories.filter(hasNoFounder));
  while (newest !== undefined) {
    const { clusterId, epoch, changedMembers = [] } = newest;
    const listed = directories.filter(
      (one) => one.clusterId === clusterId && changedMembers.some(({ actor }) => actor === one.actor),
    );
    const next = newestOf(listed);
    if (next === undefined || next.epoch <= epoch) break;
    newest = next;
  }
  return newest;
}

/** Returns `undefined` if `path` is not a member's directory, or is unreadable. A founder reports that as it starts. */
function readDirectory(path: string): Directory | undefined {
  const stored = fallbackOn([DamageError, DiskError, UnknownFormatError], undefined, () =>
    readStoredMember(new ReadOnlyDisk(path)),
  );
  return stored && { ...stored, path };
}

export function namesIn(directory: string): string[] {
  return fallbackOnCodes(['ENOENT', 'ENOTDIR'], [], () => readdirSync(directory));
}
