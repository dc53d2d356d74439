/**
 * Sends the peers a stall warning before this node blocks its event loop, and records theirs in `StallWarningTracker`.
 *
 * 1. A warning is written to the sockets before the work begins. It is sent on every connection to a peer, because one
 *    of them may be occupied by a large message.
 * 2. A TLS connection accepts no write until the turn after its previous one. A peer that is reached over TLS therefore
 *    gets a further connection, which carries only warnings. So does a peer with one shared connection, from this
 *    node's first warning on.
 * 3. A warning is withdrawn once the work has ended and its messages are sent, so that a later failure is detected at
 *    the usual speed.
 */
import type { Clock } from '@torc/base/ports/clock';
import type { Connection } from '@torc/base/ports/transport';
import {
  type StallWarningTracker,
  estimateEventLoopStallMs,
  MAX_STALL_WARNING_DURATION_MS,
} from '@torc/cluster/failure/stall-warning-tracker';
import { encodeMessageInto, encodedMessageBytes } from '@torc/wire/peer/codec';
import type { StallWarningMessage } from '@torc/wire/peer/messages';
import type { HybridTimestampSource } from '@torc/node/time/hybrid-timestamp-source';
import type { RingView } from '../membership/ring-view.ts';
import { MIN_ANNOUNCED_BYTES } from './message-io.ts';
import type { Peers } from './peers.ts';

/** A warning is withdrawn after a whole interval of this length without large work. */
const REVIEW_MS = 200;

/** A connection with more queued bytes is still sending a large message. */
const MAX_IDLE_QUEUE_BYTES: number = 64 * 1024;

export interface EventLoopStallWarningExchangeDeps {
  readonly clock: Clock;
  readonly ring: Pick<RingView, 'actor' | 'others'>;
  readonly stamps: Pick<HybridTimestampSource, 'last'>;
  readonly peers: Pick<Peers, 'handlers' | 'connectionsTo' | 'sharesConnection' | 'connectBulk'>;
  readonly busy: StallWarningTracker;
}

export class EventLoopStallWarningExchange {
  /** Whether announced work continues in later turns. The warning is then not withdrawn, but it still expires. */
  hasPendingWork: () => boolean = () => false;
  readonly #deps: EventLoopStallWarningExchangeDeps;
  /** The connections that carry only warnings, by peer. */
  readonly #dedicated = new Map<number, Connection>();
  #sequence = 0;
  /** The size of the work in this event-loop turn so far. */
  #turnBytes = 0;
  #hasWorkedSinceReview = false;
  #isReviewScheduled = false;

  constructor(deps: EventLoopStallWarningExchangeDeps) {
    const { busy, clock, peers, ring } = deps;
    this.#deps = deps;
    peers.handlers.onMessage('busy', (from, { sequence, durationMs }) => {
      busy.note(from, sequence, durationMs, clock.monotonicMs());
    });
    peers.handlers.on('reached', (peer) => {
      busy.forget(peer);
      this.#connect(peer);
    });
    peers.handlers.on('lost', (peer) => {
      busy.forget(peer);
      this.#dedicated.get(peer)?.close();
    });
    peers.handlers.onRound(() => {
      for (const peer of ring.others) this.#connect(peer);
    });
  }

  /** Call before handling `bytes` in one turn. Sends a stall warning if the turn's work has become large. */
  announce(bytes: number): void {
    if (bytes < MIN_ANNOUNCED_BYTES) return;
    const { busy, clock, ring } = this.#deps;
    if (this.#turnBytes === 0) clock.onTurnEnd(this.#onTurnEnd);
    this.#turnBytes += bytes;
    const durationMs = estimateEventLoopStallMs(this.#turnBytes);
    if (durationMs === 0) return;
    this.#hasWorkedSinceReview = true;
    // A warning is renewed only when less than half of the needed time remains, which limits the number of warnings.
    if (busy.isBusy(ring.actor, clock.monotonicMs() + durationMs / 2)) return;
    // Over TLS, a second warning cannot be sent in this turn if the work grows, so the first allows for any size.
    const usesTls = [...this.#dedicated.values()].some(({ writesOncePerTurn }) => writesOncePerTurn === true);
    this.#send(usesTls ? MAX_STALL_WARNING_DURATION_MS : durationMs);
    this.#scheduleReview();
  }

  readonly #onTurnEnd = (): void => {
    this.#turnBytes = 0;
  };

  #scheduleReview(): void {
    if (this.#isReviewScheduled) return;
    this.#isReviewScheduled = true;
    this.#deps.clock.setTimer(REVIEW_MS, () => this.#review());
  }

  #review(): void {
    const { busy, clock, peers, ring } = this.#deps;
    const hasWorked = this.#hasWorkedSinceReview || this.hasPendingWork();
    this.#isReviewScheduled = false;
    this.#hasWorkedSinceReview = false;
    if (!busy.isBusy(ring.actor, clock.monotonicMs())) return;
    const connections = ring.others.flatMap((peer) => peers.connectionsTo(peer));
    if (hasWorked || connections.some(({ queuedBytes }) => queuedBytes > MAX_IDLE_QUEUE_BYTES)) this.#scheduleReview();
    else this.#send(0);
  }

  #send(durationMs: number): void {
    const { busy, clock, peers, ring, stamps } = this.#deps;
    this.#sequence += 1;
    const warning: StallWarningMessage = {
      kind: 'busy',
      stamp: stamps.last,
      sequence: this.#sequence,
      durationMs,
    };
    // The shared encoding buffer may hold the large message that is being announced.
    const bytes = new Uint8Array(encodedMessageBytes(warning));
    encodeMessageInto(warning, bytes, 0);
    busy.note(ring.actor, warning.sequence, durationMs, clock.monotonicMs());
    for (const peer of ring.others) {
      // A withdrawal is not urgent, and must not occupy the connection that the next warning needs.
      const dedicated = durationMs > 0 ? this.#dedicated.get(peer) : undefined;
      for (const connection of [dedicated, ...peers.connectionsTo(peer)]) {
        if (connection?.peer === undefined) continue;
        connection.send(bytes, 0, bytes.length, true);
        connection.push?.(true);
      }
    }
  }

  /** Opens the dedicated connection to a peer, if one is needed and missing. */
  #connect(peer: number): void {
    const { peers } = this.#deps;
    if (this.#dedicated.has(peer)) return;
    const usesTls = peers.connectionsTo(peer).some(({ writesOncePerTurn }) => writesOncePerTurn === true);
    if (!usesTls && (this.#sequence === 0 || !peers.sharesConnection(peer))) return;
    const connection = peers.connectBulk(peer, () => this.#dedicated.delete(peer));
    if (connection !== undefined) this.#dedicated.set(peer, connection);
  }
}
