/**
 * The RESP port of a node that waits for its cluster: it answers TORC.JOIN, and tells everybody else to come back later. There is no
 * node behind it yet, so it is no `RespServer`.
 */
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { printableText } from '@torc/base/bytes';
import { BROKEN, COMMAND, RespDecoder } from '@torc/wire/resp/decoder';
import { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import { listen } from '../net/listen.ts';
import { encodeAnswer, JoinRefusal, parseAsker, type JoinAnswer } from './join-answer.ts';
import type { ListedMember } from './peer-list.ts';

/** Connections at once; one more is let go of. */
const MOST_CONNECTIONS = 256;
const SILENCE_MS = 10_000;
/** A member with all its attributes takes less than half of one argument. */
const LIMITS = { bulkBytes: 1024, args: 64, commandBytes: 16 * 1024, inlineBytes: 1024 };

export interface FormingNode {
  /** A node asks. Throws a `JoinRefusal`. */
  answer(asker: ListedMember): JoinAnswer;
  /** The reason for the wait, for messages. */
  readonly waitsFor: string;
}

export class FormingServer {
  /** The node that answers. The port has to be known before there is anybody. */
  node: FormingNode | undefined;
  readonly #server = createServer((socket) => this.#accept(socket));
  readonly #sockets = new Set<Socket>();

  /** Port 0 picks a free one. Rejects with the system's error. */
  static async open(host: string, port: number): Promise<FormingServer> {
    const forming = new FormingServer();
    await listen(forming.#server, host, port);
    return forming;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  /** The port is free when it resolves. */
  async close(): Promise<void> {
    for (const socket of this.#sockets) socket.destroy();
    await once(this.#server.close(), 'close');
  }

  #accept(socket: Socket): void {
    socket.on('error', () => socket.destroy());
    if (this.#sockets.size >= MOST_CONNECTIONS) return void socket.destroy();
    this.#sockets.add(socket);
    socket.on('close', () => this.#sockets.delete(socket));
    socket.setTimeout(SILENCE_MS, () => socket.destroy());
    const decoder = new RespDecoder(LIMITS);
    socket.on('data', (chunk: Buffer) => this.#receive(socket, decoder, chunk));
  }

  #receive(socket: Socket, decoder: RespDecoder, chunk: Buffer): void {
    const reply = new ReplyBuffer();
    decoder.feed(chunk);
    let progress = decoder.next();
    for (; progress === COMMAND; progress = decoder.next()) this.#answer(decoder, reply);
    if (progress === BROKEN) reply.error(`ERR ${decoder.problem}`);
    decoder.keep();
    const bytes = reply.bytes.subarray(0, reply.end);
    if (progress === BROKEN) socket.end(bytes);
    else if (bytes.length > 0 && !socket.write(bytes)) {
      // Backpressure for a client that does not read its replies.
      socket.pause();
      socket.once('drain', () => socket.resume());
    }
  }

  #answer({ bytes, starts, ends, count }: RespDecoder, reply: ReplyBuffer): void {
    const word = (at: number): string => printableText(bytes, starts[at], ends[at]);
    if (this.node === undefined || count !== 2 || word(0).toUpperCase() !== 'TORC.JOIN') {
      return reply.error(`LOADING this node belongs to no cluster yet: ${this.node?.waitsFor ?? 'it starts'}`);
    }
    answerAsker(this.node, word(1), reply);
  }
}

/** The answer to who asks with `TORC.JOIN text`, here and at a member. */
export function answerAsker({ answer }: Pick<FormingNode, 'answer'>, text: string, reply: ReplyBuffer): void {
  try {
    reply.text(encodeAnswer(answer(parseAsker(text))));
  } catch (error) {
    if (!(error instanceof JoinRefusal)) throw error;
    reply.error(`${error.code.toUpperCase()} ${error.message}`);
  }
}
