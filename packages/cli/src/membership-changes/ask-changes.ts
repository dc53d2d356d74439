/**
 * Sends requests about membership changes. Polling falls back to other members, because the member that the command
 * connected to may be leaving the ring.
 */
import { AskError, replyText } from '@torc/server/net/ask-server';
import type { MembershipChangeStatus, DatabaseStatus, RefusedTopologyChange, NodeStatus } from '@torc/server/status';
import { sendCommandToNode, type NodeEndpoint, fetchNodeStatus, askForJson, parseJsonReply } from '../ask-node.ts';

/** Request timeout. It exceeds the node's own timeout for committing a membership change. */
const WAIT_MS = 30_000;

const REFUSAL = /^-REFUSED (\w+): (.*)$/s;

/** Sends a command and returns its JSON reply, or the refusal. Other failures reject with an `AskError`. */
export async function sendAdminCommandForJson<Answer>(
  endpoint: NodeEndpoint,
  ...words: readonly string[]
): Promise<Answer | RefusedTopologyChange> {
  const reply = replyText(await sendCommandToNode(endpoint, words, WAIT_MS));
  const [, code, message = ''] = REFUSAL.exec(reply) ?? [];
  return code === undefined
    ? parseJsonReply<Answer>(endpoint, reply)
    : { refused: code as RefusedTopologyChange['refused'], message };
}

export class MembershipChangePoller {
  readonly #first: NodeEndpoint;
  /** The members to poll, in the order in which they are tried. The one that responded most recently is first. */
  #members: readonly NodeEndpoint[];
  #places: NodeStatus['places'];

  constructor(endpoint: NodeEndpoint) {
    this.#first = endpoint;
    this.#members = [endpoint];
  }

  /** Fetches the addresses of all members, so that polling can continue when one of them stops. */
  async discoverMembers(): Promise<void> {
    const { places = {} } = await this.#tryMembers(fetchNodeStatus);
    this.#places = { ...this.#places, ...places };
    const others = Object.values(this.#places).map(({ host, respPort }) => ({ ...this.#first, host, port: respPort }));
    this.#members = [...this.#members.slice(0, 1), ...others];
  }

  /** Returns the changes, oldest first. Rejects with an `AskError` if no member responds. */
  read(): Promise<readonly MembershipChangeStatus[]> {
    return this.#tryMembers((endpoint) => askForJson(endpoint, ['TORC.MOVES']));
  }

  /** Like `read`, for the databases and their layout changes. */
  databases(): Promise<readonly DatabaseStatus[]> {
    return this.#tryMembers((endpoint) => askForJson(endpoint, ['TORC.DB', 'LIST']));
  }

  async #tryMembers<Answer>(work: (endpoint: NodeEndpoint) => Promise<Answer>): Promise<Answer> {
    let failure: unknown;
    for (const [at, endpoint] of this.#members.entries()) {
      try {
        const answer = await work(endpoint);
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
