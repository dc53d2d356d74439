/**
 * The state machine of a node that is joining a ring. It selects the next server to contact and processes the replies,
 * but performs no I/O. The founder is the node that bootstraps the ring and collects the member list.
 *
 * 1. As long as the founder responds, the joining node keeps repeating its request to the founder, because the founder
 *    drops nodes that stop asking.
 * 2. If a server does not respond or is not the founder, the joining node tries all known servers in turn. Any member
 *    can supply the member list, so neither the server given with `--join` nor the founder has to be up.
 * 3. The joining node accepts a member list only if the list contains its name and attributes.
 */
import { joinAnswerWithMemberList, JoinRefusal, type JoinAnswer } from './join-answer.ts';
import { BOOTSTRAP_REGISTRATION_TTL_MS } from './bootstrap-registry.ts';
import { addressText } from '../settings/node-address.ts';
import { MAX_MEMBERS, type PeerListEntry } from '../settings/peer-list.ts';

/** Maximum number of server addresses that a joining node remembers. It is twice the maximum cluster size. */
const MAX_ENDPOINTS = 128;

/**
 * How long to keep retrying a join request that is rejected because another node uses the same name. The node that
 * bootstraps the ring forgets a dead node within this time, so a dead node's name becomes available again.
 */
const NAME_TAKEN_RETRY_MS = 2 * BOOTSTRAP_REGISTRATION_TTL_MS;

export class JoinStateMachine {
  readonly #own: PeerListEntry;
  readonly #endpoints: string[];
  #at = 0;
  #takenSinceMs: number | undefined;

  /** `asked` is the server address given with `--join`, which is contacted first. `others` are fallback addresses. */
  constructor(own: PeerListEntry, asked: string, others: readonly string[] = []) {
    this.#own = own;
    this.#endpoints = [asked, ...others];
  }

  /** The server to contact next. */
  get endpoint(): string {
    return this.#endpoints[this.#at] as string;
  }

  /** The known servers, the current one first. This list is sent to other joining nodes. */
  get endpoints(): readonly string[] {
    return [this.endpoint, ...this.#endpoints.filter((endpoint) => endpoint !== this.endpoint)].slice(0, MAX_MEMBERS);
  }

  /**
   * Processes the reply to a join request. If the reply contains the ring's member list, returns that list. Throws a
   * `JoinRefusal` if the list does not include this node.
   */
  onAnswer(answer: JoinAnswer): readonly PeerListEntry[] | undefined {
    this.#takenSinceMs = undefined;
    // An `admitted` reply carries a topology instead of a member list, and the caller validates it.
    if (answer.state === 'admitted') return undefined;
    if (answer.state === 'formed') {
      // Throw unless the received member list contains this node's name and attributes. This node's address is not
      // compared, because the member that sent the list has already checked the address.
      joinAnswerWithMemberList(answer.members, this.#own, true);
      return answer.members;
    }
    const own = addressText(this.#own);
    const news = answer.ask.filter((endpoint) => endpoint !== own && !this.#endpoints.includes(endpoint));
    // Insert the new server addresses from the reply right after the current one, so that they are tried next. A node
    // that is itself still joining lists first the server that it is currently contacting.
    this.#endpoints.splice(this.#at + 1, 0, ...news.slice(0, MAX_ENDPOINTS - this.#endpoints.length));
    if (answer.expected === 0) this.tryNextServer();
    return undefined;
  }

  /** Moves on to the next server, because the current one did not respond. */
  tryNextServer(): void {
    this.#at = (this.#at + 1) % this.#endpoints.length;
  }

  /** Handles a rejection. Rethrows it if retrying cannot help. */
  onRefusal(refusal: JoinRefusal, nowMs: number): void {
    if (refusal.code === 'tryagain') return;
    this.#takenSinceMs ??= nowMs;
    if (refusal.code === 'refused' || nowMs - this.#takenSinceMs > NAME_TAKEN_RETRY_MS) throw refusal;
  }
}
