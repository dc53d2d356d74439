/**
 * Implements the replication protocol's `SstableTransferHost` interface, by combining the sender and the receiver of
 * SSTable transfers.
 */
import type { SstableTransferHost, SstableTransfer, SstableTransferRequest } from '@torc/cluster/replication/changes';
import { keyRangesOverlap } from '@torc/node/store/ranges';
import type { EngineReplicaStore } from '../engine-replica-store.ts';
import { SstableReceiver, type SstableReceiverDeps } from './sstable-receiver.ts';
import { SstableSender, type SstableSenderDeps } from './sstable-sender.ts';

export interface SstableTransfersDeps extends SstableSenderDeps, Omit<SstableReceiverDeps, keyof SstableSenderDeps> {
  readonly store: Pick<EngineReplicaStore, 'isClearing'>;
}

export class SstableTransfers implements SstableTransferHost {
  readonly sender: SstableSender;
  readonly receiver: SstableReceiver;
  readonly #deps: SstableTransfersDeps;

  constructor(deps: SstableTransfersDeps) {
    this.#deps = deps;
    this.sender = new SstableSender(deps);
    this.receiver = new SstableReceiver(deps);
    deps.peers.handlers.onRequest('put-slice', (from, request) => this.receiver.serve(from, request));
  }

  suit(follower: number): boolean {
    return this.sender.suit(follower);
  }

  send(order: SstableTransferRequest): SstableTransfer {
    return this.sender.send(order);
  }

  isInstalling(partition: number): boolean {
    if (this.#deps.store.isClearing(partition)) return true;
    const { range } = this.#deps.node.engine.parts.dropping;
    if (range === undefined || this.#deps.partitions().replicasOf(partition).length === 0) return false;
    const ranges = this.#deps.partitions().rangesOf(partition);
    return ranges.some((own) => keyRangesOverlap(own, range));
  }

  close(): void {
    this.sender.close();
    this.receiver.close();
  }
}
