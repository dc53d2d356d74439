/**
 * Sends this node's messages and subscriber counts to every other member, in one batch per event-loop turn.
 *
 * 1. Each peer has a bulk connection for this purpose, opened on first use, so messages never queue ahead of
 *    replication or heartbeats.
 * 2. Messages for a peer that is unreachable or too far behind are dropped and counted.
 * 3. Counts are never dropped: a connection begins with all counts and then carries every change, or it is closed.
 */
import { ByteWriter } from '@torc/base/byte-writer';
import type { Connection } from '@torc/base/ports/transport';
import { encodeMessageInto, encodedMessageBytes } from '@torc/wire/peer/codec';
import { TOPIC_KINDS, type TopicKind } from '@torc/wire/peer/pubsub-messages';
import type { Broker } from '@torc/node/pubsub/broker';
import { type SubscriberCount, writeSubscriberCount, writeMessage } from '@torc/node/pubsub/codec';
import type { Message } from '@torc/node/pubsub/message';
import type { PickNodeDependencies } from '../shared-parts.ts';

/** A batch of this size is sent without waiting for the end of the turn. */
const BATCH_BYTES = 128 * 1024;

/** Messages for a peer are dropped while this much is queued for it. Published in `docs/reference/limits.md`. */
const MAX_QUEUED_BYTES = 32 * 1024 * 1024;

export interface PubSubRelayDeps extends PickNodeDependencies<'clock' | 'ring' | 'peers' | 'stamps'> {
  readonly broker: Broker;
  /** The random id of this start of the node. */
  readonly bootId: number;
}

export class RelaySender {
  readonly #deps: PubSubRelayDeps;
  readonly #connections = new Map<number, Connection>();
  /** Peers whose connection has closed in this heartbeat round. They are not dialled again before the next round. */
  readonly #failed = new Set<number>();
  readonly #changed: Record<TopicKind, Set<string>> = { channel: new Set(), shard: new Set(), pattern: new Set() };
  /** Reused for ordinary batches, because the transport copies what it is given. */
  readonly #room = { body: new Uint8Array(2 * BATCH_BYTES), message: new Uint8Array(2 * BATCH_BYTES) };
  #batch = new ByteWriter(this.#room.body);
  #batchCount = 0;
  #sequence = 0;
  #isFlushSet = false;
  #isClosed = false;

  constructor(deps: PubSubRelayDeps) {
    const { handlers } = deps.peers;
    this.#deps = deps;
    deps.broker.subscriptions.onChange = (kind, name) => {
      this.#changed[kind].add(name);
      this.#flushSoon();
    };
    handlers.on('lost', (peer) => this.#disconnect(peer));
    handlers.on('reached', () => this.#announce());
    handlers.onRound(() => this.#announce());
  }

  send(message: Message): void {
    writeMessage(this.#batch, message);
    this.#batchCount += 1;
    if (this.#batch.end >= BATCH_BYTES) this.#sendMessages();
    else this.#flushSoon();
  }

  /** Queues the last messages. The transport sends them when it closes. */
  close(): void {
    this.#sendMessages();
    this.#isClosed = true;
  }

  /** Connects to the peers that do not have this node's subscriber counts. */
  #announce(): void {
    const { broker, ring } = this.#deps;
    this.#failed.clear();
    if (broker.subscriptions.size > 0) for (const peer of ring.others) this.#connectionTo(peer);
  }

  #flushSoon(): void {
    if (this.#isFlushSet) return;
    this.#isFlushSet = true;
    this.#deps.clock.onTurnEnd(this.#flush);
  }

  readonly #flush = (): void => {
    this.#isFlushSet = false;
    this.#sendChanges();
    this.#sendMessages();
  };

  #sendMessages(): void {
    if (this.#batchCount === 0) return;
    const { broker, ring } = this.#deps;
    // Connect before encoding, because a new connection sends the counts first, through the same buffer.
    const connections = ring.others.map((peer) => this.#connectionTo(peer));
    const bytes = this.#encode(this.#batch.written);
    for (const connection of connections) {
      const hasRoom = connection !== undefined && connection.queuedBytes < MAX_QUEUED_BYTES;
      if (!hasRoom || !transmit(connection, bytes)) broker.counts.droppedForPeers += this.#batchCount;
    }
    this.#batch = new ByteWriter(this.#room.body);
    this.#batchCount = 0;
  }

  #sendChanges(): void {
    const { broker, ring } = this.#deps;
    const counts: SubscriberCount[] = [];
    for (const kind of TOPIC_KINDS) {
      const names = this.#changed[kind];
      if (names.size === 0) continue;
      for (const name of names) counts.push({ kind, name, count: broker.subscriptions.countOf(kind, name) });
      names.clear();
    }
    if (counts.length === 0) return;
    this.#sendCounts([...this.#connections.keys()], counts);
    for (const peer of ring.others) this.#connectionTo(peer);
  }

  #sendCounts(peers: readonly number[], counts: readonly SubscriberCount[]): void {
    const writer = new ByteWriter();
    for (const [at, count] of counts.entries()) {
      writeSubscriberCount(writer, count);
      if (writer.end < BATCH_BYTES && at < counts.length - 1) continue;
      const bytes = this.#encode(writer.written);
      writer.end = 0;
      for (const peer of peers) {
        const connection = this.#connections.get(peer);
        if (connection !== undefined && !transmit(connection, bytes)) this.#disconnect(peer);
      }
    }
  }

  #connectionTo(peer: number): Connection | undefined {
    const { broker, peers } = this.#deps;
    if (this.#isClosed) return undefined;
    if (!this.#connections.has(peer) && !this.#failed.has(peer)) {
      const connection = peers.connectBulk(peer, () => {
        if (this.#connections.get(peer) === connection) this.#disconnect(peer);
      });
      if (connection === undefined) return undefined;
      this.#connections.set(peer, connection);
      const counts = TOPIC_KINDS.flatMap((kind) => broker.subscriptions.list({ kind }));
      this.#sendCounts([peer], counts);
    }
    return this.#connections.get(peer);
  }

  #disconnect(peer: number): void {
    this.#connections.get(peer)?.close();
    if (this.#connections.delete(peer)) this.#failed.add(peer);
  }

  /** The result is valid until the next call. */
  #encode(body: Uint8Array): Uint8Array {
    const { bootId, stamps } = this.#deps;
    this.#sequence += 1;
    const message = { kind: 'publish', stamp: stamps.last, bootId, sequence: this.#sequence, body } as const;
    const length = encodedMessageBytes(message);
    const into = length <= this.#room.message.length ? this.#room.message : new Uint8Array(length);
    return into.subarray(0, encodeMessageInto(message, into, 0));
  }
}

/** Returns whether the connection accepted the message. */
function transmit(connection: Connection, bytes: Uint8Array): boolean {
  const result = connection.send(bytes, 0, bytes.length, true);
  connection.push?.();
  return result !== 'refused';
}
