/**
 * Records on disk since which boot this node has been *isolated*: no peer has accepted it, so none can have its hints.
 *
 * 1. The marker is durably removed before the node may send a hint. Without it, no earlier boot counts as isolated.
 * 2. An old copy of the disk brings the marker back, so a peer's list of boots must confirm it.
 */
import { DamageError, DiskError } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';
import { AtomicFile } from '@torc/node/documents/atomic-file';
import type { NodeBootCountAndBootId } from '@torc/wire/peer/messages';
import { decodeNodeBootList, encodeNodeBootList, isSameBoot, type NodeBoot } from './boot-list.ts';
import type { OwnBootHistory } from './own-boot-history.ts';

export class Isolation {
  readonly #marker: AtomicFile;
  #boots: readonly NodeBootCountAndBootId[];

  private constructor(marker: AtomicFile, boots: readonly NodeBootCountAndBootId[]) {
    this.#marker = marker;
    this.#boots = boots;
  }

  /** Continues the isolation of the previous boot, or begins one. `ownBoots` must already end with `start`. */
  static async begin(disk: Disk, ownBoots: OwnBootHistory, start: NodeBoot): Promise<Isolation> {
    const marker = new AtomicFile(disk, 'cluster/isolated');
    const first = firstBootIn(marker);
    const index = ownBoots.all.findIndex((boot) => isSameBoot(boot, first));
    if (index >= 0) return new Isolation(marker, ownBoots.all.slice(index));
    try {
      await marker.save(encodeNodeBootList({ wasAccepted: false, starts: [start] }));
    } catch (error) {
      // A missing marker is safe, so a full disk need not prevent the start.
      if (!(error instanceof DiskError)) throw error;
    }
    return new Isolation(marker, [start]);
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

function firstBootIn(marker: AtomicFile): NodeBoot | undefined {
  try {
    const bytes = marker.read();
    return bytes && decodeNodeBootList(bytes, marker.path).starts[0];
  } catch (error) {
    if (!(error instanceof DamageError)) throw error;
    return undefined;
  }
}
