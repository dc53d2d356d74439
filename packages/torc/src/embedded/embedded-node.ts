/** A node in this process, alone or a member, and the calls that wait for it. */
import type { Call } from '@torc/client/api/call';
import { TorcError } from '@torc/client/api/errors';
import { errorOf, unknownOf } from '@torc/client/driver/answers';
import type { Channel, Request } from '@torc/client/driver/channel';
import { EmbeddedCommands } from '@torc/commands/embedded/embedded-commands';
import type { NodePorts } from '@torc/node/compose';
import type { TorcNode } from '@torc/node/node';
import type { NodeListener } from '@torc/node/node-parts';
import { failureOf } from './failures.ts';

type Reply = Awaited<ReturnType<Channel['ask']>>;

export class EmbeddedNode implements NodeListener {
  readonly node: TorcNode;
  readonly #commands: EmbeddedCommands;
  /** Not a race of each call with one promise: that would keep something of every call for as long as the node runs. */
  readonly #open = new Set<(why: TorcError) => void>();
  #onIdle: (() => void) | undefined;
  #gone: TorcError | undefined;

  constructor(node: TorcNode, ports: NodePorts) {
    this.node = node;
    this.#commands = new EmbeddedCommands(node, ports);
  }

  ask({ args, connectionLevel = 'quorum', wantsMet }: Request, db: number, call: Call): Reply | Promise<Reply> {
    if (this.#gone !== undefined) throw this.#gone;
    try {
      const reply = this.#commands.ask(wantsMet === true ? [...args, 'MET'] : args, db, connectionLevel, call);
      if (reply instanceof Promise) return this.#wait(reply, call);
      const error = refusalOf(reply, call);
      if (error !== undefined) throw error;
      return reply;
    } catch (error) {
      throw failureOf(error, call);
    }
  }

  durable(batch: number): void {
    this.#commands.batches.durable(batch);
  }

  refused(batch: number): void {
    this.#commands.batches.refused(batch);
  }

  /** A lone node still answers reads of durable values. */
  stopped(error: Error): void {
    if (this.node.member === undefined) this.#commands.batches.stopped(error);
    else this.cut(new TorcError('closed', `the node has stopped: ${error.message}`, { cause: error }));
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

  #wait(coming: Promise<Reply>, call: Call): Promise<Reply> {
    return new Promise((resolve, reject) => {
      const cut = (why: TorcError): void => reject(call.isWrite ? unknownOf(why, call) : why);
      // The command itself may have met the failure that stopped the node.
      if (this.#gone === undefined) this.#open.add(cut);
      else cut(this.#gone);
      coming.then(
        (reply) => {
          this.#ended(cut);
          const error = refusalOf(reply, call);
          return error === undefined ? resolve(reply) : reject(error);
        },
        (error: unknown) => {
          this.#ended(cut);
          reject(failureOf(error, call));
        },
      );
    });
  }

  #ended(cut: (why: TorcError) => void): void {
    this.#open.delete(cut);
    if (this.#open.size === 0) this.#onIdle?.();
  }
}

/** The error of a reply, without the protocol's code in front of its text. */
function refusalOf(reply: Reply, call: Call): TorcError | undefined {
  const error = errorOf(reply, call);
  if (error === undefined || error.code === 'unknown') return error;
  const { code, message } = error;
  return new TorcError(message.startsWith('STOPPED ') ? 'closed' : code, message.replace(/^[A-Z]+ /, ''));
}

/** To one bucket of a node. `now` throws `closed` while the node is down. */
export function channelTo(
  db: number,
  now: () => EmbeddedNode,
  close = (): Promise<void> => Promise.resolve(),
): Channel {
  return { isPlain: false, ask: (request, call) => now().ask(request, db, call), close };
}
