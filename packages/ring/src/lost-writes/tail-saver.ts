/**
 * Handles the writes of a replica's uncommitted tail that its new leader lacks. Such a write proves nothing, because it
 * may never have been committed. It is remembered for a minute, and saved as lost if some partition proves a loss. If
 * another replica has restarted since the write, it is also saved as *uncertain*.
 */
import type { Replica } from '@torc/cluster/replication/replica';
import type { CheckedWrite, MemberBoot } from '@torc/wire/peer/disk-messages';
import type { PickNodeDependencies } from '../shared-parts.ts';
import type { LostWritesFile } from './lost-writes-file.ts';
import type { PeerRestarts } from './peer-restarts.ts';
import type { StoredWrites } from './stored-writes.ts';

export const TAILS_KEPT_MS = 60_000;
const MAX_LINE_BYTES = 64 * 1024;
const MAX_KEPT_BYTES = 1024 * 1024;

export interface LeaderAnswer {
  readonly missing: readonly CheckedWrite[];
  readonly boots: readonly MemberBoot[];
}

export interface TailSaverDeps extends PickNodeDependencies<'clock' | 'peers' | 'ring'> {
  readonly stored: StoredWrites;
  readonly file: LostWritesFile;
  readonly uncertainFile: LostWritesFile;
  readonly restarts: PeerRestarts;
}

export class TailSaver {
  readonly #deps: TailSaverDeps;
  #tailLines: string[] = [];
  #tailsUntilMs = 0;
  #provedMs: number = Number.NEGATIVE_INFINITY;

  constructor(deps: TailSaverDeps) {
    this.#deps = deps;
  }

  async keepTail(replica: Replica, leader: number, { missing, boots }: LeaderAnswer): Promise<void> {
    const { clock, file } = this.#deps;
    const nowMs = clock.monotonicMs();
    if (nowMs - this.#provedMs < TAILS_KEPT_MS) return file.save(this.#deps.stored.linesOf(missing));
    if (missing.length === 0) return;
    if (nowMs >= this.#tailsUntilMs) this.#tailLines = [];
    this.#tailsUntilMs = nowMs + TAILS_KEPT_MS;
    let leftBytes = this.#tailLines.reduce((left, { length }) => left - length, MAX_KEPT_BYTES);
    for (const write of missing) {
      const line = leftBytes > 0 ? this.#deps.stored.lineOf(write, MAX_LINE_BYTES) : '';
      leftBytes -= line.length;
      if (line !== '') this.#tailLines.push(line);
    }
    await this.saveUncertain(replica, leader, missing, boots);
  }

  /** Saves the remembered tails: as lost if a loss is proven, and otherwise as uncertain. */
  saveKeptTails(hasProof: boolean): Promise<void> {
    const { clock, file, uncertainFile } = this.#deps;
    const nowMs = clock.monotonicMs();
    const lines = nowMs < this.#tailsUntilMs ? this.#tailLines : [];
    this.#tailLines = [];
    if (hasProof) this.#provedMs = nowMs;
    return (hasProof ? file : uncertainFile).save(lines.map((line) => () => line));
  }

  /** Saves the writes that another replica may have acknowledged and forgotten. `boots` are those of the answer. */
  saveUncertain(
    replica: Replica,
    leader: number,
    writes: readonly CheckedWrite[],
    boots: readonly MemberBoot[] | undefined,
  ): Promise<void> {
    const { peers, restarts, uncertainFile } = this.#deps;
    const others = otherReplicasOf(replica, this.#deps.ring.actor);
    const isUnknown = boots === undefined && others.some((actor) => actor !== leader && !peers.isConnected(actor));
    const uncertain = writes.filter(
      ({ dotStamp }) => isUnknown || others.some((actor) => restarts.hasRestarted(actor, dotStamp, boots ?? [])),
    );
    if (uncertain.length === 0) return Promise.resolve();
    return uncertainFile.save(this.#deps.stored.linesOf(uncertain));
  }
}

export function otherReplicasOf({ placement }: Replica, self: number): number[] {
  return placement.replicas.map(({ node }) => node).filter((actor) => actor !== self);
}
