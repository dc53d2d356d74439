/** Checks the collections in the data directory of a stopped node, for `torc fsck`. */
import { assert } from '@torc/base/assert';
import type { Disk } from '@torc/base/ports/disk';
import { checkCollectionsInRecords, type CollectionIntegrityReport } from '@torc/node/collector/check-collections';
import { IDENTITY_FILE } from '@torc/ring/membership/identity-file';
import { FORMAT_VERSION_WITH_COLLECTIONS } from '@torc/storage/commit-log/frame';
import { withOfflineRecordReader } from '@torc/storage/inspect/offline-records';
import { NativeCompressor } from '../ports/compressor-native.ts';
import { SystemRandom } from '../ports/random-system.ts';

export interface StoredCollectionsReport extends CollectionIntegrityReport {
  /** Whether the directory belongs to a ring member, whose replicas may be incomplete. */
  readonly isMember: boolean;
}

/** Throws a `DamageError` or a `DiskError` if the records cannot be read. */
export function checkStoredCollections(disk: Disk): StoredCollectionsReport {
  const ports = { disk, compressor: new NativeCompressor(), random: new SystemRandom() };
  const report = withOfflineRecordReader(ports, (records): CollectionIntegrityReport => {
    // A directory raises its version before it stores its first collection.
    if (records.logVersion < FORMAT_VERSION_WITH_COLLECTIONS)
      return { collections: 0, pages: 0, broken: [], unreachable: [] };
    return checkCollectionsInRecords({
      open: () => records.open(),
      provide: () => assert(false, 'an offline cursor loads its own blocks'),
    });
  });
  return { ...report, isMember: disk.list('').includes(IDENTITY_FILE) };
}
