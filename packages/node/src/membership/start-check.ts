/**
 * Detects a disk that went back in time. The node greets each peer, which replies with any start of this node that the
 * disk does not know. The node then has the voters mark all its replicas as rebuilding, and serves nothing until they
 * have (`recovery-status.ts`). Afterwards it stores those starts, so that the next start is not suspected.
 *
 * If a peer accepted this start and later knows one from another disk, a second process runs under this node's name.
 * That process has the member's newer votes and writes, so this one stops.
 */
import { DiskError } from '@torc/base/errors';
import { runAside } from '@torc/storage/run-aside';
import type { Greet, StartName } from '@torc/wire/peer/messages';
import type { Needs } from '../shared-parts.ts';
import type { AtomicFile } from './atomic-file.ts';
import { MARK } from './cluster-files.ts';
import type { Answer } from '../peers/peer-request.ts';
import type { PlacementRequests } from './placement-requests.ts';
import type { HeardStarts } from './heard-starts.ts';
import type { OwnStarts } from './own-starts.ts';
import { sameStart } from './start-list.ts';

/** Interval between checks for peers that were not greeted yet. */
const LOOK_MS = 250;
const GREET_WITHIN_MS = 2000;

/** Another process has started as this member since this one did. */
export class SupersededError extends Error {
  override readonly name = 'SupersededError';
}

export interface StartCheckParts extends Needs<'clock' | 'ring' | 'peers' | 'recoveryStatus'> {
  readonly heard: HeardStarts;
  readonly starts: OwnStarts;
  readonly requests: PlacementRequests;
  /** Exists while this disk may lack data and its replicas may not be marked as rebuilding yet. */
  readonly marker: AtomicFile;
  readonly start: StartName;
  /** Durably ensures that no forgotten dot is issued again or covered by an interval. False: retry later. */
  forgotDots(): boolean;
  /** Durably marks this node's copies as empty. False: retry later. */
  forgetCopies(): boolean;
  /** The node has to stop. Called at most once. */
  onSuperseded(error: SupersededError): void;
}

export class StartCheck {
  readonly #parts: StartCheckParts;
  readonly #greeted = new Set<number>();
  /** Peers that have accepted this start at any time. */
  readonly #acceptedBy = new Set<number>();
  /** By peer: the number of connections so far. */
  readonly #reached = new Map<number, number>();
  readonly #greeting = new Set<number>();
  /** Starts of this node that its disk does not know of. */
  #forgotten: StartName[] = [];
  /** All starts that peers have named and the disk did not know, also after they were added to it. */
  readonly #foreign: StartName[] = [];
  /** The newest epoch that a peer has reported. */
  #epoch = 0;
  /** The placement numbers were raised for the present doubt. */
  #isRaised = false;
  #isClearing = false;
  #isClosed = false;

  constructor(parts: StartCheckParts) {
    const { handlers } = parts.peers;
    this.#parts = parts;
    handlers.onRequest('greet', (from, request) => this.#serve(from, request));
    handlers.on('reached', (peer) => this.#onReached(peer));
  }

  begin(): void {
    this.#lookLater();
  }

  close(): void {
    this.#isClosed = true;
  }

  /** After a reconnect the peer may have a new disk, which does not know this start. */
  #onReached(actor: number): void {
    this.#reached.set(actor, (this.#reached.get(actor) ?? 0) + 1);
    this.#greeted.delete(actor);
    this.#greetOnce(actor);
  }

  #greetOnce(actor: number): void {
    if (this.#isClosed || this.#greeted.has(actor) || this.#greeting.has(actor)) return;
    this.#greeting.add(actor);
    void runAside(
      this.#parts.clock,
      this.#greet(actor).finally(() => this.#greeting.delete(actor)),
    );
  }

  /** Checks a peer's start against the last one known here. */
  async #serve(from: number, { boot, life, after }: Greet): Promise<Answer> {
    const { heard, ring } = this.#parts;
    try {
      const knows = await heard.record(from, { boot, life }, after);
      return { kind: 'greeted', epoch: ring.epoch, ...(knows === undefined ? {} : { knows }) };
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      return { kind: 'refused', code: 'disk-full', text: 'a start cannot be noted' };
    }
  }

  async #greet(actor: number): Promise<void> {
    const { peers, clock, start, recoveryStatus, starts, marker } = this.#parts;
    const reached = this.#reached.get(actor);
    let after: StartName | undefined;
    for (;;) {
      const greet = { kind: 'greet', ...start, ...(after === undefined ? {} : { after }) } as const;
      const reply = await peers.ask(actor, greet, clock.monotonicMs() + GREET_WITHIN_MS);
      if (this.#isClosed || typeof reply === 'string') return;
      // The peer has no objection, but no room to store this start. It is greeted again in the background.
      if (reply.kind === 'refused' && reply.code === 'disk-full') recoveryStatus.met(actor);
      if (reply.kind !== 'greeted') return;
      this.#epoch = Math.max(this.#epoch, reply.epoch);
      const { knows } = reply;
      if (knows === undefined) {
        this.#acceptedBy.add(actor);
        await starts.met();
        if (this.#reached.get(actor) === reached) this.#greeted.add(actor);
        recoveryStatus.met(actor);
        return;
      }
      if (this.#isForeign(knows) && this.#acceptedBy.has(actor)) return this.#stopSuperseded(actor);
      if (!starts.knows(knows) && recoveryStatus.isCleared) {
        // The copies were given up in this very start; only this peer's stamps are news.
        if (!this.#parts.forgotDots()) return;
        await starts.add(knows);
      } else if (!starts.knows(knows)) {
        // This repeats for as long as most voters are down, which may be days.
        if (!this.#forgotten.some((start) => sameStart(start, knows))) this.#forgotten.push(knows);
        recoveryStatus.suspect('forgot');
        // The next start may not meet any peer that knows of this.
        if (marker.read() === undefined) await marker.save(MARK);
        return;
      }
      after = knows;
    }
  }

  #isForeign(start: StartName): boolean {
    if (this.#foreign.some((foreign) => sameStart(foreign, start))) return true;
    if (this.#parts.starts.knows(start)) return false;
    this.#foreign.push(start);
    return true;
  }

  #stopSuperseded(witness: number): void {
    const { ring } = this.#parts;
    const [own, peer] = [ring.actor, witness].map((actor) => ring.nameOf(actor));
    this.close();
    this.#parts.onSuperseded(new SupersededError(`${peer} has met a newer start of ${own}`));
  }

  #lookLater(): void {
    const { clock, ring, peers, recoveryStatus } = this.#parts;
    clock.setTimer(LOOK_MS, () => {
      if (this.#isClosed) return;
      recoveryStatus.look();
      for (const actor of ring.others) if (peers.isConnected(actor)) this.#greetOnce(actor);
      if (recoveryStatus.isSuspect && !this.#isClearing) {
        this.#isClearing = true;
        void runAside(
          clock,
          this.#clear().finally(() => {
            this.#isClearing = false;
          }),
        );
      }
      this.#lookLater();
    });
  }

  /** Has the placement numbers raised and gives up the copies. The marker goes last, so a crash repeats all of it. */
  async #clear(): Promise<void> {
    const { ring, requests, recoveryStatus, starts, marker } = this.#parts;
    // The node that changes the topology knows the newest one that was heard of.
    if (ring.epoch < this.#epoch) return;
    const forgotten = this.#forgotten;
    this.#isRaised ||= await requests.make('rebuilding', []);
    if (!this.#isRaised || this.#isClosed || !this.#parts.forgotDots() || !this.#parts.forgetCopies()) return;
    for (const start of forgotten) await starts.add(start);
    // A peer that has told of another one meanwhile is not forgotten: it is greeted again.
    this.#forgotten = [];
    this.#greeted.clear();
    marker.remove();
    this.#isRaised = false;
    recoveryStatus.cleared();
  }
}
