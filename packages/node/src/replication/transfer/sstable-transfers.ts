/**
 * Implements the replication protocol's `TableTransferHost` interface, by combining the sender and the receiver of
 * SSTable transfers.
 */
import type { TableTransferHost, TableTransfer, TableTransferRequest } from '@torc/cluster/replication/changes';
import { overlap } from '../../store/ranges.ts';
import { SstableReceiver, type SstableReceiverParts } from './sstable-receiver.ts';
import { SstableSender, type SstableSenderParts } from './sstable-sender.ts';

export type SstableTransfersParts = SstableSenderParts & Omit<SstableReceiverParts, 'partitions'>;

export class SstableTransfers implements TableTransferHost {
  readonly sender: SstableSender;
  readonly receiver: SstableReceiver;
  readonly #parts: SstableTransfersParts;

  constructor(parts: SstableTransfersParts) {
    this.#parts = parts;
    this.sender = new SstableSender(parts);
    this.receiver = new SstableReceiver(parts);
    parts.peers.handlers.onRequest('put-slice', (from, request) => this.receiver.serve(from, request));
  }

  suit(follower: number): boolean {
    return this.sender.suit(follower);
  }

  send(order: TableTransferRequest): TableTransfer {
    return this.sender.send(order);
  }

  isInstalling(partition: number): boolean {
    const { range } = this.#parts.node.engine.parts.dropping;
    if (range === undefined || this.#parts.partitions().replicasOf(partition).length === 0) return false;
    const ranges = this.#parts.partitions().rangesOf(partition);
    return ranges.some((own) => overlap(own, range));
  }

  close(): void {
    this.sender.close();
    this.receiver.close();
  }
}
