/**
 * A minimal RESP server that holds the client port while a node is waiting to form or join a ring. It handles
 * TORC.JOIN, and replies LOADING to every other command. The full `RespServer` needs a running node, which does not
 * exist yet at this stage.
 */
import type { Socket } from 'node:net';
import { printableText } from '@torc/base/bytes';
import { PROTOCOL_ERROR, COMMAND_READY, RespDecoder } from '@torc/wire/resp/decoder';
import { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import { type ClientPortOptions, ClientPortListeners } from '../net/client-ports.ts';
import { SystemClock } from '../ports/clock-system.ts';
import {
  encodeJoinAnswer,
  JoinRefusal,
  type JoinAnswer,
  joinRefusalReplyText,
  redirectToPeerPortError,
} from './join-answer.ts';
import { type PeerListEntry, parseMember } from '../settings/peer-list.ts';

/** Maximum number of open connections. Further ones are closed immediately. */
const MAX_CONNECTIONS = 256;
const IDLE_TIMEOUT_MS = 10_000;
/**
 * RESP parser limits. The largest valid argument, a joining node's description with all attributes, needs less than
 * half of `bulkBytes`.
 */
const LIMITS = { bulkBytes: 1024, args: 64, commandBytes: 16 * 1024, inlineBytes: 1024 };

export interface JoinRequestHandler {
  /** Returns the reply to the join request of `asker`. Throws a `JoinRefusal` to reject the request. */
  readonly answer: (asker: PeerListEntry) => JoinAnswer;
  /** Describes what the node is waiting for. Used in messages to clients. */
  readonly waitsFor: string;
}

export class BootstrapServer {
  /**
   * The handler for join requests. The caller sets it after `open`, because the handler needs to know the bound port.
   */
  node: JoinRequestHandler | undefined;
  port = 0;
  /** If set, joining nodes are sent to this peer port, where they can prove the ring's password. */
  joinsAtPeerPort: number | undefined;
  readonly #clock = new SystemClock();
  readonly #ports: ClientPortListeners;
  readonly #takesJoins: boolean;
  readonly #sockets = new Set<Socket>();

  private constructor(options: ClientPortOptions, takesJoins: boolean) {
    this.#takesJoins = takesJoins;
    this.#ports = new ClientPortListeners(this.#clock, options, {
      freeSlots: () => MAX_CONNECTIONS - this.#sockets.size,
      take: (socket) => this.#accept(socket),
      refuse: (socket) => void socket.destroy(),
    });
  }

  /**
   * Starts the server. Port 0 picks a free port. If `takesJoins` is false, this server accepts no join requests, and
   * nodes must use the authenticated peer port instead. Rejects with the system error if the port cannot be bound.
   */
  static async open(options: ClientPortOptions, takesJoins: boolean): Promise<BootstrapServer> {
    const forming = new BootstrapServer(options, takesJoins);
    try {
      forming.port = (await forming.#ports.listen()).port;
      return forming;
    } catch (error) {
      await forming.close();
      throw error;
    }
  }

  /** Closes the server, and resolves once the port is free. */
  async close(): Promise<void> {
    for (const socket of this.#sockets) socket.destroy();
    await this.#ports.close();
    this.#clock.close();
  }

  #accept(socket: Socket): void {
    socket.on('error', () => socket.destroy());
    socket.on('end', () => socket.end());
    this.#sockets.add(socket);
    socket.on('close', () => this.#sockets.delete(socket));
    socket.setTimeout(IDLE_TIMEOUT_MS, () => socket.destroy());
    const decoder = new RespDecoder(LIMITS);
    socket.on('data', (chunk: Uint8Array, length?: number) =>
      this.#receive(socket, decoder, chunk.subarray(0, length)),
    );
  }

  #receive(socket: Socket, decoder: RespDecoder, chunk: Uint8Array): void {
    const reply = new ReplyBuffer();
    decoder.feed(chunk);
    let progress = decoder.next();
    for (; progress === COMMAND_READY; progress = decoder.next()) this.#answer(decoder, reply);
    if (progress === PROTOCOL_ERROR) reply.error(`ERR ${decoder.problem}`);
    decoder.keep();
    const bytes = reply.bytes.subarray(0, reply.end);
    if (progress === PROTOCOL_ERROR) socket.end(bytes);
    else if (bytes.length > 0 && !socket.write(bytes)) {
      // Backpressure for a client that does not read its replies.
      socket.pause();
      socket.once('drain', () => socket.resume());
    }
  }

  #answer({ bytes, starts, ends, count }: RespDecoder, reply: ReplyBuffer): void {
    const word = (at: number): string => printableText(bytes, starts[at], ends[at]);
    const { node } = this;
    if (node === undefined || count !== 2 || word(0).toUpperCase() !== 'TORC.JOIN') {
      return reply.error(`LOADING this node is not in a cluster yet: ${node?.waitsFor ?? 'starting'}`);
    }
    writeJoinReply({ answer: (asker) => this.#answerJoin(node, asker) }, word(1), reply);
  }

  #answerJoin(node: JoinRequestHandler, asker: PeerListEntry): JoinAnswer {
    if (!this.#takesJoins) refuseUnauthenticated();
    if (this.joinsAtPeerPort !== undefined) throw redirectToPeerPortError(asker.node, this.joinsAtPeerPort);
    return node.answer(asker);
  }
}

/** Writes the reply to `TORC.JOIN text`. Also used by running members. */
export function writeJoinReply({ answer }: Pick<JoinRequestHandler, 'answer'>, text: string, reply: ReplyBuffer): void {
  try {
    reply.text(encodeJoinAnswer(answer(parseMember(text))));
  } catch (error) {
    reply.error(joinRefusalReplyText(error).slice(1));
  }
}

function refuseUnauthenticated(): never {
  throw new JoinRefusal(
    'refused',
    'this ring requires peer authentication: start the node with the same --peer-secret-file or --tls-cluster settings as the members',
  );
}
