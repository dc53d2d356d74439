/**
 * A fake `ClientPlatform` with a manual clock and scripted nodes, for observing the client without sockets or real
 * waits.
 */
import assert from 'node:assert/strict';
import type { ClientSocket, ClientSocketEvents } from '@torc/wire/resp/client-connection';
import { PROTOCOL_ERROR, COMMAND_READY, RespDecoder } from '@torc/wire/resp/decoder';
import { DEFAULT_RESP_LIMITS } from '@torc/wire/resp/limits';
import type { ClientPlatform } from '../../src/connection/platform.ts';

/** A scripted response: a RESP reply, `BREAK` to close the connection, or `SILENCE`. */
export type ReplyScript = (args: readonly string[], address: string) => string;

interface FakeTimer {
  readonly dueMs: number;
  readonly callback: () => void;
}

export class FakePlatform implements ClientPlatform {
  nowMs = 0;
  /** Every command that came in: `address command arguments`. */
  readonly seen: string[] = [];
  /** Addresses that refuse connections. */
  readonly down = new Set<string>();
  /** Addresses whose packets are dropped, so that an attempt to connect times out. */
  readonly dropped = new Set<string>();
  /** The delay of the replies from an address. */
  readonly delaysMs = new Map<string, number>();
  readonly #script: ReplyScript;
  readonly #timers = new Set<FakeTimer>();
  #drawn = 0;
  dials = 0;

  constructor(script: ReplyScript) {
    this.#script = script;
  }

  readonly clock: ClientPlatform['clock'] = {
    monotonicMs: () => this.nowMs,
    setTimer: (delayMs, callback) => {
      const timer = { dueMs: this.nowMs + delayMs, callback };
      this.#timers.add(timer);
      return { cancel: () => void this.#timers.delete(timer) };
    },
  };

  dial(address: string, events: ClientSocketEvents): ClientSocket {
    this.dials += 1;
    const isDown = this.down.has(address);
    const decoder = new RespDecoder(DEFAULT_RESP_LIMITS);
    let isOver = false;
    const end = (why: string): void => {
      if (isOver) return;
      isOver = true;
      queueMicrotask(() => events.closed(why));
    };
    if (isDown) end('refused');
    else if (this.dropped.has(address)) this.clock.setTimer(3000, () => end('timed out'));
    else queueMicrotask(() => events.opened());
    const deliver = (reply: string): void => {
      const delayMs = this.delaysMs.get(address);
      const receive = (): void => (isOver ? undefined : events.data(Buffer.from(reply, 'latin1')));
      if (delayMs === undefined) queueMicrotask(receive);
      else this.clock.setTimer(delayMs, receive);
    };
    return {
      write: (bytes) => {
        let replies = '';
        decoder.feed(bytes);
        for (let got = decoder.next(); got === COMMAND_READY; got = decoder.next()) {
          const args = argumentsOf(decoder);
          this.seen.push([address, ...args].join(' '));
          const reply = isOver ? 'SILENCE' : this.#script(args, address);
          if (reply === 'BREAK') end('reset');
          else if (reply !== 'SILENCE') replies += reply;
        }
        if (replies !== '') deliver(replies);
        assert.notEqual(decoder.next(), PROTOCOL_ERROR, decoder.problem);
        decoder.keep();
      },
      destroy: () => end('destroyed'),
    };
  }

  freshBytes(count: number): Uint8Array {
    this.#drawn += 1;
    return new Uint8Array(count).fill(this.#drawn);
  }

  fraction(): number {
    return 0.5;
  }

  /** Advances the clock and fires timers until the work is done. */
  async drive<T>(work: Promise<T>, maxMs = 60_000): Promise<T> {
    let isDone = false;
    const done = (): void => {
      isDone = true;
    };
    void work.catch(() => undefined).finally(done);
    for (const endMs = this.nowMs + maxMs; ;) {
      for (let turn = 0; turn < 500 && !isDone; turn += 1) await Promise.resolve();
      if (isDone) return work;
      const next = [...this.#timers].sort((a, b) => a.dueMs - b.dueMs)[0];
      assert.ok(next !== undefined && next.dueMs <= endMs, `nothing more happens; seen: ${this.seen.join(' | ')}`);
      this.#timers.delete(next);
      this.nowMs = next.dueMs;
      next.callback();
    }
  }
}

function argumentsOf(decoder: RespDecoder): string[] {
  const { bytes, starts, ends, count } = decoder;
  return Array.from({ length: count }, (_, at) => Buffer.from(bytes.slice(starts[at], ends[at])).toString('latin1'));
}

/** Encodes a `CLUSTER SLOTS` reply. Each range is a first slot, a last slot and the addresses of its replicas. */
export function slotsReply(
  ranges: readonly (readonly [number, number, readonly string[]])[],
  zoneOf?: (host: string) => string,
): string {
  const one = ([from, to, replicas]: readonly [number, number, readonly string[]]): string => {
    const places = replicas.map((address) => {
      const [host = '', port = ''] = address.split(':');
      const zone = zoneOf?.(host);
      const metadata = zone === undefined ? '*0' : `*2\r\n$17\r\navailability-zone\r\n$${zone.length}\r\n${zone}`;
      return `*4\r\n$${host.length}\r\n${host}\r\n:${port}\r\n$2\r\nid\r\n${metadata}\r\n`;
    });
    return `*${2 + replicas.length}\r\n:${from}\r\n:${to}\r\n${places.join('')}`;
  };
  return `*${ranges.length}\r\n${ranges.map(one).join('')}`;
}
