/**
 * Streams of frames that may not begin yet: the peer has not accepted this node's disk, or its queue was full just now.
 */
import type { Leadership } from '@torc/cluster/leadership';
import type { Peers } from '../../peers/peers.ts';
import type { RecoveryStatus } from '../../store/recovery-status.ts';

export class WaitingStreams {
  readonly #peers: Peers;
  readonly #recoveryStatus: RecoveryStatus;
  /** By node: not before then. */
  readonly #dueMs = new Map<number, number>();

  constructor({ peers, recoveryStatus }: { readonly peers: Peers; readonly recoveryStatus: RecoveryStatus }) {
    this.#peers = peers;
    this.#recoveryStatus = recoveryStatus;
  }

  add(node: number, dueMs: number): void {
    this.#dueMs.set(node, dueMs);
  }

  has(node: number): boolean {
    return this.#dueMs.has(node);
  }

  begin(leadership: Leadership, nowMs: number): void {
    for (const [node, dueMs] of this.#dueMs) {
      if (nowMs < dueMs || !this.#recoveryStatus.isAcceptedBy(node)) continue;
      this.#dueMs.delete(node);
      if (this.#peers.isConnected(node)) leadership.connected(node);
    }
  }
}
