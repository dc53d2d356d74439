/**
 * The file `cluster/topology` of a data directory, which holds the node's newest topology. `./enrol.ts` writes the
 * first version, and the running member writes later ones (`./cluster-files.ts`).
 */
import { CodecError, DamageError } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';
import { decodeTopology } from '@torc/cluster/topology/codec';
import type { Topology } from '@torc/cluster/topology/topology';
import { PEER_LIMITS } from '@torc/wire/peer/limits';
import { readSmallFile } from '@torc/node/documents/small-file';

export const TOPOLOGY_FILE = 'cluster/topology';

/** Returns `undefined` if the file does not exist. Throws a `DamageError` if it is malformed. */
export function readTopology(disk: Disk): Topology | undefined {
  return decodeTopologyFile(readSmallFile(disk, TOPOLOGY_FILE, PEER_LIMITS.documentBytes));
}

/**
 * Decodes the contents of the topology file. Returns `undefined` if there are none, and throws a `DamageError` if they
 * are malformed.
 */
export function decodeTopologyFile(bytes: Uint8Array | undefined): Topology | undefined {
  if (bytes === undefined) return undefined;
  try {
    return decodeTopology(bytes);
  } catch (error) {
    if (!(error instanceof CodecError)) throw error;
    throw new DamageError(TOPOLOGY_FILE, 0, error.message);
  }
}
