/**
 * One direction of a simulated connection. It has a bounded send queue, sends the queued data in packets, and
 * reassembles them at the other end.
 *
 * 1. Packets are numbered. A packet that arrives early waits for its predecessors, so data is delivered in order.
 * 2. The unacknowledged bytes never exceed the send window. Further data waits in the queue.
 * 3. A lost packet is retransmitted as long as the sending end is open. After that, it stays lost.
 *
 * The first item sent is a handshake message, which identifies the sender. The last is a close message, like a TCP FIN.
 * The code calls these the greeting and the farewell.
 */
import type { SimRandom } from '../random.ts';
import type { NetworkPath, DataPacket, PacketSource } from './path.ts';
import { MESSAGE_OVERHEAD_BYTES, type NetworkSettings } from './settings.ts';

/** The callbacks of a pipe's two ends. */
export interface PipeCallbacks {
  readonly isBulk: boolean;
  /** Whether the connection's handshake has progressed far enough for the pipe to send application messages. */
  mayFlow(): boolean;
  /** Called when data has been taken from the send queue for transmission. */
  flowed(): void;
  greeted(): void;
  /** Delivers a message, in order. Returns false if the receiving end is closed. */
  arrived(message: Uint8Array): boolean;
  closeArrived(): void;
  /** Called when all data, including the final close message (like a TCP FIN), has been acknowledged. */
  closeAcknowledged(): void;
  /** Called when the network rejects a packet, or the receiving end is closed. */
  refused(): void;
}

export interface PipeOptions {
  readonly path: NetworkPath;
  /** The network path in the opposite direction, which carries acknowledgements. */
  readonly back: NetworkPath;
  readonly settings: NetworkSettings;
  readonly random: SimRandom;
  readonly ends: PipeCallbacks;
}

type Item = 'greeting' | 'farewell' | Uint8Array;

interface PacketContent {
  /** The items that end in this packet. */
  readonly done: readonly Item[];
  readonly sizeBytes: number;
  /** The bytes of an unfinished message that this packet and its predecessors carry. */
  readonly partialBytes: number;
}

export class Pipe implements PacketSource {
  /** The bytes of an unfinished message that have reached the other end. */
  partialBytes = 0;
  readonly #parts: PipeOptions;
  readonly #queue: Item[] = ['greeting'];
  /** Bytes of the first queued message that have already been sent. */
  #leftBytes = 0;
  #queuedBytes = 0;
  #inFlightBytes = 0;
  #sent = 0;
  #delivered = 0;
  /** Packets that arrived out of order, by sequence number. */
  readonly #early: Map<number, PacketContent> = new Map();
  #isSevered = false;

  constructor(parts: PipeOptions) {
    this.#parts = parts;
  }

  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  /** Queues a message without copying it. The caller must pass its own copy. */
  push(message: Uint8Array): void {
    this.#queue.push(message);
    this.#queuedBytes += message.length + MESSAGE_OVERHEAD_BYTES;
  }

  queueClose(): void {
    this.#queue.push('farewell');
  }

  /** Starts transmitting the data in the send queue. */
  flow(): void {
    this.#parts.path.serve(this);
  }

  /** Called when the sending end closes: discards the queue and stops retransmissions. */
  sever(): void {
    this.#isSevered = true;
    this.#queue.length = 0;
    this.#leftBytes = 0;
    this.#queuedBytes = 0;
  }

  takePacket(): DataPacket | undefined {
    const { settings, ends, random } = this.#parts;
    if (this.#inFlightBytes >= settings.windowBytes) return undefined;
    const items = this.#takeItems();
    if (items === undefined) return undefined;
    const { sizeBytes } = items;
    const number = this.#sent++;
    this.#inFlightBytes += sizeBytes;
    const { cruelty } = settings;
    const isDelayed = ends.isBulk && random.chance(cruelty.bulkDelays);
    ends.flowed();
    return {
      sizeBytes,
      delayMs: isDelayed ? cruelty.bulkDelayMs * random.fraction() : 0,
      isWanted: () => true,
      isRetransmitted: () => !this.#isSevered,
      land: () => this.#land(number, items),
      refused: () => ends.refused(),
    };
  }

  /**
   * Dequeues the data for one packet: whole messages, plus as much of the next message as fits. Returns `undefined` if
   * nothing can be sent now.
   */
  #takeItems(): PacketContent | undefined {
    const { settings, ends } = this.#parts;
    const { packetBytes, cruelty } = settings;
    const done: Item[] = [];
    let sizeBytes = 0;
    while (sizeBytes < packetBytes) {
      const item = this.#queue[0];
      if (item === undefined || (item !== 'greeting' && !ends.mayFlow())) break;
      if (cruelty.piecemeal && done.length > 0) break;
      if (typeof item === 'string') {
        sizeBytes += MESSAGE_OVERHEAD_BYTES;
      } else {
        const restBytes = item.length + MESSAGE_OVERHEAD_BYTES - this.#leftBytes;
        const takenBytes = Math.min(restBytes, packetBytes - sizeBytes);
        sizeBytes += takenBytes;
        this.#queuedBytes -= takenBytes;
        this.#leftBytes = takenBytes < restBytes ? this.#leftBytes + takenBytes : 0;
        if (takenBytes < restBytes) break;
      }
      this.#queue.shift();
      done.push(item);
    }
    return sizeBytes === 0 ? undefined : { done, sizeBytes, partialBytes: this.#leftBytes };
  }

  #land(number: number, content: PacketContent): void {
    this.#early.set(number, content);
    let hasFarewell = false;
    for (;;) {
      const next = this.#early.get(this.#delivered);
      if (next === undefined) break;
      this.#early.delete(this.#delivered++);
      this.partialBytes = next.partialBytes;
      for (const item of next.done) {
        if (!this.#deliver(item)) return;
        hasFarewell ||= item === 'farewell';
      }
    }
    this.#parts.back.transmit({
      isWanted: () => !this.#isSevered,
      isRetransmitted: () => !this.#isSevered,
      land: () => this.#acknowledged(content.sizeBytes, hasFarewell),
    });
  }

  /** Delivers one item. If the receiving end is closed, sends a reset to the sender and returns false. */
  #deliver(item: Item): boolean {
    const { ends, back } = this.#parts;
    if (item === 'greeting') ends.greeted();
    else if (item === 'farewell') ends.closeArrived();
    else if (!ends.arrived(item)) {
      back.transmit({
        isWanted: () => !this.#isSevered,
        isRetransmitted: () => false,
        land: () => ends.refused(),
      });
      return false;
    }
    return true;
  }

  #acknowledged(sizeBytes: number, hasFarewell: boolean): void {
    this.#inFlightBytes -= sizeBytes;
    if (hasFarewell) this.#parts.ends.closeAcknowledged();
    else this.flow();
  }
}
