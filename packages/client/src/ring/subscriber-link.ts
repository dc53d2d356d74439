/**
 * The connection of one subscription. Every node receives every message, so any node will do.
 *
 * 1. The first subscription fails after each known node has been tried.
 * 2. Afterwards, a lost connection is replaced by one to the next node, with a backoff, until the subscription is
 *    closed or its user is denied access. Messages that are published in between are lost.
 * 3. The node is sent a PING at intervals, so that a silent failure is noticed.
 */
import { CodecError } from '@torc/base/errors';
import type { Timer } from '@torc/base/ports/clock';
import { ClientConnection, type ConnectionEnd } from '@torc/wire/resp/client-connection';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import { bufferOf, isByteArray } from '../api/bytes.ts';
import type { PendingCall } from '../api/call.ts';
import type { MessageSink, SubscriptionTopics } from '../api/driver.ts';
import { TorcError } from '../api/errors.ts';
import type { ClientPlatform } from '../connection/platform.ts';
import type { ConnectionSetup } from '../connection/setup.ts';
import { errorOfReply } from '../driver/reply-parsers.ts';
import type { NodeRotation } from './node-rotation.ts';

/** A node that sends nothing for one whole interval is considered dead. Published in `docs/reference/limits.md`. */
const PING_MS = 3000;
const FIRST_BACKOFF_MS = 20;
const MAX_BACKOFF_MS = 2000;

const PING = encodeRespCommand(['PING']);

export interface SubscriberLinkOptions {
  readonly setup: ConnectionSetup;
  readonly topics: SubscriptionTopics;
  readonly sink: MessageSink;
  /** The call that creates the subscription. */
  readonly call: PendingCall;
  readonly nodes: NodeRotation;
}

export class SubscriberLink {
  /** Resolves when a node has first confirmed the subscription. A failure before that rejects it. */
  readonly ready: Promise<void>;
  readonly #platform: ClientPlatform;
  readonly #options: SubscriberLinkOptions;
  #first: { resolve(): void; reject(error: TorcError): void } | undefined;
  #link: ClientConnection | undefined;
  #timer: Timer | undefined;
  #failures = 0;
  #unconfirmed = 0;
  #hasReceived = false;

  constructor(platform: ClientPlatform, options: SubscriberLinkOptions) {
    this.#platform = platform;
    this.#options = options;
    this.ready = new Promise((resolve, reject) => (this.#first = { resolve, reject }));
    this.#dial();
    options.sink.whenEnded(() => {
      this.#disconnect();
      this.#first?.reject(new TorcError('closed', 'the store was closed'));
    });
  }

  #dial(): void {
    const { setup, topics, nodes } = this.#options;
    const subscribe = encodeRespCommand([topics.arePatterns ? 'PSUBSCRIBE' : 'SUBSCRIBE', ...topics.names]);
    const address = nodes.next();
    // Channels belong to no database, so the subscription need not wait for the replies to the setup requests.
    const link: ClientConnection = new ClientConnection(
      (events) => this.#platform.dial(address, events, setup.tls),
      [],
      {
        ready: () => link.write(Buffer.concat([...setup.requests, subscribe])),
        received: () => (this.#hasReceived = true),
        reply: (reply) => this.#onReply(link, reply),
        ended: (end) => {
          if (link === this.#link && this.#unconfirmed === 0) nodes.restart();
          this.#fail(link, errorOfEnd(end));
        },
      },
    );
    this.#link = link;
    this.#unconfirmed = topics.names.length;
    this.#watch(link);
  }

  #watch(link: ClientConnection): void {
    this.#hasReceived = false;
    this.#timer = this.#platform.clock.setTimer(PING_MS, () => {
      if (!this.#hasReceived) return this.#fail(link, new TorcError('unavailable', 'the node did not respond'));
      link.write(PING);
      this.#watch(link);
    });
  }

  #onReply(link: ClientConnection, reply: Reply): void {
    const { call, sink } = this.#options;
    // A later error can only be the reply to PING, from a user who may not run it. It still shows that the node lives.
    if (reply instanceof ErrorReply && this.#unconfirmed > 0)
      return this.#fail(link, errorOfReply(reply, call) as TorcError);
    const [kind, ...rest] = Array.isArray(reply) ? (reply as readonly Reply[]) : [];
    const word = isByteArray(kind) ? bufferOf(kind).toString() : '';
    if (word === 'subscribe' || word === 'psubscribe') return this.#confirmed();
    if (word !== 'message' && word !== 'pmessage') return;
    const [payload, channel, pattern] = rest.reverse().filter(isByteArray);
    if (payload === undefined || channel === undefined) throw new CodecError('a message lacks its channel or payload');
    sink.message(channel, payload, pattern);
  }

  #confirmed(): void {
    this.#unconfirmed -= 1;
    if (this.#unconfirmed !== 0) return;
    this.#failures = 0;
    if (this.#first === undefined) this.#options.sink.reconnected();
    this.#first?.resolve();
    this.#first = undefined;
  }

  #fail(link: ClientConnection, error: TorcError): void {
    if (link !== this.#link) return;
    this.#disconnect();
    this.#failures += 1;
    const isLastTry = this.#first !== undefined && this.#options.nodes.hasTriedAll;
    if (isLastTry || error.code === 'denied') {
      this.#first?.reject(error);
      return this.#options.sink.failed(error);
    }
    const maxMs = Math.min(MAX_BACKOFF_MS, FIRST_BACKOFF_MS * 2 ** Math.min(this.#failures - 1, 10));
    this.#timer = this.#platform.clock.setTimer(maxMs * (0.5 + this.#platform.fraction() / 2), () => this.#dial());
  }

  #disconnect(): void {
    this.#timer?.cancel();
    const link = this.#link;
    this.#link = undefined;
    link?.close('the subscription left this node');
  }
}

function errorOfEnd(end: ConnectionEnd): TorcError {
  return end.kind === 'malformed'
    ? new TorcError('protocol', `a node sent a malformed reply: ${end.why}`, { cause: end.cause })
    : new TorcError('unavailable', `no node can be reached: ${end.why}`);
}
