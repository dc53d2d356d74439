/**
 * One node of the baseline ("floor") cluster. It does only the minimum work that a replicated, durable command needs in
 * Node.js.
 *
 * A node forwards every client command to another node, which acts as the leader. The key determines which node that
 * is. For a SET, the leader appends the command to its own log, and sends it to the next two nodes in the ring, which
 * act as followers. The leader replies once it and one follower have synced their logs.
 *
 * I/O is batched. In each event-loop turn, a node syncs its log at most once. It writes to each socket at most once
 * before that sync, and once after it.
 *
 * Written values cannot be read back: a GET is answered with its key, padded to the size of a value. There are no
 * checksums, timers, elections or retries.
 *
 * A message between nodes starts with a 32-bit word, `number << 2 | type`. Unless the type is ACK, `number` bytes of
 * payload follow. Replies are sent in request order, so they need no request id.
 */
import type { Socket } from 'node:net';
import { commandEnd, isGet, isSet, keyHash, keyStart, OK, UNKNOWN_COMMAND } from './commands.ts';
import type { CommitLog } from './log.ts';
import { OutputBuffer } from './output-buffer.ts';

const FORWARD = 0;
const REPLY = 1;
const APPEND = 2;
/**
 * The message type of a follower's acknowledgement. An ACK carries the number of replicated writes that the follower
 * has synced to disk since its previous ACK.
 */
const ACK = 3;

interface Peer {
  readonly outbox: OutputBuffer;
  /** Commands that were forwarded to this peer and await its reply, oldest first. */
  readonly forwarded: Request[];
  /** Number of replicated writes received from this peer that are not yet synced to the local disk. */
  unsynced: number;
  /** Number of appends that this peer has acknowledged as synced. */
  acknowledged: number;
}

interface Request {
  readonly client: { readonly outbox: OutputBuffer; readonly requests: Request[] };
  /** The reply, buffered here if it arrives before the replies to the client's earlier commands. */
  reply: Buffer | undefined;
}

export class BaselineNode {
  readonly #log: Pick<CommitLog, 'append' | 'sync'>;
  /** The other nodes in ring order, beginning with this node's two followers. */
  readonly #peers: Peer[] = [];
  readonly #getReply: Buffer;
  readonly #valueStart: number;
  /**
   * Replies that are held back until a SET is committed, oldest first. This includes GET replies that are queued behind
   * a SET's reply. A reply is sent when the number of SETs that this node has committed reaches its `appended`.
   */
  readonly #held: { readonly to: Peer; readonly reply: Buffer; readonly appended: number }[] = [];
  readonly #unflushed: OutputBuffer[] = [];
  #appended = 0;
  #synced = 0;
  #isTurnEndScheduled = false;

  constructor(log: Pick<CommitLog, 'append' | 'sync'>, valueBytes: number) {
    this.#log = log;
    this.#getReply = Buffer.from(`$${valueBytes}\r\n${'x'.repeat(valueBytes)}\r\n`);
    this.#valueStart = this.#getReply.indexOf('x');
  }

  /** Adds the connection to another node. The caller must add all peers in ring order, before any client connects. */
  addPeer(socket: Socket): void {
    const peer: Peer = { outbox: this.#outboxOf(socket), forwarded: [], unsynced: 0, acknowledged: 0 };
    this.#peers.push(peer);
    readUnits(socket, messageEnd, (bytes, start, end) => this.#onMessage(peer, bytes, start, end));
  }

  addClient(socket: Socket): void {
    const client: Request['client'] = { outbox: this.#outboxOf(socket), requests: [] };
    readUnits(socket, commandEnd, (bytes, start, end) => {
      const leader = this.#peers[keyHash(bytes, start) % this.#peers.length] as Peer;
      const request: Request = { client, reply: undefined };
      client.requests.push(request);
      leader.forwarded.push(request);
      send(leader, FORWARD, bytes, start, end);
    });
  }

  #onMessage(from: Peer, bytes: Buffer, start: number, end: number): void {
    const word = bytes.readUInt32LE(start);
    const type = word & 3;
    if (type === FORWARD) this.#lead(from, bytes, start + 4, end);
    else if (type === REPLY) relayReply(from.forwarded.shift() as Request, bytes, start + 4, end);
    else if (type === APPEND) {
      this.#log.append(bytes, start + 4, end);
      from.unsynced += 1;
      this.#scheduleTurnEnd();
    } else {
      from.acknowledged += word >>> 2;
      this.#releaseCommitted();
    }
  }

  #lead(from: Peer, bytes: Buffer, start: number, end: number): void {
    if (isSet(bytes, start)) {
      this.#log.append(bytes, start, end);
      this.#appended += 1;
      send(this.#peers[0] as Peer, APPEND, bytes, start, end);
      send(this.#peers[1] as Peer, APPEND, bytes, start, end);
      this.#held.push({ to: from, reply: OK, appended: this.#appended });
      return;
    }
    const reply = isGet(bytes, start) ? this.#getReply : UNKNOWN_COMMAND;
    if (reply === this.#getReply) bytes.copy(reply, this.#valueStart, keyStart(bytes, start), end - 2);
    if (this.#held.length === 0) send(from, REPLY, reply, 0, reply.length);
    else this.#held.push({ to: from, reply: Buffer.from(reply), appended: this.#appended });
  }

  #releaseCommitted(): void {
    const acknowledged = Math.max((this.#peers[0] as Peer).acknowledged, (this.#peers[1] as Peer).acknowledged);
    const committed = Math.min(this.#synced, acknowledged);
    for (let next = this.#held[0]; next !== undefined && next.appended <= committed; next = this.#held[0]) {
      send(next.to, REPLY, next.reply, 0, next.reply.length);
      this.#held.shift();
    }
  }

  #outboxOf(socket: Socket): OutputBuffer {
    return new OutputBuffer(socket, (outbox) => {
      this.#unflushed.push(outbox);
      this.#scheduleTurnEnd();
    });
  }

  #scheduleTurnEnd(): void {
    if (!this.#isTurnEndScheduled) setImmediate(this.#endTurn);
    this.#isTurnEndScheduled = true;
  }

  /**
   * Runs at the end of an event-loop turn: sends buffered messages, syncs the log and acknowledges the synced writes.
   * Sending comes first, so that the followers sync their logs while this node syncs its own.
   */
  readonly #endTurn = (): void => {
    this.#flush();
    this.#log.sync();
    this.#synced = this.#appended;
    for (const peer of this.#peers) {
      if (peer.unsynced > 0) peer.outbox.addWord((peer.unsynced << 2) | ACK);
      peer.unsynced = 0;
    }
    this.#releaseCommitted();
    this.#flush();
    this.#isTurnEndScheduled = false;
  };

  #flush(): void {
    for (const outbox of this.#unflushed) outbox.flush();
    this.#unflushed.length = 0;
  }
}

function send({ outbox }: Peer, type: number, bytes: Buffer, start: number, end: number): void {
  outbox.addWord(((end - start) << 2) | type);
  outbox.add(bytes, start, end);
}

function relayReply(request: Request, bytes: Buffer, start: number, end: number): void {
  const { outbox, requests } = request.client;
  if (requests[0] !== request) {
    request.reply = bytes.subarray(start, end);
    return;
  }
  outbox.add(bytes, start, end);
  requests.shift();
  for (let reply = requests[0]?.reply; reply !== undefined; reply = requests[0]?.reply) {
    outbox.add(reply, 0, reply.length);
    requests.shift();
  }
}

function messageEnd(bytes: Buffer, start: number): number {
  if (start + 4 > bytes.length) return -1;
  const word = bytes.readUInt32LE(start);
  const end = start + 4 + ((word & 3) === ACK ? 0 : word >>> 2);
  return end > bytes.length ? -1 : end;
}

/** Splits a socket's bytes into commands or messages. `endOf` returns -1 for an incomplete one. */
function readUnits(
  socket: Socket,
  endOf: (bytes: Buffer, start: number) => number,
  onUnit: (bytes: Buffer, start: number, end: number) => void,
): void {
  let rest: Buffer | undefined;
  socket.setNoDelay(true);
  socket.on('error', () => socket.destroy());
  socket.on('data', (chunk: Buffer) => {
    const bytes = rest === undefined ? chunk : Buffer.concat([rest, chunk]);
    let start = 0;
    for (let end = endOf(bytes, start); end >= 0; end = endOf(bytes, start)) {
      onUnit(bytes, start, end);
      start = end;
    }
    rest = start < bytes.length ? bytes.subarray(start) : undefined;
  });
}
