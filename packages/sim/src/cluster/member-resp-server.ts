/**
 * Runs the production RESP server inside one simulated process. The server opens no network port. Simulated clients
 * connect to it through in-memory sockets.
 */
import { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import type { Clock } from '@torc/base/ports/clock';
import { ClientAuthenticator } from '@torc/commands/admin/clients/client-authenticator';
import { SlotsScannedByThisNode } from '@torc/commands/routing/slots-scanned-by-this-node';
import { DEFAULT_RING_API_OPTIONS, RingApi } from '@torc/control/ring-api';
import type { RingMember } from '@torc/control/member';
import type { Users } from '@torc/server/acl/users';
import type { ServerRingAccess } from '@torc/server/admin/server-ring-access';
import { RespServer } from '@torc/server/resp/resp-server';
import type { RespServerOptions } from '@torc/server/resp/resp-server-options';
import { DEFAULT_RESP_LIMITS } from '@torc/wire/resp/limits';
import type { SimRandom } from '../random.ts';
import { SimScriptWorkers } from '../script-workers.ts';

export const COMMAND_TIMEOUT_MS = 2500;

export interface SimServerSettings
  extends Pick<RespServerOptions, 'clientScope' | 'latencyBudgetMs' | 'sentinelMinority'>,
    Partial<Pick<ServerRingAccess, 'keyScope' | 'multiOverSlots' | 'placeOf'>> {
  /** Default: `COMMAND_TIMEOUT_MS`. */
  readonly timeoutMs?: number;
}

export class SimMemberRespServer {
  readonly resp: RespServer;
  readonly ring: RingApi;
  readonly #timeoutMs: number;
  readonly #ringOptions = { ...DEFAULT_RING_API_OPTIONS };

  constructor(member: RingMember, clock: Clock, random: SimRandom, settings: SimServerSettings = {}, users?: Users) {
    const { timeoutMs = COMMAND_TIMEOUT_MS, keyScope = 'ring', placeOf = () => undefined, sentinelMinority } = settings;
    this.#timeoutMs = timeoutMs;
    this.#ringOptions.deadlineMs = timeoutMs;
    const [ring, leaders] = [new RingApi(member, clock, this.#ringOptions), member.router];
    this.ring = ring;
    member.node.uses.refusesCrossSlot = settings.multiOverSlots === 'refuse';
    const scanScope = keyScope === 'node' ? new SlotsScannedByThisNode({ leaders, ring }, clock) : undefined;
    this.resp = new RespServer(member.node, clock, {
      ...simulatedServerOptions(clock, random),
      ...(users && { access: new ClientAuthenticator(users, clock) }),
      sentinelMinority,
      latencyBudgetMs: settings.latencyBudgetMs,
      clientScope: settings.clientScope,
      ringHost: {
        ring,
        leaders,
        listed: [],
        placeOf,
        keyScope,
        multiOverSlots: settings.multiOverSlots,
        scanScope,
      },
    });
    member.begin(this.resp.runner);
    scanScope?.begin();
    void users?.join(member.users);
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
    this.#ringOptions.deadlineMs = Math.max(timeoutMs, this.#timeoutMs);
  }
}

/** Returns the options of a RESP server that has no port, directory or threads. */
export function simulatedServerOptions(clock: Clock, random: SimRandom): RespServerOptions {
  return {
    host: 'sim',
    port: 0,
    maxConnections: Number.POSITIVE_INFINITY,
    limits: DEFAULT_RESP_LIMITS,
    version: 'sim',
    runId: 'sim',
    directory: '',
    sync: 'always',
    debugAllowed: false,
    random: () => random.fraction(),
    shutdown: () => {},
    scriptWorkers: new SimScriptWorkers(clock, random.fork('scripts')),
  };
}

/** The server's end of a connection. It is not a Node stream, because streams schedule work outside virtual time. */
export class SimSocket extends EventEmitter {
  readonly writableLength = 0;
  readonly writableNeedDrain = false;
  destroyed = false;
  readonly #deliver: (bytes: Uint8Array) => void;
  readonly #clock: Clock;
  readonly #onDestroy: (() => void) | undefined;
  #isClosedByClient = false;

  /** `onDestroy` tells the client of the end. Unlike the event `close`, it is also called if the node was killed. */
  constructor(clock: Clock, write: (bytes: Uint8Array) => void, onDestroy?: () => void) {
    super();
    this.#clock = clock;
    this.#deliver = write;
    this.#onDestroy = onDestroy;
  }

  /** Passes a client's bytes to the server in its next turn. */
  receive(bytes: Uint8Array): void {
    this.#clock.setTimer(0, () => this.emit('data', bytes));
  }

  /** Delivers a reply to the client immediately, without backpressure. */
  write(bytes: Uint8Array): void {
    if (this.#isClosedByClient) this.destroy();
    else this.#deliver(bytes);
  }

  /** As with TCP, the server sees only the end of its input, until a reply makes the client reset the connection. */
  closeByClient(): void {
    this.#isClosedByClient = true;
    this.#clock.setTimer(0, () => this.destroyed || this.emit('end'));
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
    if (this.destroyed) return;
    this.destroyed = true;
    this.#clock.setTimer(0, () => this.emit('close'));
    this.#onDestroy?.();
  }
}
