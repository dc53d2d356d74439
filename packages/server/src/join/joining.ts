/**
 * The state machine of a joining node: which server to ask next, and how to take its answer. No I/O.
 *
 * 1. It stays with the founder while that answers: so the founder knows that it is here.
 * 2. When a server is silent, or knows less, it goes round all servers that it has heard of: any member tells the list,
 *    so neither the node that it was started with nor the founder has to be up.
 * 3. It believes a list only if it stands in it with its name and attributes.
 */
import { answerOfMember, JoinRefusal, type JoinAnswer } from './join-answer.ts';
import { HERE_MS } from './founding.ts';
import { addressText } from './node-address.ts';
import { MAX_MEMBERS, type ListedMember } from './peer-list.ts';

/** Servers beyond these are not remembered: twice as many as a cluster has. */
const MAX_ENDPOINTS = 128;

/** How long a taken name is retried: by then a dead namesake is forgotten. */
const TAKEN_MS = 2 * HERE_MS;

export class Joining {
  readonly #own: ListedMember;
  readonly #endpoints: string[];
  #at = 0;
  #takenSinceMs: number | undefined;

  /** `asked`, `others`: the servers that the node was started with. */
  constructor(own: ListedMember, asked: string, others: readonly string[] = []) {
    this.#own = own;
    this.#endpoints = [asked, ...others];
  }

  /** The server to ask next. */
  get endpoint(): string {
    return this.#endpoints[this.#at] as string;
  }

  /** The known servers, the current one first: the answer to other joining nodes. */
  get endpoints(): readonly string[] {
    return [this.endpoint, ...this.#endpoints.filter((endpoint) => endpoint !== this.endpoint)].slice(0, MAX_MEMBERS);
  }

  /**
   * The server answered. The list of members, when it was that. Throws a `JoinRefusal` for a list without this node.
   */
  heard(answer: JoinAnswer): readonly ListedMember[] | undefined {
    this.#takenSinceMs = undefined;
    // The caller checks a topology.
    if (answer.state === 'admitted') return undefined;
    if (answer.state === 'formed') {
      // The member that answers has judged the address.
      answerOfMember(answer.members, this.#own, true);
      return answer.members;
    }
    const own = addressText(this.#own);
    const news = answer.ask.filter((endpoint) => endpoint !== own && !this.#endpoints.includes(endpoint));
    // They are asked next, because a joining node lists its own current server first.
    this.#endpoints.splice(this.#at + 1, 0, ...news.slice(0, MAX_ENDPOINTS - this.#endpoints.length));
    if (answer.expected === 0) this.silent();
    return undefined;
  }

  /** The server did not answer. */
  silent(): void {
    this.#at = (this.#at + 1) % this.#endpoints.length;
  }

  /** The server refused this node. Throws the refusal when it is not worth while to ask again. */
  refused(refusal: JoinRefusal, nowMs: number): void {
    if (refusal.code === 'tryagain') return;
    this.#takenSinceMs ??= nowMs;
    if (refusal.code === 'refused' || nowMs - this.#takenSinceMs > TAKEN_MS) throw refusal;
  }
}
