/**
 * The retry loop of a node that joins a ring or waits in standby to be added. It performs the I/O for
 * `JoinStateMachine`.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { MemberAddress } from '@torc/base/address';
import type { NodeLog } from '../log/node-log.ts';
import { AskError } from '../net/ask-server.ts';
import type { PeerDialer } from '../peer-auth/peer-dialer.ts';
import { sendJoinRequest } from './member-requests.ts';
import type { JoinRequestHandler } from './bootstrap-server.ts';
import { decodeJoinAnswer, type JoinAnswer, JoinRefusal } from './join-answer.ts';
import { JoinStateMachine } from './join-state-machine.ts';
import { addressText, parseAddress } from '../settings/node-address.ts';
import type { PeerListEntry } from '../settings/peer-list.ts';
import type { JoinSettings } from './setting-differences.ts';

const RETRY_INTERVAL_MS = 250;

/** A reply to a join request that accepts this node as a member. */
export type JoinSuccess = Exclude<JoinAnswer, { readonly state: 'waiting' }>;

export interface RingJoinRetryLoopDeps {
  readonly own: PeerListEntry;
  /** The address given with `--join`. Without it the node is in standby, and never requests to be added. */
  readonly asked: string | undefined;
  /** Fallback addresses, tried when `asked` does not respond. */
  readonly others: readonly string[];
  readonly freeBytes: () => number;
  readonly settings: JoinSettings;
  readonly log: NodeLog;
  readonly dialer: PeerDialer;
  readonly signal: AbortSignal;
}

export class RingJoinRetryLoop implements JoinRequestHandler {
  readonly #deps: RingJoinRetryLoopDeps;
  #joining: JoinStateMachine | undefined;
  #progress = 'no request sent yet';
  /** Progress messages that were already logged. Retries cycle through the servers, and would repeat them. */
  readonly #logged = new Set<string>();

  constructor(deps: RingJoinRetryLoopDeps) {
    this.#deps = deps;
    this.#joining = deps.asked === undefined ? undefined : new JoinStateMachine(deps.own, deps.asked, deps.others);
  }

  get waitsFor(): string {
    const { asked } = this.#deps;
    return asked === undefined ? 'waiting for torc add' : `waiting to join through ${asked}: ${this.#progress}`;
  }

  readonly answer = (): JoinAnswer => ({ state: 'waiting', here: 0, expected: 0, ask: this.#joining?.endpoints ?? [] });

  /**
   * Called when a ring member contacts this node under this node's name, which shows that the node has been added to
   * the ring. A node that was started without `--join` then sends its join request to that member.
   */
  onContacted(from: MemberAddress): void {
    if (this.#deps.asked === undefined) this.#joining = new JoinStateMachine(this.#deps.own, addressText(from));
  }

  /**
   * Waits until this node is accepted into a ring, repeating its join request. Returns `undefined` if aborted. Rejects
   * with a `JoinRefusal` if the ring refuses the node.
   */
  async run(): Promise<JoinSuccess | undefined> {
    const { log, signal } = this.#deps;
    while (!signal.aborted) {
      const outcome = this.#joining && (await this.#requestOnce(this.#joining));
      if (typeof outcome === 'object') return outcome;
      if (outcome !== undefined && !signal.aborted) {
        this.#progress = outcome;
        if (!this.#logged.has(outcome)) log.emit('waits-to-join', { told: outcome });
        this.#logged.add(outcome);
      }
      await sleep(RETRY_INTERVAL_MS, undefined, { signal }).catch(() => undefined);
    }
    return undefined;
  }

  /** Returns the final reply, or a progress message. */
  async #requestOnce(joining: JoinStateMachine): Promise<JoinSuccess | string> {
    const { own: member, asked, freeBytes, settings, dialer, signal } = this.#deps;
    const { endpoint } = joining;
    try {
      const own = { member, ...(asked !== undefined && { freeBytes: freeBytes(), settings }) };
      const answer = decodeJoinAnswer(await sendJoinRequest(dialer, parseAddress(endpoint), own, signal));
      joining.onAnswer(answer);
      if (answer.state !== 'waiting') return answer;
      if (answer.why !== undefined) return answer.why;
      if (answer.expected === 0) return `${endpoint} is also waiting to join, and is not bootstrapping a ring`;
      return `${answer.here} of ${answer.expected} nodes are present`;
    } catch (error) {
      if (error instanceof AskError) joining.tryNextServer();
      else if (!(error instanceof JoinRefusal)) throw error;
      else if (asked !== undefined) joining.onRefusal(error, performance.now());
      // The ring has rejected this standby node, because `torc add` was cancelled or was meant for another node. Go
      // back to waiting to be added.
      else this.#joining = undefined;
      return error.message;
    }
  }
}
