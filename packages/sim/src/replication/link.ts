/**
 * A connection between two nodes. Messages travel as bytes, in order. When it breaks, some messages in flight are lost,
 * and the others may still arrive while a newer connection is in use.
 */
import { decodeReplicationMessage, encodeReplicationMessage } from '@torc/cluster/replication/codec/codec';
import type { Message } from '@torc/cluster/replication/messages';
import type { SimRandom } from '../random.ts';

export interface OneWayLink {
  readonly from: number;
  readonly to: number;
  readonly queue: Uint8Array[];
  isBroken: boolean;
}

export class SimNetworkLinks {
  readonly #random: SimRandom;
  #pipes: OneWayLink[] = [];
  /** Messages that were already delivered, kept so that they can be delivered again as duplicates. */
  readonly #late: OneWayLink[] = [];

  constructor(random: SimRandom) {
    this.#random = random;
  }

  connect(a: number, b: number): void {
    this.#pipes.push({ from: a, to: b, queue: [], isBroken: false }, { from: b, to: a, queue: [], isBroken: false });
  }

  /** Breaks the connection between two nodes. Returns false if they were not connected. */
  break(a: number, b: number): boolean {
    let found = false;
    for (const pipe of this.#pipes) {
      if (pipe.isBroken || !((pipe.from === a && pipe.to === b) || (pipe.from === b && pipe.to === a))) continue;
      pipe.isBroken = true;
      pipe.queue.length = this.#random.below(pipe.queue.length + 1);
      found = true;
    }
    return found;
  }

  isConnected(a: number, b: number): boolean {
    return this.#pipes.some(({ from, to, isBroken }) => from === a && to === b && !isBroken);
  }

  send(from: number, to: number, message: Message): void {
    const open = this.#pipes.find((pipe) => pipe.from === from && pipe.to === to && !pipe.isBroken);
    open?.queue.push(encodeReplicationMessage(message));
  }

  /** Drops the messages in flight to a stopped node. */
  forget(to: number): void {
    this.#pipes = this.#pipes.filter((pipe) => pipe.to !== to || !pipe.isBroken);
  }

  /** Takes the next deliverable message from a random connection. */
  take(mayArrive: (pipe: OneWayLink) => boolean): { readonly pipe: OneWayLink; readonly message: Message } | undefined {
    if (this.#random.chance(0.01)) this.#pipes.push(...this.#late.splice(0, 1));
    this.#pipes = this.#pipes.filter(({ isBroken, queue }) => !isBroken || queue.length > 0);
    const ready = this.#pipes.filter((pipe) => pipe.queue.length > 0 && mayArrive(pipe));
    if (ready.length === 0) return undefined;
    const pipe = this.#random.pick(ready);
    const bytes = pipe.queue.shift() as Uint8Array;
    const message = decodeReplicationMessage(bytes);
    if (message.type === 'hints' && this.#random.chance(0.05))
      this.#late.push({ ...pipe, queue: [bytes], isBroken: true });
    return { pipe, message };
  }
}
