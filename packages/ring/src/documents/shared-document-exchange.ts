/**
 * Synchronizes a shared document (`shared-document.ts`) across all members. It treats the document as opaque bytes.
 *
 * 1. An exchange is two-way. The request carries the sender's document, and the receiver merges it with its own. If the
 *    result differs from what was sent, the reply carries the result.
 * 2. An exchange starts whenever a connection to a peer opens. It is repeated every `RETRY_MS` until the peer is known
 *    to have this node's document. A node therefore also passes on changes that it received from others, and nothing is
 *    sent while all members have the same document.
 * 3. If a document has a feature, nothing is sent to a peer that does not announce it, or is too old for it.
 * 4. Only members that store the document count towards a majority. A connected member that lacks the feature, such as
 *    an embedded node, is excluded. An unreachable member is assumed to store it.
 * 5. A change is *pending* on a member until that member has confirmed it. This node stores a digest of the last
 *    version that all members have confirmed. If it starts with another version, the whole document is pending on the
 *    members that it has not reached yet.
 */
import { sameBytes } from '@torc/base/bytes';
import { CodecError, DiskError, Refusal } from '@torc/base/errors';
import type { Clock, Timer } from '@torc/base/ports/clock';
import { FEATURE_LUA_FUNCTIONS, FEATURE_ACL_USERS } from '@torc/base/ports/transport';
import { isMajority, oneVoteEach, type VoteCounts } from '@torc/cluster/quorum/ring-majority';
import { runInBackground } from '@torc/storage/background-errors';
import type { Engine } from '@torc/storage/engine';
import {
  STATE_CONFIRMED_EVICTION,
  STATE_CONFIRMED_FUNCTIONS,
  STATE_CONFIRMED_INDEXES,
  STATE_CONFIRMED_LEVELS,
  STATE_CONFIRMED_USERS,
} from '@torc/storage/state-variable-ids';
import type { SharedDocumentName, SharedDocumentReplica } from '@torc/node/documents/shared-document';
import { sleep } from '@torc/node/time/sleep';
import { refusalReply, type ReplyBody } from '../peers/peer-request.ts';
import type { Peers } from '../peers/peers.ts';
import type { PickNodeDependencies } from '../shared-parts.ts';

const REPLY_MS = 2000;
const RETRY_MS = 1000;
const CATCH_UP_MS = 1000;
const BACKOFF_MS = 20;

/** The handshake feature and the message kinds of a document. */
interface Protocol {
  /** Absent if every member stores the document. */
  readonly feature?: string;
  /** The first protocol that has the messages. Absent if every compatible peer has them. */
  readonly minProtocol?: number;
  readonly request: `merge-${SharedDocumentName}`;
  readonly reply: `${SharedDocumentName}-merged`;
}

const PROTOCOLS: Readonly<Record<SharedDocumentName, Protocol>> = {
  users: { feature: FEATURE_ACL_USERS, request: 'merge-users', reply: 'users-merged' },
  functions: { feature: FEATURE_LUA_FUNCTIONS, request: 'merge-functions', reply: 'functions-merged' },
  uses: { request: 'merge-uses', reply: 'uses-merged' },
  eviction: { request: 'merge-eviction', reply: 'eviction-merged' },
  levels: { request: 'merge-levels', reply: 'levels-merged' },
  indexes: { minProtocol: 7, request: 'merge-indexes', reply: 'indexes-merged' },
};

/** The state variables with the digest of the version that all members have confirmed. */
const CONFIRMED_STATES: Readonly<Partial<Record<SharedDocumentName, number>>> = {
  levels: STATE_CONFIRMED_LEVELS,
  eviction: STATE_CONFIRMED_EVICTION,
  users: STATE_CONFIRMED_USERS,
  functions: STATE_CONFIRMED_FUNCTIONS,
  indexes: STATE_CONFIRMED_INDEXES,
};

export interface SharedDocumentExchangeDeps {
  /** Without it, a restart forgets all confirmations. */
  readonly engine?: Pick<Engine, 'isFull' | 'setStatesLater' | 'state'>;
  readonly clock: Clock;
  readonly peers: Pick<Peers, 'ask' | 'handlers' | 'hasFeature' | 'isConnected' | 'protocols'>;
  readonly actor: number;
  readonly others: () => readonly number[];
  readonly votes: () => VoteCounts;
  readonly replica: SharedDocumentReplica;
  /** Removes the parts that only an earlier release keeps. The exchange with such a peer would otherwise never end. */
  readonly withoutObsoleteParts?: ((document: Uint8Array) => Uint8Array) | undefined;
  /** A planted bug. */
  readonly hidesPending?: boolean;
}

/** Synchronizes a member's copy of a document with the rest of its ring. */
export function exchangeInRing(
  deps: PickNodeDependencies<'clock' | 'engine' | 'peers' | 'probe' | 'ring'>,
  replica: SharedDocumentReplica,
  withoutObsoleteParts?: SharedDocumentExchangeDeps['withoutObsoleteParts'],
): SharedDocumentExchange {
  const { clock, engine, peers, probe, ring } = deps;
  const members = { actor: ring.actor, others: () => ring.others, votes: () => ring.votesByReplicas };
  const hidesPending = probe.planted('settings-never-pending');
  return new SharedDocumentExchange({ clock, engine, peers, replica, withoutObsoleteParts, hidesPending, ...members });
}

export class SharedDocumentExchange {
  readonly #deps: SharedDocumentExchangeDeps;
  readonly #protocol: Protocol;
  /** For each peer, the version of this node's document that the peer is known to have. */
  readonly #confirmed = new Map<number, Uint8Array>();
  /** Peers that have replied at least once since startup, or could not be contacted. */
  readonly #tried = new Set<number>();
  /** Peers that have not completed an exchange since one failed, or since their connection was lost. */
  readonly #failed = new Set<number>();
  readonly #retrying = new Set<number>();
  #greetings = 0;
  #onTried: () => void = () => {};
  #retry: Timer | undefined;
  #isClosed = false;

  constructor(deps: SharedDocumentExchangeDeps) {
    const { handlers } = deps.peers;
    this.#deps = deps;
    this.#protocol = PROTOCOLS[deps.replica.name];
    handlers.onRequest(this.#protocol.request, (from, { document }) => this.#serve(from, document));
    handlers.on('reached', (peer) => this.#onReached(peer));
    handlers.on('lost', (peer) => {
      this.#failed.add(peer);
      this.#noteTried(peer);
      this.#saveIfAllConfirmed();
    });
    const { engine, others, replica } = deps;
    const state = CONFIRMED_STATES[replica.name];
    if (state !== undefined && engine?.state(state) === replica.settingsDigest())
      for (const actor of others()) this.#confirmed.set(actor, replica.bytes);
  }

  get actor(): number {
    return this.#deps.actor;
  }

  /** Whether the first exchange with a peer that has just connected is still running. */
  get isGreeting(): boolean {
    return this.#greetings > 0;
  }

  /**
   * The members on which the document is pending, or one of the named settings. A connected member is omitted until an
   * exchange with it fails: only the node that made a change sends it at once, and the others ask up to `RETRY_MS`
   * later.
   */
  pendingMembers(names?: readonly string[]): number[] {
    const { hidesPending, others, peers, replica } = this.#deps;
    if (hidesPending === true) return [];
    return others()
      .filter((actor) => !peers.isConnected(actor) || (this.#isKeeper(actor) && this.#failed.has(actor)))
      .filter((actor) => replica.hasChangedSince(this.#confirmed.get(actor), names));
  }

  /** Used at startup. Resolves after one exchange with every reachable peer, or after `CATCH_UP_MS`. */
  caughtUp(): Promise<void> {
    const { clock, others } = this.#deps;
    return new Promise((resolve) => {
      const late = clock.setTimer(CATCH_UP_MS, resolve);
      this.#onTried = () => {
        if (!others().every((actor) => this.#tried.has(actor))) return;
        late.cancel();
        resolve();
      };
      this.#onTried();
    });
  }

  /**
   * Sends the document to the peers after it has changed on this node. Resolves when every connected peer has
   * stored the change durably, or after `REPLY_MS`.
   */
  async spread(): Promise<void> {
    await Promise.all(this.#behind().map((actor) => this.#exchange(actor)));
  }

  /**
   * Merges the documents of a majority into this node's, which then has every change that a majority has stored.
   * Resolves with false if too few members have replied within `REPLY_MS`.
   */
  readMajority(): Promise<boolean> {
    const { peers, votes } = this.#quorum();
    const merged = new Set([this.#deps.actor]);
    const isEnough = (): boolean => isMajority(votes, (actor) => merged.has(actor));
    return new Promise((resolve) => {
      if (isEnough()) resolve(true);
      const exchanges = peers.map(async (actor) => {
        if (await this.#exchange(actor)) merged.add(actor);
        if (isEnough()) resolve(true);
      });
      void runInBackground(
        this.#deps.clock,
        Promise.all(exchanges).finally(() => resolve(false)),
      );
    });
  }

  /** Like `spread`, and resolves with whether a majority has confirmed that it stores the document. */
  async writeMajority(): Promise<boolean> {
    const { peers, votes } = this.#quorum();
    const outcomes = await Promise.all(peers.map((actor) => this.#exchange(actor)));
    const storing = [this.#deps.actor, ...peers.filter((_, at) => outcomes[at])];
    return isMajority(votes, (actor) => storing.includes(actor));
  }

  /** Waits after a conflict with another member's change. Each member waits differently long, so that one finishes. */
  backOff(attempt: number): Promise<void> {
    const { actor, clock, others } = this.#deps;
    const rank = others().filter((other) => other < actor).length;
    return sleep(clock, Math.min(BACKOFF_MS * 2 ** attempt, REPLY_MS) * (1 + (rank % 8)));
  }

  close(): void {
    this.#isClosed = true;
    this.#retry?.cancel();
  }

  /**
   * Exchanges the document with a peer that has just connected. The peer may have lost its disk or changed the document
   * since the last exchange.
   */
  #onReached(actor: number): void {
    this.#confirmed.delete(actor);
    if (!this.#isKeeper(actor) || this.#deps.replica.isSilent) {
      this.#failed.delete(actor);
      return this.#noteTried(actor);
    }
    this.#greetings += 1;
    void runInBackground(this.#deps.clock, this.#exchange(actor)).finally(() => (this.#greetings -= 1));
  }

  async #serve(from: number, document: Uint8Array): Promise<ReplyBody> {
    const problem = await this.#take(from, document);
    if (problem !== undefined)
      return refusalReply(problem instanceof DiskError ? 'disk-full' : 'bad-message', problem.message);
    const kind = this.#protocol.reply;
    return this.#isSame(document) ? { kind } : { kind, document: this.#deps.replica.bytes };
  }

  /** Whether a peer's valid document equals this node's. */
  #isSame(document: Uint8Array): boolean {
    const { replica, withoutObsoleteParts } = this.#deps;
    if (sameBytes(replica.bytes, document)) return true;
    return withoutObsoleteParts !== undefined && sameBytes(replica.bytes, withoutObsoleteParts(document));
  }

  /** Whether the peer is connected, and stores the document. */
  #isKeeper(actor: number): boolean {
    const { peers } = this.#deps;
    const { feature, minProtocol } = this.#protocol;
    if (minProtocol !== undefined && !peers.protocols.has(actor, minProtocol)) return false;
    return feature === undefined ? peers.isConnected(actor) : peers.hasFeature(actor, feature);
  }

  #noteTried(actor: number): void {
    this.#tried.add(actor);
    this.#onTried();
  }

  /** Returns the connected peers that keep the document, and the votes of all members that may keep it. */
  #quorum(): { readonly peers: readonly number[]; readonly votes: VoteCounts } {
    const { others, peers } = this.#deps;
    const connected = others().filter((actor) => this.#isKeeper(actor));
    const absent = others().filter((actor) => !connected.includes(actor) && !peers.isConnected(actor));
    const keepers = [this.#deps.actor, ...connected, ...absent];
    const votes = new Map([...this.#deps.votes()].filter(([actor]) => keepers.includes(actor)));
    // If embedded nodes hold all replicas, no member that stores the document has a vote. Give each of them one.
    return { peers: connected, votes: votes.size > 0 ? votes : oneVoteEach(keepers) };
  }

  #behind(): number[] {
    const { others, replica } = this.#deps;
    if (replica.isSilent) return [];
    return others().filter((actor) => this.#isKeeper(actor) && this.#confirmed.get(actor) !== replica.bytes);
  }

  /** Resolves with whether the peer has stored this node's document, and this node the peer's. */
  async #exchange(actor: number): Promise<boolean> {
    const { clock, peers } = this.#deps;
    const document = this.#deps.replica.bytes;
    const reply = await peers.ask(actor, { kind: this.#protocol.request, document }, clock.monotonicMs() + REPLY_MS);
    let isComplete = false;
    if (typeof reply !== 'string' && reply.kind === this.#protocol.reply && !this.#isClosed) {
      const merged = ('document' in reply ? reply.document : undefined) ?? document;
      this.#failed.delete(actor);
      isComplete = (await this.#take(actor, merged)) === undefined;
    } else this.#failed.add(actor);
    this.#noteTried(actor);
    this.#retryLater();
    return isComplete;
  }

  /**
   * Merges a peer's document into this node's. Returns the error if it is malformed, or if the result could
   * not be stored.
   */
  async #take(from: number, document: Uint8Array): Promise<CodecError | DiskError | undefined> {
    const { replica } = this.#deps;
    try {
      await replica.merge(document);
      // A peer with a full disk also sends changes that it has not stored, so only its reply ends a failure.
      if (this.#isSame(document) && !this.#failed.has(from)) this.#confirmed.set(from, replica.bytes);
      this.#saveIfAllConfirmed();
      return undefined;
    } catch (error) {
      if (!(error instanceof CodecError || error instanceof DiskError)) throw error;
      return error;
    } finally {
      this.#retryLater();
    }
  }

  /** A digest that cannot be saved only makes the next start report the document as pending. */
  #saveIfAllConfirmed(): void {
    const { engine, others, replica } = this.#deps;
    const state = CONFIRMED_STATES[replica.name];
    if (this.#isClosed || state === undefined || engine === undefined || engine.isFull) return;
    if (!replica.hasChangedSince(undefined)) return;
    if (others().some((actor) => replica.hasChangedSince(this.#confirmed.get(actor)))) return;
    const digest = replica.settingsDigest();
    try {
      if (engine.state(state) !== digest) engine.setStatesLater([[state, digest]], () => {});
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
    }
  }

  #retryLater(): void {
    if (this.#isClosed || this.#retry !== undefined || this.#behind().length === 0) return;
    const { clock } = this.#deps;
    this.#retry = clock.setTimer(RETRY_MS, () => {
      this.#retry = undefined;
      for (const actor of this.#behind().filter((one) => !this.#retrying.has(one))) {
        this.#retrying.add(actor);
        void runInBackground(
          clock,
          this.#exchange(actor).finally(() => this.#retrying.delete(actor)),
        );
      }
    });
  }
}
