/**
 * A connection to one simulated process that only records what it receives. Unlike `SimConnection`, it does not match
 * replies with commands, so it can subscribe to channels.
 */
import type { Reply } from '@torc/wire/resp/reply';
import { ReplyDecoder } from '@torc/wire/resp/reply-decoder';
import type { SimClock } from '../clock.ts';
import { type SimMemberRespServer, SimSocket, COMMAND_TIMEOUT_MS } from './member-resp-server.ts';

export class ReplyRecordingConnection {
  /** All replies and messages so far. */
  readonly received: Reply[] = [];
  readonly #server: SimMemberRespServer | undefined;
  readonly #clock: SimClock;
  readonly #socket: SimSocket;
  readonly #unsent: Uint8Array[] = [];

  /** `server` is undefined if the node is down. `clock` is the node's clock. `onReply` replaces the recording. */
  constructor(
    server: SimMemberRespServer | undefined,
    clock: SimClock,
    onReply = (reply: Reply): void => void this.received.push(reply),
  ) {
    const decoder = new ReplyDecoder();
    this.#server = server;
    this.#clock = clock;
    this.#socket = new SimSocket(clock, (bytes) => {
      decoder.push(bytes);
      for (let reply = decoder.next(); reply !== undefined; reply = decoder.next()) onReply(reply);
    });
    server?.accept(this.#socket);
  }

  get isOpen(): boolean {
    return !this.#socket.destroyed;
  }

  /** Commands that are sent in the same simulation event form a pipeline. */
  send(command: Uint8Array): void {
    if (this.#unsent.push(command) > 1) return;
    this.#clock.setTimer(0, () =>
      this.#server?.deliver(this.#socket, Buffer.concat(this.#unsent.splice(0)), COMMAND_TIMEOUT_MS),
    );
  }

  /** Closes only the sending side, so that replies still arrive. */
  end(): void {
    this.#clock.setTimer(0, () => this.#socket.emit('end'));
  }

  close(): void {
    this.#socket.destroy();
  }
}
