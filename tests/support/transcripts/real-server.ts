/** Connects the replay of transcripts to a running redis-server or valkey-server. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { encodeCommandAsResp } from '@torc/testkit/clients/raw-client';
import { type ReplyTree, ReplyTreeReader } from '@torc/testkit/clients/reply-tree';
import { until } from '@torc/testkit/until';
import type { TestConnection, TestServer } from './replay.ts';

const TIMEOUT_MS = 60_000;

export function realServer(port: number): TestServer {
  return { connect: () => new RealConnection(port) };
}

class RealConnection implements TestConnection {
  readonly #port: number;
  readonly #socket: Socket;
  readonly #reader = new ReplyTreeReader();

  constructor(port: number) {
    this.#port = port;
    this.#socket = connect({ host: '127.0.0.1', port, noDelay: true });
    this.#socket.on('data', (chunk: Buffer) => this.#reader.push(chunk));
  }

  send(bytes: Uint8Array): void {
    this.#socket.write(bytes);
  }

  async receive(): Promise<ReplyTree> {
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    for (;;) {
      const reply = this.#reader.next();
      if (reply !== undefined) return reply;
      await once(this.#socket, 'data', { signal });
    }
  }

  async receiveUnlessBlocked(): Promise<ReplyTree | undefined> {
    let reply: ReplyTree | undefined;
    await until('the request is answered or blocks', TIMEOUT_MS, async () => {
      reply = this.#reader.next();
      return reply !== undefined || (await this.#isBlocked()) || undefined;
    });
    return reply;
  }

  async close(): Promise<void> {
    if (this.#socket.closed) return;
    this.#socket.end();
    await once(this.#socket, 'close', { signal: AbortSignal.timeout(TIMEOUT_MS) });
  }

  async #isBlocked(): Promise<boolean> {
    const observer = new RealConnection(this.#port);
    observer.send(encodeCommandAsResp(['CLIENT', 'LIST']));
    const { text } = await observer.receive();
    await observer.close();
    assert(text !== undefined);
    return new RegExp(` addr=127.0.0.1:${this.#socket.localPort} .* flags=b `).test(text);
  }
}
