/**
 * Keeps the replicas that a topology takes from this node, if that topology also has members that the node has never
 * heard of. Either the node was away while they joined, or it belongs to a false ring (`false-ring.ts`). Only those
 * members can tell, and they can be asked only after the adoption, which deletes the replicas.
 */
import { asciiBytes } from '@torc/base/bytes';
import { DiskError, Refusal } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';
import { memberOf, type Topology } from '@torc/cluster/topology/topology';
import { AtomicFile } from '@torc/node/documents/atomic-file';
import type { TorcNode } from '@torc/node/node';
import { manifestNumbers } from '@torc/storage/commit-log/names';
import { CHECKPOINTS_DIRECTORY } from '@torc/storage/maintenance/checkpoint';

const MARKER_FILE = 'cluster/provisional';

/** Whether `next` has members that `own` lacks, and may have moved replicas of `actor` away in the same step. */
export function movesReplicasToUnknownMembers(own: Topology, next: Topology, actor: number): boolean {
  if (memberOf(next, actor) === undefined || next.members.every((one) => one.actor < own.nextActor)) return false;
  if (next.partitionBits !== own.partitionBits) return true;
  const holds = ({ classes }: Topology, at: number, partition: number): boolean =>
    classes[at]?.placements[partition]?.replicas.some((one) => one.actor === actor) === true;
  return own.classes.some(({ placements }, at) =>
    placements.some((_, partition) => holds(own, at, partition) && !holds(next, at, partition)),
  );
}

export class ProvisionalCheckpoint {
  readonly #node: TorcNode;
  readonly #disk: Disk;
  /** Written before the checkpoint, and removed after it. */
  readonly #marker: AtomicFile;
  #marked: { readonly name: string; readonly firstActor: number } | undefined;

  constructor(node: TorcNode, disk: Disk) {
    this.#node = node;
    this.#disk = disk;
    this.#marker = new AtomicFile(disk, MARKER_FILE);
    const [, name, actor] = /^([\w-]+) (\d+)$/.exec(String.fromCodePoint(...(this.#marker.read() ?? []))) ?? [];
    if (name !== undefined) this.#marked = { name, firstActor: Number(actor) };
  }

  get name(): string | undefined {
    return this.#marked?.name;
  }

  /** Members from `firstActor` on are the unknown ones. A full disk gets no checkpoint: it needs the space. */
  async save(name: string, firstActor: number): Promise<void> {
    if (manifestNumbers(this.#files() ?? []).length > 0 || !this.#node.mayHaveKeys) return;
    try {
      this.#discard();
      await this.#marker.save(asciiBytes(`${name} ${firstActor}`));
      this.#marked = { name, firstActor };
      await this.#node.engine.checkpoint(name);
    } catch (error) {
      if (!(error instanceof DiskError || error instanceof Refusal)) throw error;
    }
  }

  /** Makes the checkpoint permanent. Throws a `DiskError`. */
  keep(): void {
    if (this.#marked === undefined) return;
    this.#marker.remove();
    this.#marked = undefined;
  }

  /** Deletes the checkpoint if `actor` is one of the unknown members, or if they have all left. */
  onAccepted(actor: number, { members, nextActor }: Topology): void {
    const firstActor = this.#marked?.firstActor ?? nextActor;
    if (firstActor >= nextActor) return;
    if (actor >= firstActor || members.every((one) => one.actor < firstActor)) this.#discard();
  }

  /** Leaves an empty folder, because a `Disk` cannot remove one. */
  #discard(): void {
    const [path, files] = [`${CHECKPOINTS_DIRECTORY}/${this.name}`, this.#files()];
    if (files !== undefined) {
      for (const file of files) this.#disk.remove(`${path}/${file}`);
      this.#disk.syncDirectory(path);
    }
    this.keep();
  }

  #files(): readonly string[] | undefined {
    const [disk, name] = [this.#disk, this.name];
    if (name === undefined || !disk.list('').includes(CHECKPOINTS_DIRECTORY)) return undefined;
    return disk.list(CHECKPOINTS_DIRECTORY).includes(name) ? disk.list(`${CHECKPOINTS_DIRECTORY}/${name}`) : undefined;
  }
}
