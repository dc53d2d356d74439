/**
 * The file `cluster/topology` of a data directory: the newest topology that this node knows, in the bytes of its own
 * format. Enrolment writes the first one, a running member the newer ones (`./cluster-files.ts`).
 */
import { CodecError, DamageError } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';
import { decodeTopology } from '@torc/cluster/topology/codec';
import type { Topology } from '@torc/cluster/topology/topology';
import { PEER_LIMITS } from '@torc/wire/peer/limits';
import { readSmallFile } from './small-file.ts';

export const TOPOLOGY_FILE = 'cluster/topology';

/** `undefined`: there is none. A malformed file is a `DamageError`. */
export function readTopology(disk: Disk): Topology | undefined {
  return storedTopology(readSmallFile(disk, TOPOLOGY_FILE, PEER_LIMITS.documentBytes));
}

/** As `readTopology`, of the file's bytes. */
export function storedTopology(bytes: Uint8Array | undefined): Topology | undefined {
  if (bytes === undefined) return undefined;
  try {
    return decodeTopology(bytes);
  } catch (error) {
    if (!(error instanceof CodecError)) throw error;
    throw new DamageError(TOPOLOGY_FILE, 0, error.message);
  }
}
