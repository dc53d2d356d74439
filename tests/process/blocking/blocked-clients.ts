/** Clients that block, on a standalone node or on a ring. */
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { sendCommandLine } from '@torc/testkit/clients/acl-client';
import { until } from '@torc/testkit/until';
import type { RespServer } from '@torc/server/resp/resp-server';
import { InProcessRing } from '../../support/in-process-ring.ts';
import { StandaloneNode } from '../../support/standalone-node.ts';

export type Deployment = 'standalone' | 'ring';

export interface BlockedCommand {
  readonly client: RawRespClient;
  readonly id: string;
  /** The reply of the blocking command. */
  readonly reply: Promise<string>;
}

export class BlockedClients implements AsyncDisposable {
  /** The server to which the blocking clients connect. */
  readonly server: RespServer;
  /** A client of that server. */
  readonly near: RawRespClient;
  /** A client of another node, if there is one. */
  readonly far: RawRespClient;
  readonly #owned: AsyncDisposableStack;

  private constructor(server: RespServer, near: RawRespClient, far: RawRespClient, owned: AsyncDisposableStack) {
    this.server = server;
    this.near = near;
    this.far = far;
    this.#owned = owned;
  }

  static async start(layout: Deployment): Promise<BlockedClients> {
    const owned = new AsyncDisposableStack();
    const nodes =
      layout === 'ring'
        ? owned.use(await InProcessRing.start({ layout: 'sharded' })).nodes
        : [owned.use(await StandaloneNode.start())];
    const [first, last] = [nodes[0], nodes.at(-1)] as [StandaloneNode, StandaloneNode];
    const near = owned.use(await RawRespClient.connect(first.port));
    return new BlockedClients(first.server, near, owned.use(await RawRespClient.connect(last.port)), owned);
  }

  async connect(): Promise<RawRespClient> {
    return this.#owned.use(await RawRespClient.connect(this.server.info.port));
  }

  /** Sends a command on a new connection, and returns once it is blocked. */
  async block(command: string): Promise<BlockedCommand> {
    const client = await this.connect();
    const id = await sendCommandLine(client, 'CLIENT ID');
    const reply = sendCommandLine(client, command).catch(() => 'closed');
    await until(command, 5000, () => this.server.info.client(Number(id))?.session.blocked?.hasWaited);
    return { client, id, reply };
  }

  async untilBlocked(count: number): Promise<void> {
    await until(`${count} blocked clients`, 5000, () => this.server.info.blockedClients === count);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#owned.disposeAsync();
  }
}
