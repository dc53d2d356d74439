/**
 * Stores the last known boot of each peer, to detect a peer whose disk was replaced or restored from a backup.
 *
 * Each node keeps a list of its own boots on its disk. When a peer reports a new boot, this node accepts it only if the
 * peer's list also contains the boot that is stored here. The list on a replaced or restored disk does not. The stored
 * boot is then kept, as evidence that the peer's disk is stale.
 *
 * The peer's earlier boots are stored too, so that a stale disk can tell which of its boots the ring has never known.
 */
import type { NodeBootCountAndBootId } from '@torc/wire/peer/messages';
import type { AtomicFile } from '@torc/node/documents/atomic-file';
import { decodeNodeBootList, encodeNodeBootList, isSameBoot } from './boot-list.ts';

export const BOOTS_PER_PEER = 32;

export class PeerBootIds {
  /** Called when a peer's new boot replaces an earlier one. */
  onRestart: (actor: number) => void = () => {};
  readonly #file: AtomicFile;
  /** The last boot of each list is the latest that was accepted. */
  readonly #boots = new Map<number, readonly NodeBootCountAndBootId[]>();
  readonly #offered = new Map<number, readonly NodeBootCountAndBootId[]>();
  /**
   * Incremented whenever a peer's stored boot changes in memory. `#savedVersion` is the value that it had at the last
   * durable save.
   */
  #version = 0;
  #savedVersion = 0;

  /** Loads the peers' last known boots from `file`. Throws a `DamageError` if the file is malformed. */
  constructor(file: AtomicFile) {
    this.#file = file;
    const bytes = file.read();
    if (bytes === undefined) return;
    for (const { actor, boot, bootId } of decodeNodeBootList(bytes, file.path).starts)
      this.#boots.set(actor, [...this.allOf(actor), { boot, bootId }]);
  }

  /** The last known boot of a peer. */
  of(actor: number): NodeBootCountAndBootId | undefined {
    return this.#boots.get(actor)?.at(-1);
  }

  allOf(actor: number): readonly NodeBootCountAndBootId[] {
    return this.#boots.get(actor) ?? [];
  }

  /** Notes the boots on a peer's disk. They are stored when its current boot is recorded. */
  offer(actor: number, boots: readonly NodeBootCountAndBootId[]): void {
    this.#offered.set(actor, boots);
  }

  /**
   * Replaces the boot that is stored for a peer with its current boot, `start`. Resolves to `undefined` once that is
   * durable.
   *
   * `after` is the earlier boot that the peer believes to be stored here. If some other boot is stored, neither `after`
   * nor `start`, it is left unchanged and returned. After a `DiskError`, `start` may or may not have been stored.
   */
  async record(
    actor: number,
    start: NodeBootCountAndBootId,
    after: NodeBootCountAndBootId | undefined,
  ): Promise<NodeBootCountAndBootId | undefined> {
    const known = this.of(actor);
    if (known !== undefined && !isSameBoot(known, start) && !isSameBoot(known, after)) return known;
    if (!isSameBoot(known, start)) {
      const listed = [...this.allOf(actor), ...(this.#offered.get(actor) ?? []), start];
      const distinct = listed.filter((one, at) => listed.findLastIndex((other) => isSameBoot(one, other)) === at);
      this.#boots.set(actor, distinct.slice(-BOOTS_PER_PEER));
      this.#version += 1;
      if (known !== undefined) this.onRestart(actor);
    }
    const version = this.#version;
    if (this.#savedVersion < version) {
      await this.#file.save(this.#bytes());
      this.#savedVersion = Math.max(this.#savedVersion, version);
    }
    return undefined;
  }

  #bytes(): Uint8Array {
    const starts = [...this.#boots].flatMap(([actor, boots]) => boots.map((start) => ({ actor, ...start })));
    return encodeNodeBootList({ wasAccepted: false, starts: starts.sort((a, b) => a.actor - b.actor) });
  }
}
