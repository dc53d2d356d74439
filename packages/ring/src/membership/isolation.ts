/**
 * Lists on disk the boots in which this node has been *isolated*: no peer has accepted it, so none can have its hints.
 *
 * 1. The marker is durably removed before the node may send a hint. Without it, no earlier boot counts as isolated.
 * 2. An old copy of the disk brings the marker back, so a peer's list of boots must confirm it.
 * 3. A boot that the marker lacks ends the isolation. It may have shared the hints and left the marker in place.
 */
import { DamageError, DiskError } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';
import { AtomicFile } from '@torc/node/documents/atomic-file';
import type { NodeBootCountAndBootId } from '@torc/wire/peer/messages';
import { decodeNodeBootList, encodeNodeBootList, isSameBoot, type NodeBoot } from './boot-list.ts';
import { ISOLATED_FILE } from './cluster-files.ts';
import type { OwnBootHistory } from './own-boot-history.ts';

export class Isolation {
  readonly #marker: AtomicFile;
  #boots: readonly NodeBootCountAndBootId[];

  private constructor(marker: AtomicFile, boots: readonly NodeBootCountAndBootId[]) {
    this.#marker = marker;
    this.#boots = boots;
  }

  /**
   * Continues the isolation of the previous boot, or begins one. Call it before `start` is added to `ownBoots`, so that
   * a crash in between leaves no unlisted boot.
   */
  static async begin(disk: Disk, ownBoots: OwnBootHistory, start: NodeBoot): Promise<Isolation> {
    const marker = new AtomicFile(disk, ISOLATED_FILE);
    const listed = bootsIn(marker);
    const lastUnlisted = ownBoots.all.findLastIndex((own) => !listed.some((boot) => isSameBoot(boot, own)));
    const earlier = ownBoots.all.slice(lastUnlisted + 1).map(({ boot, bootId }) => ({ ...start, boot, bootId }));
    const starts = [...earlier, start];
    try {
      await marker.save(encodeNodeBootList({ wasAccepted: false, starts }));
    } catch (error) {
      // A missing marker is safe, so a full disk need not prevent the start.
      if (!(error instanceof DiskError)) throw error;
    }
    return new Isolation(marker, starts);
  }

  /** Whether the node has been isolated from the start of this boot until now. */
  includes(bootId: number): boolean {
    return this.#boots.some((boot) => boot.bootId === bootId);
  }

  /** Throws a `DiskError`, after which it must be repeated. */
  end(): void {
    if (this.#boots.length > 0) this.#marker.remove();
    this.#boots = [];
  }
}

function bootsIn(marker: AtomicFile): readonly NodeBoot[] {
  try {
    const bytes = marker.read();
    return bytes === undefined ? [] : decodeNodeBootList(bytes, marker.path).starts;
  } catch (error) {
    if (!(error instanceof DamageError)) throw error;
    return [];
  }
}
