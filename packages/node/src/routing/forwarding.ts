/** Batches forwarded commands and their results during a turn, and sends them in few messages at its end. */
import type { Clock } from '@torc/base/ports/clock';
import type { StampSource } from '../time/stamp-source.ts';
import type { Peers } from '../peers/peers.ts';
import { encodeCommands, encodeResults, HEAD_BYTES, type SentCommand, type SentEnd } from './command-codec.ts';

/** The approximate size limit of a message. A larger item is sent alone. */
const MESSAGE_BYTES = 512 * 1024;

/** The assumed minimum speed of a peer's clock, relative to this node's. */
const MIN_RATE = 0.99;

export interface ForwardingParts {
  readonly clock: Clock;
  readonly peers: Pick<Peers, 'send' | 'sendBack'>;
  readonly stamps: Pick<StampSource, 'last'>;
  readonly life: number;
}

/** The commands of one turn for one node. */
interface Leaving {
  readonly sinceMs: number;
  readonly commands: SentCommand[];
}

export class Forwarding {
  readonly clocks: PeerClockBounds = new PeerClockBounds();
  readonly #parts: ForwardingParts;
  readonly #leaving = new Map<number, Leaving>();
  readonly #results = new Map<number, SentEnd[]>();

  constructor(parts: ForwardingParts) {
    this.#parts = parts;
  }

  send(to: number, command: SentCommand, nowMs: number): void {
    const leaving = this.#leaving.get(to);
    if (leaving === undefined) this.#leaving.set(to, { sinceMs: nowMs, commands: [command] });
    else leaving.commands.push(command);
  }

  answer(to: number, end: SentEnd): void {
    const results = this.#results.get(to);
    if (results === undefined) this.#results.set(to, [end]);
    else results.push(end);
  }

  lost(node: number): void {
    this.#leaving.delete(node);
    this.clocks.forget(node);
  }

  left(node: number): void {
    this.#results.delete(node);
  }

  /** `onUnsent` is given commands for which the connection had no room. Ends wait for room. */
  flush(onUnsent: (to: number, commands: readonly SentCommand[]) => void): void {
    const { clock, life, peers, stamps } = this.#parts;
    for (const [to, { commands, sinceMs }] of this.#leaving) {
      this.#leaving.delete(to);
      const sentMs = Math.floor(this.clocks.at(to, sinceMs));
      const unsent = sendAll(commands, (some) => {
        const body = encodeCommands({ type: 'commands', life, sentMs, commands: some });
        return peers.send(to, { kind: 'run', stamp: stamps.last, body });
      });
      if (unsent.length > 0) onUnsent(to, unsent);
    }
    for (const [to, results] of this.#results) {
      const unsent = sendAll(results, (some) => {
        const body = encodeResults({ type: 'results', nowMs: Math.floor(clock.monotonicMs()), results: some });
        return peers.sendBack(to, { kind: 'run', stamp: stamps.last, body });
      });
      if (unsent.length > 0) this.#results.set(to, unsent);
      else this.#results.delete(to);
    }
  }
}

/** Sends the items in batches. Returns those that were not sent. */
function sendAll<T extends SentCommand | SentEnd>(items: readonly T[], send: (some: readonly T[]) => boolean): T[] {
  let [from, bytes] = [0, 0];
  for (let at = 0; at < items.length; at += 1) {
    const item: SentCommand | SentEnd = items[at] as T;
    bytes += HEAD_BYTES + ('body' in item ? item.body : item.reply).length;
    if (bytes < MESSAGE_BYTES && at + 1 < items.length) continue;
    if (!send(items.slice(from, at + 1))) break;
    [from, bytes] = [at + 1, 0];
  }
  return items.slice(from);
}

/**
 * Lower bounds of the monotonic clocks of peers. A forwarded command says by its receiver's own clock when it was sent,
 * so a leader can tell one that was under way for too long, however the wall clocks differ.
 */
class PeerClockBounds {
  readonly #readings = new Map<number, { readonly theirsMs: number; readonly oursMs: number }>();

  /** A time that the peer's clock has passed; 0 before the peer told any. */
  at(node: number, nowMs: number): number {
    const readings = this.#readings.get(node);
    return readings === undefined ? 0 : readings.theirsMs + MIN_RATE * (nowMs - readings.oursMs);
  }

  heard(node: number, theirsMs: number, nowMs: number): void {
    if (theirsMs > this.at(node, nowMs)) this.#readings.set(node, { theirsMs, oursMs: nowMs });
  }

  /** The next connection may reach another process, with another clock. */
  forget(node: number): void {
    this.#readings.delete(node);
  }
}
