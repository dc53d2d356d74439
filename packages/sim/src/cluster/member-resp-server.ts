/**
 * Runs the production RESP server inside one simulated process. The server opens no network port. Simulated clients
 * connect to it through in-memory sockets.
 */
import { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import type { Clock } from '@torc/base/ports/clock';
import { DEFAULT_RING_API_OPTIONS, RingApi } from '@torc/node/ring-api';
import type { RingMember } from '@torc/node/member';
import { RespServer } from '@torc/server/resp/resp-server';
import { DEFAULT_RESP_LIMITS } from '@torc/wire/resp/limits';
import type { SimRandom } from '../random.ts';
import { SimScriptWorkers } from '../script-workers.ts';

export const COMMAND_TIMEOUT_MS = 2500;

export class SimMemberRespServer {
  readonly resp: RespServer;
  readonly #ringOptions = { ...DEFAULT_RING_API_OPTIONS, deadlineMs: COMMAND_TIMEOUT_MS };

  constructor(member: RingMember, clock: Clock, random: SimRandom) {
    const ring = new RingApi(member, clock, this.#ringOptions);
    this.resp = new RespServer(member.node, clock, {
      host: 'sim',
      port: 0,
      maxConnections: Number.POSITIVE_INFINITY,
      limits: DEFAULT_RESP_LIMITS,
      version: 'sim',
      runId: 'sim',
      directory: '',
      sync: 'always',
      debugAllowed: false,
      saves: { list: () => Promise.resolve([]), remove: () => Promise.resolve() },
      random: () => random.fraction(),
      shutdown: () => {},
      memoryBytes: 0,
      scriptWorkers: new SimScriptWorkers(clock, random.fork('scripts')),
      ringHost: { ring, leaders: member.router, listed: [], placeOf: () => undefined },
    });
  }

  accept(socket: SimSocket): void {
    this.resp.accept(socket as unknown as Socket);
  }

  /**
   * Delivers request bytes to the server, and has it run them with the timeout `timeoutMs`. RESP has no per-command
   * timeout, so this changes the timeout of the whole node. If `timeoutMs` is shorter than the default, the default is
   * restored right after the delivery, so that other clients are not affected.
   */
  deliver(socket: SimSocket, bytes: Uint8Array, timeoutMs: number): void {
    if (socket.destroyed) return;
    this.#ringOptions.deadlineMs = timeoutMs;
    socket.emit('data', bytes);
    this.#ringOptions.deadlineMs = Math.max(timeoutMs, COMMAND_TIMEOUT_MS);
  }
}

/** The server's end of a connection. It is not a Node stream, because streams schedule work outside virtual time. */
export class SimSocket extends EventEmitter {
  readonly writableLength = 0;
  readonly writableNeedDrain = false;
  destroyed = false;
  /** Delivers a reply to the client immediately, without backpressure. */
  readonly write: (bytes: Uint8Array) => void;
  readonly #clock: Clock;

  constructor(clock: Clock, write: (bytes: Uint8Array) => void) {
    super();
    this.#clock = clock;
    this.write = write;
  }

  setNoDelay(): void {}

  /**
   * A real socket would stop reading here. This one need not, because a simulated client sends nothing while it waits
   * for replies.
   */
  pause(): void {}

  resume(): void {}

  end(): void {
    this.destroy();
  }

  destroy(): void {
    if (!this.destroyed) this.#clock.setTimer(0, () => this.emit('close'));
    this.destroyed = true;
  }
}
