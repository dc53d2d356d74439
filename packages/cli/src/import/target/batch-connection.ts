/**
 * A connection to one node and database that sends commands in batches, with one promise for each batch. Nothing is
 * sent before the setup commands have succeeded, so a failed SELECT cannot put keys into another database.
 */
import { CodecError } from '@torc/base/errors';
import type { ClientSocket } from '@torc/client/connection/platform';
import type { ConnectionSetup } from '@torc/client/connection/setup';
import { ErrorReply, PushReply, type Reply } from '@torc/wire/resp/reply';
import { ReplyDecoder } from '@torc/wire/resp/reply-decoder';
import { NODEJS_CLIENT_PLATFORM } from '../../client-platform.ts';

/** Longer than any command may take; FLUSHDB on a ring has 60 s. */
const SILENCE_MS = 65_000;

interface Batch {
  readonly bytes: Uint8Array;
  readonly commandCount: number;
  readonly replies: Reply[];
  readonly resolve: (replies: readonly Reply[]) => void;
}

export class BatchConnection {
  /** Why the connection ended, if it has. */
  failure: string | undefined;
  /** Whether the setup succeeded. If not, no batch was sent. */
  wasOpen = false;
  readonly #link: ClientSocket;
  readonly #decoder = new ReplyDecoder();
  readonly #batches: Batch[] = [];
  readonly #silence: NodeJS.Timeout;
  #setupReplies: number;

  /** `requests` must not be empty. */
  constructor(address: string, { requests, tls }: ConnectionSetup) {
    this.#setupReplies = requests.length;
    this.#silence = setTimeout(() => {
      if (this.#batches.length > 0) this.close(`no reply within ${SILENCE_MS / 1000} s`);
    }, SILENCE_MS).unref();
    const events = {
      opened: () => this.#link.write(Buffer.concat(requests)),
      data: (bytes: Uint8Array) => this.#receive(bytes),
      closed: (why: string) => this.close(why),
    };
    this.#link = NODEJS_CLIENT_PLATFORM.dial(address, events, tls);
  }

  /** Never rejects. If the connection ends, the batch resolves to the replies that have arrived. */
  send(bytes: Uint8Array, commandCount: number): Promise<readonly Reply[]> {
    if (this.failure !== undefined) return Promise.resolve([]);
    if (this.#batches.length === 0) this.#silence.refresh();
    if (this.wasOpen) this.#link.write(bytes);
    return new Promise((resolve) => this.#batches.push({ bytes, commandCount, replies: [], resolve }));
  }

  close(why: string): void {
    if (this.failure !== undefined) return;
    this.failure = why;
    clearTimeout(this.#silence);
    this.#link.destroy();
    for (const { replies, resolve } of this.#batches.splice(0)) resolve(replies);
  }

  #receive(bytes: Uint8Array): void {
    this.#silence.refresh();
    try {
      this.#decoder.push(bytes);
      for (let reply = this.#decoder.next(); reply !== undefined; reply = this.#decoder.next()) this.#answer(reply);
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
      this.close(error.message);
    }
  }

  #answer(reply: Reply): void {
    if (this.failure !== undefined || reply instanceof PushReply) return;
    if (!this.wasOpen) return this.#answerSetup(reply);
    const batch = this.#batches[0];
    if (batch === undefined) return this.close(reply instanceof ErrorReply ? reply.text : 'an unexpected reply');
    if (batch.replies.push(reply) < batch.commandCount) return;
    this.#batches.shift();
    batch.resolve(batch.replies);
  }

  #answerSetup(reply: Reply): void {
    if (reply instanceof ErrorReply) return this.close(reply.text);
    this.#setupReplies -= 1;
    if (this.#setupReplies > 0) return;
    this.wasOpen = true;
    for (const { bytes } of this.#batches) this.#link.write(bytes);
  }
}
