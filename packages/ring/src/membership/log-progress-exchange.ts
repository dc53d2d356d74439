/**
 * Tells peers how much of this node's commit log is durable, and remembers what they tell in return. A copy of a disk
 * that was taken since the node's last start lists all its boots, so only this evidence reveals it.
 *
 * The evidence is kept in memory. Storing it would make each report cause a write, and so another report.
 */
import type { Engine } from '@torc/storage/engine';
import type { LogProgress } from '@torc/wire/peer/disk-messages';
import type { HybridTimestampSource } from '@torc/node/time/hybrid-timestamp-source';
import type { PickNodeDependencies } from '../shared-parts.ts';
import type { PeerBootIds } from './peer-boot-ids.ts';

/** Shorter than the delay of the heartbeat that follows a leader's last write, which therefore carries a report. */
const MIN_INTERVAL_MS = 20;

/** What this process has reported to one peer. */
export interface ReportedProgress {
  readonly connection: number;
  frame: number;
  sentMs: number;
  /** This node's stamp when it found the connection closed, or `Infinity` while the connection is open. */
  closedAtStamp: number;
}

export interface LogProgressExchangeDeps extends PickNodeDependencies<'peers'> {
  readonly engine: Engine;
  readonly stamps: HybridTimestampSource;
  readonly peerBoots: PeerBootIds;
  readonly bootId: number;
}

export class LogProgressExchange {
  readonly #deps: LogProgressExchangeDeps;
  readonly #reported = new Map<number, ReportedProgress>();
  readonly #received = new Map<number, LogProgress>();

  constructor(deps: LogProgressExchangeDeps) {
    const { peers, peerBoots, stamps } = deps;
    this.#deps = deps;
    peers.handlers.onMessage('progress', (from, progress) => {
      if (peerBoots.of(from)?.bootId === progress.bootId) this.#received.set(from, progress);
    });
    peers.handlers.on('lost', (peer) => {
      const reported = this.#reported.get(peer);
      if (reported?.closedAtStamp === Number.POSITIVE_INFINITY) reported.closedAtStamp = stamps.advance();
    });
  }

  receivedFrom(peer: number): LogProgress | undefined {
    return this.#received.get(peer);
  }

  reportedTo(peer: number): Readonly<ReportedProgress> | undefined {
    return this.#reported.get(peer);
  }

  /** The stamp since which no checked connection has been open, or `Infinity` while one is. */
  get allClosedAtStamp(): number {
    return Math.max(0, ...Array.from(this.#reported.values(), ({ closedAtStamp }) => closedAtStamp));
  }

  /** Starts the reports on a new connection. Call it once the peer's evidence, which they replace, has been checked. */
  resume(peer: number): void {
    const { connection = 0, frame = 0 } = this.#reported.get(peer) ?? {};
    // A batch that was only written can be lost in a power failure, which must not look like an old copy.
    if (this.#deps.engine.parts.tables.options.syncEveryMs > 0) return;
    const times = { sentMs: Number.NEGATIVE_INFINITY, closedAtStamp: Number.POSITIVE_INFINITY };
    this.#reported.set(peer, { connection: connection + 1, frame, ...times });
  }

  /** Call before a replication message is queued. The report travels on the same connection, in the same write. */
  beforeMessage(peer: number, isAck: boolean, nowMs: number): void {
    const reported = this.#reported.get(peer);
    if (reported?.closedAtStamp !== Number.POSITIVE_INFINITY || nowMs - reported.sentMs < MIN_INTERVAL_MS) return;
    const { bootId, engine, peers, stamps } = this.#deps;
    // A refused batch has a number, but no frame.
    const frame = engine.durableBatch - engine.refusedBatches;
    if (frame <= reported.frame) return;
    reported.frame = frame;
    reported.sentMs = nowMs;
    const message = { kind: 'progress', stamp: stamps.last, bootId, connection: reported.connection, frame } as const;
    if (isAck) peers.sendBack(peer, message);
    else peers.sendDeferred(peer, message);
  }
}
