/** The steps of a member's start that use the disk. They run before its parts are composed. */
import { DiskError } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';
import type { Random } from '@torc/base/ports/random';
import { DiskReserve } from '@torc/storage/disk-reserve';
import { isCheckpoint } from '@torc/storage/maintenance/checkpoint';
import type { NodeBootCountAndBootId } from '@torc/wire/peer/messages';
import type { JoiningNode, Membership, RingEntry } from '@torc/node/ring-entry';
import { sleep } from '@torc/node/time/sleep';
import { type ClusterFiles, openClusterFiles } from './membership/cluster-files.ts';
import { Isolation } from './membership/isolation.ts';
import { resetReplicationState } from './replication/replica-store/reset-state.ts';
import type { RingOptions } from './ring-parts.ts';

/** The state of a starting node after its storage has been opened and the current boot has been recorded on disk. */
export interface OpenedMember extends Pick<JoiningNode, 'node' | 'parts' | 'listener'> {
  readonly files: ClusterFiles;
  readonly start: NodeBootCountAndBootId;
  readonly isolation: Isolation;
  readonly random: Random;
  readonly disk: Disk;
}

export function ringEntryOf<Member extends Membership>(
  { actor, topology, boot = 1, withholdsFlags = false }: RingOptions,
  compose: (opened: OpenedMember) => Member,
): RingEntry<Member> {
  const open: RingEntry<Member>['open'] = async (ports, salvage) => {
    const { clock, disk, random } = ports;
    const files = await openClusterFiles(disk, topology, { actor, salvage, isCheckpoint: isCheckpoint(ports) });
    return async ({ node, parts, listener, isStandalone }) => {
      if (files.restored !== undefined) {
        resetReplicationState(parts, files.topology);
        files.restored.remove();
      }
      parts.stamps.enterRing();
      // After a restart, the hybrid logical clock starts ahead of the wall clock. A member waits here until the wall
      // clock has caught up. A running standalone node that is being converted to a member has not restarted, so it
      // does not wait.
      const delayMs = isStandalone ? 0 : parts.stamps.startDelayMs;
      if (delayMs > 0) await sleep(clock, delayMs);
      const start = { boot: node.identity.boot, bootId: random.fork('life').uint32() };
      const isolation = await Isolation.begin(disk, files.ownBoots, { actor, ...start });
      await files.ownBoots.add(start).catch((error: unknown) => {
        if (!(error instanceof DiskError && error.code === 'full' && new DiskReserve(disk).release())) throw error;
        return files.ownBoots.add(start);
      });
      if (parts.engine.isFull) parts.engine.parts.reserve.restoreLastPart();
      return () => compose({ node, parts, listener, files, start, isolation, random, disk });
    };
  };
  return { actor, topology, boot, withholdsFlags, open };
}
