/**
 * Runs the periodic round, and sends the heartbeats that feed the failure detector. They go only to peers with recent
 * traffic or an unanswered request.
 */
import type { Clock, Timer } from '@torc/base/ports/clock';
import type { Connection, PeerIdentity } from '@torc/base/ports/transport';
import type { PeerSilenceDetector } from '@torc/cluster/failure/detector';
import { ROUND_MS } from '@torc/cluster/gossip/gossip';
import type { HeartbeatMessage } from '@torc/wire/peer/messages';
import type { HybridTimestampSource } from '@torc/node/time/hybrid-timestamp-source';
import type { PeerHandlers } from './peer-handlers.ts';
import type { RingView } from '../membership/ring-view.ts';
import type { MessageIo } from './message-io.ts';
import { type Link, recordProgress } from './outgoing-links.ts';

/** A message that grows by this much in a round is arriving over a link that works, however slowly. */
const MIN_PROGRESS_BYTES = 4096;

export interface HeartbeatsDeps {
  readonly clock: Clock;
  readonly ring: RingView;
  readonly stamps: HybridTimestampSource;
  readonly detector: PeerSilenceDetector;
  readonly identity: PeerIdentity;
  readonly handlers: PeerHandlers;
  readonly io: MessageIo;
  readonly links: ReadonlyMap<number, Link>;
  /** The connections on which the peers send their heartbeats. */
  incoming(): Iterable<Connection>;
}

export class Heartbeats {
  readonly #deps: HeartbeatsDeps;
  /** Each connection's `partialBytes` in the previous round. */
  readonly #partialBytes = new WeakMap<Connection, number>();
  #round: Timer | undefined;

  constructor(deps: HeartbeatsDeps) {
    this.#deps = deps;
  }

  /** Starts the rounds. */
  schedule(): void {
    const { clock, detector, links } = this.#deps;
    detector.tick(clock.monotonicMs());
    this.#round = clock.setTimer(ROUND_MS, () => {
      this.schedule();
      const nowMs = clock.monotonicMs();
      this.#noteProgress(nowMs);
      for (const link of links.values()) {
        // A busy peer's own heartbeats may be queued behind a large message, so it cannot ask for signs of life.
        if (detector.busy.isBusy(link.actor, nowMs)) link.isWanted = true;
        if (!link.isOpen || detector.hasPendingRequest(link.actor)) this.send(link);
      }
      this.#deps.handlers.round();
      // Skip the heartbeat for a peer that has an outstanding gossip ping, which serves the same purpose.
      for (const link of links.values()) {
        // The answer to a ping does not test this node's link, so a quiet link still needs its own heartbeat.
        const isUntested = link.askedMs > nowMs && nowMs - link.answeredMs > ROUND_MS;
        if (link.isWanted && (isUntested || !detector.hasPendingRequest(link.actor))) this.send(link);
        link.isWanted = false;
      }
    });
  }

  send(link: Link): void {
    const nowMs = this.#deps.clock.monotonicMs();
    this.#deps.detector.recordRequest(link.actor, nowMs);
    link.askedMs = Math.min(link.askedMs, nowMs);
    if (link.connection === undefined || !link.isOpen) return;
    if (this.#deps.io.send(link.connection, this.#ownBeat())) link.beatsSent += 1;
  }

  answer(connection: Connection, isProgress = false): void {
    this.#deps.io.send(connection, { ...this.#ownBeat(), kind: 'beat-answer', isProgress });
  }

  close(): void {
    this.#round?.cancel();
  }

  /** Records the progress of the large messages that are arriving, and reports it to their senders. */
  #noteProgress(nowMs: number): void {
    const { detector, links } = this.#deps;
    const incoming = new Set(this.#deps.incoming());
    for (const link of links.values()) {
      const { connection } = link;
      if (connection === undefined) continue;
      const isShared = incoming.delete(connection);
      if (!this.#hasProgressed(connection)) continue;
      recordProgress(link, nowMs);
      detector.recordMessage(link.actor, nowMs);
      if (isShared) this.answer(connection, true);
    }
    for (const connection of incoming) if (this.#hasProgressed(connection)) this.answer(connection, true);
  }

  #hasProgressed(connection: Connection): boolean {
    const [before, now] = [this.#partialBytes.get(connection) ?? 0, connection.partialBytes ?? 0];
    if (now !== before) this.#partialBytes.set(connection, now);
    return now - (now < before ? 0 : before) >= MIN_PROGRESS_BYTES;
  }

  #ownBeat(): HeartbeatMessage {
    const { clock, stamps, ring, identity } = this.#deps;
    const lagMs = Math.min(Math.floor(clock.lagMs()), 0xffffffff);
    const nowMs = Math.floor(clock.monotonicMs());
    return { kind: 'beat', stamp: stamps.last, epoch: ring.epoch, boot: identity.boot, lagMs, nowMs };
  }
}
