/**
 * Finds out how much of a connection's output the kernel still holds, so that a slow reader can be told from a stalled
 * one. The kernel asks for more output only when a third of its send buffer is free, which can take a megabyte.
 *
 * Node.js cannot query a socket's queue, so Linux's tables of TCP sockets are read, in the background and only while
 * clients are being watched. They have the receive queue of a client on the same host too.
 */
import { readFile } from 'node:fs/promises';
import type { Clock } from '@torc/base/ports/clock';
import type { SocketAddresses } from './client-socket.ts';

const TABLES = ['/proc/self/net/tcp', '/proc/self/net/tcp6'];

/** The local port, the remote port, the send queue and the receive queue of a socket whose queues are not empty. */
const ROW = /:(\w{4}) \w+:(\w{4}) \w\w (?!0{8}:0{8})(\w{8}):(\w{8}) /g;

/** Reading the tables takes at most this fraction of the time, because it gets slower with every socket. */
const MAX_READING_SHARE = 0.25;
const MAX_SAMPLE_AGE_MS = 500;

export class KernelSocketQueues {
  readonly #clock: Clock;
  /** Connections with the same two ports are added up. That can only make a stalled client look active. */
  #bytesByPorts: ReadonlyMap<number, number> = new Map();
  #sampledAtMs = Number.NEGATIVE_INFINITY;
  #nextSampleMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the bytes that the client had not read in the last sample, and starts the next sample if it is due. */
  unreadBytesOf(socket: SocketAddresses): number {
    const { localPort, remotePort } = socket;
    if (!isKernelSocket(socket) || localPort === undefined || remotePort === undefined) return 0;
    if (process.platform === 'linux' && this.#clock.monotonicMs() >= this.#nextSampleMs) void this.#sample();
    return this.#bytesByPorts.get(portsKey(localPort, remotePort)) ?? 0;
  }

  /** Whether the kernel hides the socket's progress: it is a Unix socket, or there is no recent sample. */
  hidesProgressOf(socket: SocketAddresses): boolean {
    if (!isKernelSocket(socket)) return false;
    return socket.localPort === undefined || this.#clock.monotonicMs() - this.#sampledAtMs > MAX_SAMPLE_AGE_MS;
  }

  async #sample(): Promise<void> {
    const beganMs = this.#clock.monotonicMs();
    this.#nextSampleMs = Number.POSITIVE_INFINITY;
    // The second table is missing without IPv6.
    const results = await Promise.allSettled(TABLES.map((path) => readFile(path, 'latin1')));
    const tables = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
    if (tables.length > 0) {
      this.#bytesByPorts = unreadBytesByPorts(tables.join(''));
      this.#sampledAtMs = this.#clock.monotonicMs();
    }
    this.#nextSampleMs = beganMs + (this.#clock.monotonicMs() - beganMs) / MAX_READING_SHARE;
  }
}

function isKernelSocket(socket: SocketAddresses): boolean {
  return '_handle' in socket;
}

function unreadBytesByPorts(table: string): Map<number, number> {
  const bytes = new Map<number, number>();
  const add = (key: number, more: number): unknown => bytes.set(key, (bytes.get(key) ?? 0) + more);
  for (const [, ...fields] of table.matchAll(ROW)) {
    const [local = 0, remote = 0, sending = 0, received = 0] = fields.map((field) => Number.parseInt(field, 16));
    add(portsKey(local, remote), sending);
    add(portsKey(remote, local), received);
  }
  return bytes;
}

function portsKey(senderPort: number, receiverPort: number): number {
  return senderPort * 2 ** 16 + receiverPort;
}
