/**
 * Detects that this node's disk was replaced or restored from an older copy.
 *
 * The node sends a startup handshake (`greet`) to each peer. The peer replies with the last boot of this node
 * that it has recorded. If this node's disk has no record of that boot, the disk has lost data. The node then requests
 * a topology change that marks all its replicas as rebuilding, and serves no data until that change is made
 * (`recovery-status.ts`). Afterwards it adds the missing boots to its disk, so that the same loss is not detected
 * again.
 *
 * A peer may first accept the current boot, and later report a boot from another disk. That means that a second
 * process is running under this node's name. The second process has the member's newer votes and writes, so this
 * process stops.
 */
import { DiskError } from '@torc/base/errors';
import { runInBackground } from '@torc/storage/background-errors';
import type { AnnounceNodeBootRequest, NodeBootCountAndBootId } from '@torc/wire/peer/messages';
import type { TorcNode } from '@torc/node/node';
import type { AtomicFile } from '@torc/node/documents/atomic-file';
import type { PickNodeDependencies } from '../shared-parts.ts';
import { MARKER_FILE_PLACEHOLDER_CONTENT } from './cluster-files.ts';
import type { ReplyBody } from '../peers/peer-request.ts';
import type { ReplicaStateChangeRequester } from './replica-state-change-requester.ts';
import type { FalseRingCheck } from './false-ring.ts';
import type { Isolation } from './isolation.ts';
import type { PeerBootIds } from './peer-boot-ids.ts';
import type { OwnBootHistory } from './own-boot-history.ts';
import { isSameBoot } from './boot-list.ts';
import { recordDataLoss } from './data-loss.ts';
import { forgetRestore } from './restore-record.ts';

/** Interval between checks for peers that have not accepted this node's current boot yet. */
const CHECK_INTERVAL_MS = 250;
const GREET_WITHIN_MS = 2000;

/** Another process has started as this member since this one did. */
export class ProcessSupersededError extends Error {
  override readonly name = 'ProcessSupersededError';
}

/** The machine was reverted to a snapshot that includes this process's memory, so its ids have been used before. */
export class ProcessRevertedError extends Error {
  override readonly name = 'ProcessRevertedError';
}

/** Receives the results of the startup handshake. */
export interface DiskHistoryListener {
  /**
   * The first peers to accept this disk know no earlier boot of the member. The node does not serve before the promise
   * has resolved. This can be called more than once, for example after a `DiskError`.
   */
  onFirstAccepted(node: TorcNode): Promise<void>;
  /** The node has saved the keys of a false ring in the checkpoint `path`, and is about to discard its replicas. */
  onFalseRingSaved(path: string, keys: number): void;
}

/** `unknown`: the peer did not answer, the hints could not be stored, or other peers must be asked first. */
export type DiskVerdict = 'current' | 'outdated' | 'reverted-with-memory' | 'unknown';

/** Finds the old copies that boots do not reveal. The promises reject if the disk is full. */
export interface DiskHistory {
  ask(peer: number): Promise<DiskVerdict>;
  /** Whether the peer's last answer had none of this disk's boots. */
  knowsNoBoot(peer: number): boolean;
  /** The boots of this node that the peer's last reply listed. Peers before protocol 6 are not asked. */
  bootsKnownTo(peer: number): readonly NodeBootCountAndBootId[] | undefined;
  /** Saves the writes that this node has accepted and not delivered. Returns their file, if there are any. */
  saveUndeliveredHints(): Promise<string | undefined>;
}

export interface StaleDiskCheckDeps extends PickNodeDependencies<'clock' | 'ring' | 'peers' | 'recoveryStatus'> {
  readonly node: TorcNode;
  readonly listener: DiskHistoryListener | undefined;
  readonly falseRing: FalseRingCheck;
  readonly peerBoots: PeerBootIds;
  readonly ownBoots: OwnBootHistory;
  readonly history: DiskHistory;
  readonly isolation: Isolation;
  readonly requests: ReplicaStateChangeRequester;
  /** See `lost-writes/fork-reporter.ts`. */
  readonly forks: { report(suspects: readonly number[]): void; send(): Promise<void> };
  /**
   * A file whose existence records that this disk may have lost data. It is removed once this node's replicas have been
   * marked as rebuilding.
   */
  readonly marker: AtomicFile;
  readonly start: NodeBootCountAndBootId;
  /**
   * Durably advances the logical clock past the timestamps of any writes that this node made before its disk was lost.
   * This keeps new writes from reusing those timestamps, and keeps their version vectors from claiming to include the
   * lost writes. Returns false if the call must be retried later.
   */
  skipLostStamps(): boolean;
  /** Durably marks this node's replicas as empty. Returns false if the call must be retried later. */
  markReplicasEmpty(): boolean;
  /** Called at most once, when this process is not the member's newest. This node must then stop. */
  onSuperseded(error: ProcessSupersededError | ProcessRevertedError): void;
}

export class StaleDiskCheck {
  readonly #deps: StaleDiskCheckDeps;
  readonly #greeted = new Set<number>();
  /** Peers that have accepted this node's current boot at any time. */
  readonly #acceptedBy = new Set<number>();
  /**
   * By peer, the boots that it knew when it first accepted this one. If it reports one of them later, it runs on an old
   * copy of its disk. That is assumed only once, so that two processes cannot keep replacing each other.
   */
  readonly #earlierBoots = new Map<number, readonly NodeBootCountAndBootId[]>();
  /** The number of connections made to each peer so far. */
  readonly #connectionCounts = new Map<number, number>();
  readonly #greeting = new Set<number>();
  /** Earlier boots of this node that peers remember but its disk does not. */
  #forgotten: NodeBootCountAndBootId[] = [];
  /**
   * The boots of this node that peers have reported and that were missing from this disk's list of boots. A boot stays
   * in this array even after it has been added to the list on disk.
   */
  readonly #foreign: NodeBootCountAndBootId[] = [];
  /** The highest topology version (epoch) that any peer has reported. */
  #epoch = 0;
  /**
   * Whether this node's data loss has been recorded in the topology. Recording it gives each of this node's partitions
   * a new version of its replica configuration.
   */
  #isLossRecorded = false;
  #isRecovering = false;
  #isClosed = false;

  constructor(deps: StaleDiskCheckDeps) {
    const { handlers } = deps.peers;
    this.#deps = deps;
    handlers.onRequest('greet', (from, request) => this.#serve(from, request));
    handlers.on('reached', (peer) => this.#onReached(peer));
  }

  begin(): void {
    this.#scheduleCheck();
  }

  close(): void {
    this.#isClosed = true;
  }

  /**
   * Repeats the startup handshake after a reconnect. The peer may have a new disk, and so no record of this node's
   * current boot.
   */
  #onReached(actor: number): void {
    this.#connectionCounts.set(actor, (this.#connectionCounts.get(actor) ?? 0) + 1);
    this.#greeted.delete(actor);
    this.#greetOnce(actor);
  }

  #greetOnce(actor: number): void {
    if (this.#isClosed || this.#greeted.has(actor) || this.#greeting.has(actor)) return;
    this.#greeting.add(actor);
    void runInBackground(
      this.#deps.clock,
      this.#greet(actor).finally(() => this.#greeting.delete(actor)),
    );
  }

  /**
   * Handles a peer's startup handshake (`greet`), and records the peer's current boot. If a different boot is already
   * recorded for the peer, the handshake must name that boot too. If it does not, nothing is recorded, and the reply
   * contains the recorded boot so that the peer can check its disk for it.
   */
  async #serve(from: number, { boot, bootId, after }: AnnounceNodeBootRequest): Promise<ReplyBody> {
    const { peerBoots, ring } = this.#deps;
    try {
      const knows = await peerBoots.record(from, { boot, bootId }, after);
      return { kind: 'greeted', epoch: ring.epoch, ...(knows === undefined ? {} : { knows }) };
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      return { kind: 'refused', code: 'disk-full', text: 'cannot save the restart counter of the peer to disk' };
    }
  }

  async #greet(actor: number): Promise<void> {
    const { peers, clock, start, recoveryStatus, ownBoots, history, marker, node, listener } = this.#deps;
    const reached = this.#connectionCounts.get(actor);
    if (!(await this.#checkHistory(actor))) return;
    let after: NodeBootCountAndBootId | undefined;
    let isPeerOutdated = false;
    for (;;) {
      const greet = { kind: 'greet', ...start, ...(after === undefined ? {} : { after }) } as const;
      const reply = await peers.ask(actor, greet, clock.monotonicMs() + GREET_WITHIN_MS);
      if (this.#isClosed || typeof reply === 'string') return;
      // A `disk-full` reply means that the peer has no objection to this node's disk, but has no space to record this
      // node's boot. Count the peer as having accepted the handshake. The handshake is retried in the background.
      if (reply.kind === 'refused' && reply.code === 'disk-full') this.#onAccepted(actor);
      if (reply.kind !== 'greeted') return;
      this.#epoch = Math.max(this.#epoch, reply.epoch);
      const { knows } = reply;
      if (knows === undefined) {
        const earlier = history.bootsKnownTo(actor) ?? (after === undefined ? [] : [after]);
        if (!this.#acceptedBy.has(actor)) this.#earlierBoots.set(actor, earlier);
        else if (isPeerOutdated) this.#earlierBoots.delete(actor);
        this.#acceptedBy.add(actor);
        const isConfirmed = recoveryStatus.confirmsNewDisk(this.#acceptedBy);
        const isFirst =
          isConfirmed && !ownBoots.wasAccepted && after === undefined && recoveryStatus.suspicionCount === 0;
        if (isFirst && listener !== undefined) await listener.onFirstAccepted(node);
        if (this.#isClosed) return;
        if (isConfirmed) await ownBoots.markAccepted();
        this.#onAccepted(actor);
        if (this.#connectionCounts.get(actor) === reached) this.#greeted.add(actor);
        return this.#deps.falseRing.onAccepted(actor);
      }
      if (this.#isForeign(knows) && this.#acceptedBy.has(actor)) {
        isPeerOutdated = this.#earlierBoots.get(actor)?.some((earlier) => isSameBoot(earlier, knows)) ?? false;
        if (!isPeerOutdated) return this.#stopSuperseded(actor);
      } else if (!ownBoots.knows(knows) && recoveryStatus.isCleared) {
        // The peer reports another boot of this node that is missing from this disk, which shows that the disk lost
        // data. This process has already discarded its replicas because of a data loss, so it does not do that again.
        // It only advances its logical clock and records the missing boot.
        if (!this.#deps.skipLostStamps()) return;
        await ownBoots.add(knows);
      } else if (!ownBoots.knows(knows)) {
        await this.#deps.falseRing.onObjection(actor, history.knowsNoBoot(actor));
        if (this.#isClosed) return;
        // Add the boot only if it is not listed yet. The handshake is repeated for as long as most of the members that
        // vote on the topology are down, which may be days, and reports the same boot each time.
        if (!this.#forgotten.some((start) => isSameBoot(start, knows))) this.#forgotten.push(knows);
        this.#suspect('forgot');
        // Record the data loss in a marker file. After a restart, this node may be unable to reach the peers that
        // detected the loss.
        if (marker.read() === undefined) await marker.save(MARKER_FILE_PLACEHOLDER_CONTENT);
        return;
      }
      after = knows;
    }
  }

  #onAccepted(actor: number): void {
    this.#deps.isolation.end();
    this.#deps.recoveryStatus.onAccepted(actor);
  }

  /** Returns whether the greeting may follow. */
  async #checkHistory(actor: number): Promise<boolean> {
    const { history, marker, ring } = this.#deps;
    const verdict = await history.ask(actor);
    if (this.#isClosed || verdict === 'unknown') return false;
    if (verdict === 'current') return true;
    this.#suspect(verdict);
    if (marker.read() === undefined) await marker.save(MARKER_FILE_PLACEHOLDER_CONTENT);
    if (verdict === 'outdated' || this.#isClosed) return !this.#isClosed;
    this.close();
    this.#deps.onSuperseded(new ProcessRevertedError(`${ring.nameOf(actor)} has seen a later state of this process`));
    return false;
  }

  /** A disk that has served with a peer before it is found outdated may have formed a second majority. */
  #suspect(why: string): void {
    const { forks, recoveryStatus, ring } = this.#deps;
    if (recoveryStatus.state === 'sound' && this.#acceptedBy.size > 0) forks.report([ring.actor]);
    recoveryStatus.suspect(why);
  }

  #isForeign(start: NodeBootCountAndBootId): boolean {
    if (this.#foreign.some((foreign) => isSameBoot(foreign, start))) return true;
    if (this.#deps.ownBoots.knows(start)) return false;
    this.#foreign.push(start);
    return true;
  }

  async #stopSuperseded(witness: number): Promise<void> {
    const { history, peers, ring } = this.#deps;
    const [own, peer] = [ring.actor, witness].map((actor) => ring.nameOf(actor));
    this.close();
    peers.close();
    let text = `${peer} has seen a newer process running as ${own}`;
    try {
      const file = await history.saveUndeliveredHints();
      if (file !== undefined) text += `, so the writes that this one has not delivered are saved in ${file}`;
    } finally {
      this.#deps.onSuperseded(new ProcessSupersededError(text));
    }
  }

  #scheduleCheck(): void {
    const { clock, ring, peers, recoveryStatus } = this.#deps;
    clock.setTimer(CHECK_INTERVAL_MS, () => {
      if (this.#isClosed) return;
      recoveryStatus.update();
      for (const actor of ring.others) if (peers.isConnected(actor)) this.#greetOnce(actor);
      if (recoveryStatus.isSuspect && !this.#isRecovering) {
        this.#isRecovering = true;
        void runInBackground(
          clock,
          this.#recoverFromLoss().finally(() => {
            this.#isRecovering = false;
          }),
        );
      }
      this.#scheduleCheck();
    });
  }

  /**
   * Recovers from a lost or stale disk: raises the replica configuration version of each of this node's partitions,
   * then discards the local replicas. The marker file that records the data loss is removed last, so that all steps are
   * repeated after a crash.
   */
  async #recoverFromLoss(): Promise<void> {
    const { node, ring, requests, recoveryStatus, ownBoots, marker } = this.#deps;
    // Wait until this node has the newest topology that any peer has reported. The request to rebuild this node's
    // replicas must be based on that topology.
    if (ring.epoch < this.#epoch || this.#deps.falseRing.isPending) return;
    const forgotten = this.#forgotten;
    await this.#deps.forks.send();
    this.#isLossRecorded ||= await requests.make('rebuilding', []);
    if (!this.#isLossRecorded || this.#isClosed || !this.#deps.skipLostStamps() || !this.#deps.markReplicasEmpty())
      return;
    if (!recordDataLoss(node.engine, ring.topology, ring.actor, node.wallMs()) || !forgetRestore(node.engine)) return;
    // A cleared node counts as accepted by all peers.
    this.#deps.isolation.end();
    for (const start of forgotten) await ownBoots.add(start);
    // Repeat the startup handshake with all peers. During the recovery above, a peer may have reported one more boot of
    // this node that is not recorded on this disk. The new handshake makes the peer report that boot again.
    this.#forgotten = [];
    this.#greeted.clear();
    marker.remove();
    this.#isLossRecorded = false;
    recoveryStatus.cleared();
  }
}
