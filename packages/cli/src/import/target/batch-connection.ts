/**
 * A connection to one node and database that sends commands in batches, with one promise for each batch. Nothing is
 * sent before the setup commands have succeeded, so a failed SELECT cannot put keys into another database.
 */
import type { ConnectionSetup } from '@torc/client/connection/setup';
import { ClientConnection } from '@torc/wire/resp/client-connection';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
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
  readonly #connection: ClientConnection;
  readonly #batches: Batch[] = [];
  readonly #silence: NodeJS.Timeout;

  constructor(address: string, { requests, tls }: ConnectionSetup) {
    this.#silence = setTimeout(() => {
      if (this.#batches.length > 0) this.close(`no reply within ${SILENCE_MS / 1000} s`);
    }, SILENCE_MS).unref();
    this.#connection = new ClientConnection((events) => NODEJS_CLIENT_PLATFORM.dial(address, events, tls), requests, {
      ready: () => {
        for (const { bytes } of this.#batches) this.#connection.write(bytes);
      },
      received: () => this.#silence.refresh(),
      reply: (reply) => this.#answer(reply),
      ended: () => {
        clearTimeout(this.#silence);
        for (const { replies, resolve } of this.#batches.splice(0)) resolve(replies);
      },
    });
  }

  /** Why the connection ended, if it has. */
  get failure(): string | undefined {
    return this.#connection.end?.why;
  }

  /** Whether the setup succeeded. If not, no batch was sent. */
  get wasOpen(): boolean {
    return this.#connection.wasReady;
  }

  /** Never rejects. If the connection ends, the batch resolves to the replies that have arrived. */
  send(bytes: Uint8Array, commandCount: number): Promise<readonly Reply[]> {
    if (this.failure !== undefined) return Promise.resolve([]);
    if (this.#batches.length === 0) this.#silence.refresh();
    if (this.wasOpen) this.#connection.write(bytes);
    return new Promise((resolve) => this.#batches.push({ bytes, commandCount, replies: [], resolve }));
  }

  close(why: string): void {
    this.#connection.close(why);
  }

  #answer(reply: Reply): void {
    const batch = this.#batches[0];
    if (batch === undefined) return this.close(reply instanceof ErrorReply ? reply.text : 'an unexpected reply');
    if (batch.replies.push(reply) < batch.commandCount) return;
    this.#batches.shift();
    batch.resolve(batch.replies);
  }
}
