/**
 * Sends requests about membership changes. Polling falls back to other members, because the member that the command
 * connected to may be leaving the ring.
 */
import { addressOf } from '@torc/client/connection/redis-url';
import { AskError, replyText } from '@torc/server/net/ask-server';
import type { ChangeStatus, DatabaseStatus, Refused, Status } from '@torc/server/status';
import { ask, type Asked, askStatus } from '../ask-node.ts';

/** Request timeout. It exceeds the node's own timeout for committing a membership change. */
const WAIT_MS = 30_000;

const REFUSAL = /^-REFUSED (\w+): (.*)$/s;

/** Sends a command and returns its JSON reply, or the refusal. Other failures reject with an `AskError`. */
export async function askRing<Answer>(asked: Asked, ...words: readonly string[]): Promise<Answer | Refused> {
  const reply = replyText(await ask(asked, words, WAIT_MS));
  const [, code, message = ''] = REFUSAL.exec(reply) ?? [];
  return code === undefined ? jsonOf<Answer>(asked, reply) : { refused: code as Refused['refused'], message };
}

export class ChangeList {
  readonly #first: Asked;
  /** The members to poll, in the order in which they are tried. The one that responded most recently is first. */
  #members: readonly Asked[];
  #places: Status['places'];

  constructor(asked: Asked) {
    this.#first = asked;
    this.#members = [asked];
  }

  /** Fetches the addresses of all members, so that polling can continue when one of them stops. */
  async meet(): Promise<void> {
    const { places = {} } = await this.#any(askStatus);
    this.#places = { ...this.#places, ...places };
    const others = Object.values(this.#places).map(({ host, respPort }) => ({ ...this.#first, host, port: respPort }));
    this.#members = [...this.#members.slice(0, 1), ...others];
  }

  /** Returns the changes, oldest first. Rejects with an `AskError` if no member responds. */
  read(): Promise<readonly ChangeStatus[]> {
    return this.#any(async (asked) => jsonOf<ChangeStatus[]>(asked, replyText(await ask(asked, ['TORC.MOVES']))));
  }

  /** Like `read`, for the databases and their layout changes. */
  databases(): Promise<readonly DatabaseStatus[]> {
    return this.#any(async (asked) =>
      jsonOf<DatabaseStatus[]>(asked, replyText(await ask(asked, ['TORC.DB', 'LIST']))),
    );
  }

  async #any<Answer>(work: (asked: Asked) => Promise<Answer>): Promise<Answer> {
    let failure: unknown;
    for (const [at, asked] of this.#members.entries()) {
      try {
        const answer = await work(asked);
        this.#members = [...this.#members.slice(at), ...this.#members.slice(0, at)];
        return answer;
      } catch (error) {
        if (!(error instanceof AskError)) throw error;
        failure ??= error;
      }
    }
    throw failure;
  }
}

function jsonOf<Answer>({ host, port }: Asked, reply: string): Answer {
  if (!reply.startsWith('-')) return JSON.parse(reply) as Answer;
  const next = reply.startsWith('-ERR unknown command') ? 'upgrade every member to this release first' : '';
  throw new AskError(`${addressOf(host, port)} refused: ${reply.slice(1)}`, next);
}
