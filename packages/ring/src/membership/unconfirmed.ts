/**
 * A directory is *unconfirmed* from its enrolment until its node first exchanges a greeting with another member. Until
 * then it can still enrol in another ring of the same members. A node with listed peers has neither voted nor stored a
 * replica by then. The only listed member serves at once, and loses those writes if it enrols again.
 */
import type { Disk } from '@torc/base/ports/disk';
import { encodeTopology } from '@torc/cluster/topology/codec';
import { AtomicFile } from '@torc/node/documents/atomic-file';
import { replaceSmallFile } from '@torc/node/documents/small-file';
import { PEER_BOOT_IDS_FILE, OWN_BOOT_HISTORY_FILE, VOTE_FILE } from './cluster-files.ts';
import type { EnrolOptions } from './enrol.ts';
import { firstTopology } from './first-topology.ts';
import { type DirectoryIdentity, readIdentity, writeIdentity } from './identity-file.ts';
import { decodeNodeBootList } from './boot-list.ts';
import { TOPOLOGY_FILE } from './topology-file.ts';

/** Returns the directory's identity if it is unconfirmed. Throws a `DamageError` if the identity is damaged. */
export function readIdentityIfNeverGreetedPeer(disk: Disk): DirectoryIdentity | undefined {
  const identity = readIdentity(disk);
  if (identity === undefined || new AtomicFile(disk, PEER_BOOT_IDS_FILE).read() !== undefined) return undefined;
  const starts = new AtomicFile(disk, OWN_BOOT_HISTORY_FILE).read();
  return starts !== undefined && decodeNodeBootList(starts, OWN_BOOT_HISTORY_FILE).wasAccepted ? undefined : identity;
}

/**
 * Enrols an unconfirmed directory in the expected ring. It keeps its actor number, which depends only on the members'
 * names, and its hints. After a crash between the two writes, the topology names the ring, and this must be repeated.
 */
export async function reenrolDirectoryInExpectedRing(
  disk: Disk,
  identity: DirectoryIdentity,
  expected: EnrolOptions,
): Promise<void> {
  const { clusterId, members } = expected;
  // The only listed member votes without meeting anyone. Its replicas are rebuilt, as after any lost disk.
  new AtomicFile(disk, VOTE_FILE).remove();
  await replaceSmallFile(disk, TOPOLOGY_FILE, encodeTopology(firstTopology(clusterId, members, expected)));
  await writeIdentity(disk, { ...identity, clusterId });
}
