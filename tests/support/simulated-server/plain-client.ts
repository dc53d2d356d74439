/** A simple test client that sends any command and keeps every reply as text. It does not use the `ReplyLedger`. */
import { ReplyReader, replyToText } from '@torc/testkit/clients/reply-reader';
import type { RespWorld } from './resp-world.ts';
import { FakeSocket } from './fake-socket.ts';

export class PlainClient {
  readonly socket: FakeSocket;
  readonly replies: string[] = [];
  readonly #reader = new ReplyReader();

  constructor(world: RespWorld, highWaterMark = 1024 * 1024) {
    this.socket = new FakeSocket({ highWaterMark, onSent: (bytes) => this.#left(bytes) });
    world.server.accept(this.socket.asSocket());
  }

  /** Sends the commands as one chunk. Arguments are separated by spaces, and cannot contain any. */
  send(...commands: readonly string[]): void {
    this.socket.push(encodeCommands(commands));
  }

  /** The number of received bytes that do not yet form a complete reply. */
  get unreadBytes(): number {
    return this.#reader.unreadBytes;
  }

  #left(bytes: Buffer): void {
    this.#reader.push(bytes);
    for (let reply = this.#reader.next(); reply !== undefined; reply = this.#reader.next()) {
      this.replies.push(reply === null ? 'nothing' : replyToText(reply));
    }
  }
}

export function encodeCommands(commands: readonly string[]): Buffer {
  const texts = commands.map((command) => {
    const words = command.split(' ');
    return `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;
  });
  return Buffer.from(texts.join(''), 'latin1');
}
