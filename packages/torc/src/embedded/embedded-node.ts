/** A node in this process, alone or a member, and the calls that wait for it. */
import type { Call } from '@torc/client/api/call';
import { TorcError } from '@torc/client/api/errors';
import { errorOf, unknownOf } from '@torc/client/driver/answers';
import type { Channel, Request } from '@torc/client/driver/channel';
import type { NodePorts } from '@torc/node/compose';
import type { NodeListener, TorcNode } from '@torc/node/node';
import { EmbeddedServer } from '@torc/server/resp/embedded-server';

type Reply = Awaited<ReturnType<Channel['ask']>>;

export class EmbeddedNode implements NodeListener {
  readonly node: TorcNode;
  readonly #server: EmbeddedServer;
  /** Not a race of each call with one promise: that would keep something of every call for as long as the node runs. */
  readonly #open = new Set<(why: TorcError) => void>();
  #onIdle: (() => void) | undefined;
  #gone: TorcError | undefined;

  constructor(node: TorcNode, ports: NodePorts) {
    this.node = node;
    this.#server = new EmbeddedServer(node, ports);
  }

  ask({ args, connectionLevel = 'quorum', wantsMet }: Request, db: number, call: Call): Promise<Reply> {
    return new Promise((resolve, reject) => {
      if (this.#gone !== undefined) throw this.#gone;
      const cut = (why: TorcError): void => reject(call.isWrite ? unknownOf(why, call) : why);
      this.#open.add(cut);
      this.#server.ask(wantsMet === true ? [...args, 'MET'] : args, db, connectionLevel, call).then(
        (reply) => {
          this.#ended(cut);
          const error = errorOf(reply, call);
          return error === undefined ? resolve(reply) : reject(error);
        },
        (error: unknown) => {
          this.#ended(cut);
          reject(error);
        },
      );
    });
  }

  durable(batch: number): void {
    this.#server.batches.durable(batch);
  }

  refused(batch: number): void {
    this.#server.batches.refused(batch);
  }

  stopped(error: Error): void {
    this.cut(new TorcError('closed', `the node has stopped: ${error.message}`, { cause: error }));
  }

  /** The node is gone: open calls and later ones end with this error. */
  cut(why: TorcError): void {
    this.#gone ??= why;
    for (const cut of this.#open) {
      cut(why);
      this.#ended(cut);
    }
  }

  /** Answers the open calls first. The caller sees that no new ones come. */
  async close(): Promise<void> {
    if (this.#open.size > 0) {
      await new Promise<void>((resolve) => {
        this.#onIdle = resolve;
      });
    }
    await this.node.close();
  }

  #ended(cut: (why: TorcError) => void): void {
    this.#open.delete(cut);
    if (this.#open.size === 0) this.#onIdle?.();
  }
}

/** To one bucket of a node. `now` throws `closed` while the node is down. */
export function channelTo(
  db: number,
  now: () => EmbeddedNode,
  close = (): Promise<void> => Promise.resolve(),
): Channel {
  return { isPlain: false, ask: (request, call) => now().ask(request, db, call), close };
}
