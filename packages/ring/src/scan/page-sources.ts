/** Chooses the nodes that serve the positions of a listing or a count, and sends them their requests. */
import { DamageError, DiskError, Refusal } from '@torc/base/errors';
import type { Level } from '@torc/base/consistency-level';
import { isQuorumMet } from '@torc/cluster/quorum/requirements';
import type { PlacedReplica } from '@torc/cluster/topology/topology';
import { sleep } from '@torc/node/time/sleep';
import type { RingPositionRange } from '@torc/wire/peer/listing-messages';
import type { PeerRefusalCode } from '@torc/wire/peer/messages';
import { sortedByDistance } from '../hints/replica-selector.ts';
import { type RejectedOutcome, rejectedOutcome, type RejectionCode, unknownBucketRejection } from '../outcome.ts';
import { type NoReplyReason, refusalReply, type ReplyBody, type RequestBody } from '../peers/peer-request.ts';
import type { Peers } from '../peers/peers.ts';
import { canElectLeader, reachableReplicas } from '../peers/reachable.ts';
import { withSloppyAdvice } from '../routing/request-failures.ts';
import { LAST_POSITION, lastRingPositionInPartition } from '@torc/node/store/scan-cursor';
import { type AskedPositions, confirmPartitionsHaveLeaders, type SourceDeps } from './source-check.ts';

/** Interval at which a pending request checks that its node is still up. */
const WATCH_MS = 250;
export const RETRY_MS = 10;

/** Placeholder node id for when no known node can serve the request. */
const NO_NODE = 0;

/** The refusals that another attempt would not change. */
export const FINAL_REFUSALS: Partial<Record<PeerRefusalCode, RejectionCode>> = {
  damaged: 'damaged',
  'disk-full': 'disk-full',
  'no-index': 'unsupported',
};

export interface PageDeps extends SourceDeps {
  readonly peers: Peers;
}

export interface PositionsToRead {
  readonly bucket: number;
  /** The range of ring positions, inclusive. Default: all. */
  readonly from?: number | undefined;
  readonly to?: number | undefined;
  /** Filters keys by ring position. It must return the same result for all positions of a partition. */
  readonly isWanted?: ((position: number) => boolean) | undefined;
  readonly level: Level;
  readonly deadlineMs: number;
}

interface AskAllOptions {
  /** While a source reports that it is working, the deadline moves, up to this long from the start. */
  readonly maxWaitMs?: number | undefined;
  /** The first protocol that has the request. The read is rejected as `unsupported` if a source lacks it. */
  readonly minProtocol?: number;
  /** Whether the replies of only some sources are a result. */
  readonly suffices?: (replies: readonly ReplyBody[]) => boolean;
}

/** The positions that one node serves. */
export interface Share extends AskedPositions {
  readonly actor: number;
}

type Source = Pick<Share, 'actor' | 'fromAnyReplica'>;
type SourceRequest = Extract<RequestBody, AskedPositions>;

export class PageSources {
  readonly #deps: PageDeps;
  readonly #handlers = new Map<string, (ask: never, deadlineMs: number) => Promise<ReplyBody>>();

  constructor(deps: PageDeps) {
    this.#deps = deps;
  }

  /** Registers the function that serves a kind of request, both for peers and for this node. */
  serve<K extends SourceRequest['kind']>(
    kind: K,
    handler: (ask: Extract<SourceRequest, { kind: K }>, deadlineMs: number) => Promise<ReplyBody>,
  ): void {
    const answer = (ask: never, deadlineMs: number): Promise<ReplyBody> =>
      handler(ask, deadlineMs).catch(refusalOfFailedRead);
    this.#handlers.set(kind, answer);
    this.#deps.peers.handlers.onRequest(kind, (_from, request, deadlineMs) => answer(request as never, deadlineMs));
  }

  /** Returns the reason why the database cannot be read from `position` on at this level, whichever nodes are up. */
  impossibility(bucket: number, position: number, level: Level): RejectedOutcome | undefined {
    const partition = this.#deps.leaders.partitions.at(bucket, position);
    return partition === undefined
      ? unknownBucketRejection(bucket)
      : this.#deps.router.routes.impossible(partition, level);
  }

  /** Divides the positions among their sources, for at most `maxPartitions`. `next` is the first position left out. */
  sharesOf(
    read: PositionsToRead,
    attempt: number,
    maxPartitions: number = Infinity,
  ): { shares: Share[]; next: number } {
    const { bucket, isWanted, to: last = LAST_POSITION } = read;
    const bits = this.#deps.leaders.partitions.bitsOfDatabase(bucket);
    const shares = new Map<string, Share & { readonly ranges: RingPositionRange[] }>();
    let { from = 0 } = read;
    for (let left = maxPartitions; left > 0 && from <= last; left -= 1) {
      const to = Math.min(lastRingPositionInPartition(from, bits), last);
      if (isWanted?.(from) !== false) {
        const source = this.#sourceOf(read, from, attempt);
        const name = `${source.actor} ${source.fromAnyReplica}`;
        const share = shares.getOrInsert(name, { ...source, bucket, ranges: [] });
        const adjoining = share.ranges.at(-1)?.to === from - 1 ? share.ranges.pop() : undefined;
        share.ranges.push({ from: adjoining?.from ?? from, to });
      }
      from = to + 1;
    }
    return { shares: [...shares.values()], next: from };
  }

  /** Asks all sources of the positions until they answer in the same attempt, and resolves to their replies. */
  async askAll(
    read: PositionsToRead & AskAllOptions,
    requestOf: (share: AskedPositions, sources: number) => SourceRequest,
  ): Promise<readonly ReplyBody[] | RejectedOutcome> {
    const { clock, peers } = this.#deps;
    const impossible = this.impossibility(read.bucket, read.from ?? 0, read.level);
    if (impossible !== undefined) return impossible;
    const timeoutMs = read.deadlineMs - clock.monotonicMs();
    const latestMs = clock.monotonicMs() + (read.maxWaitMs ?? timeoutMs);
    let { deadlineMs } = read;
    let text = withSloppyAdvice('a partition could not be read: no leader answered before the deadline', read.level);
    for (let attempt = 0; clock.monotonicMs() < deadlineMs; attempt += 1) {
      if (peers.isClosed) return rejectedOutcome('stopped', 'the node is stopping');
      const { shares } = this.sharesOf(read, attempt);
      const older = shares.find(({ actor }) => (peers.protocols.of(actor) ?? Infinity) < (read.minProtocol ?? 0));
      if (older !== undefined)
        return rejectedOutcome(
          'unsupported',
          `member ${this.#deps.node.nameOf(older.actor)} runs an older release: upgrade it`,
        );
      const ask = ({ actor, ...share }: Share): Promise<ReplyBody | undefined> =>
        this.ask(actor, requestOf(share, shares.length), deadlineMs);
      const replies = await Promise.all(shares.map(ask));
      const answers = replies.flatMap((reply) => (reply === undefined || reply.kind === 'refused' ? [] : [reply]));
      if (answers.length === replies.length || read.suffices?.(answers) === true) return answers;
      for (const reply of replies) {
        if (reply?.kind !== 'refused') continue;
        const code = FINAL_REFUSALS[reply.code];
        if (code !== undefined) return rejectedOutcome(code, reply.text);
        if (reply.code === 'rebuilding' || reply.code === 'too-busy') text = reply.text;
        if (reply.code === 'rebuilding') deadlineMs = Math.min(clock.monotonicMs() + timeoutMs, latestMs);
      }
      if (attempt > 0) await sleep(clock, RETRY_MS);
    }
    return rejectedOutcome('unavailable', text);
  }

  /** Resolves to `undefined` without a reply. If another attempt may help, it first prompts the search for leaders. */
  async ask(actor: number, ask: SourceRequest, deadlineMs: number): Promise<ReplyBody | undefined> {
    const answer = await this.#watch(actor, ask, deadlineMs);
    const reply = typeof answer === 'string' ? undefined : answer;
    const isRefused =
      reply?.kind === 'refused' && FINAL_REFUSALS[reply.code] === undefined && reply.code !== 'rebuilding';
    if ((reply === undefined || isRefused) && !ask.fromAnyReplica) {
      const soonMs = Math.min(deadlineMs, this.#deps.clock.monotonicMs() + WATCH_MS);
      await confirmPartitionsHaveLeaders(this.#deps, ask, soonMs);
    }
    return reply;
  }

  /**
   * Chooses the node to query for a partition's keys. This is normally the leader. If the consistency level allows any
   * replica, it is the nearest one, which may be this node, and a different one on each retry.
   */
  #sourceOf({ bucket, level }: PositionsToRead, position: number, attempt: number): Source {
    const { leaders, ring, router } = this.#deps;
    const partition = leaders.partitions.at(bucket, position) ?? 0;
    const replicas = ring.locateAt(bucket, position)?.placement.replicas ?? [];
    const fromAnyReplica = this.#allowsAnyReplica(level, partition, replicas);
    if (!fromAnyReplica) return { actor: router.routes.to(partition) ?? NO_NODE, fromAnyReplica };
    const others = sortedByDistance(ring, reachableReplicas(this.#deps, replicas)).filter((one) => one !== ring.actor);
    const candidates = leaders.hasCompleteReplica(partition) ? [ring.actor, ...others] : others;
    return { actor: candidates[attempt % candidates.length] ?? NO_NODE, fromAnyReplica };
  }

  #allowsAnyReplica(level: Level, partition: number, replicas: readonly PlacedReplica[]): boolean {
    const { leaders, router } = this.#deps;
    const demand = router.routes.demandOf(partition, level);
    const leaderless = 'impossible' in demand ? undefined : demand.leaderless;
    if (leaderless === undefined) return false;
    const isOne = leaderless.count === 1 && !leaderless.isFallback;
    // If this node holds undelivered writes (hints) for the partition, scan the leader instead of any replica. Hints
    // are delivered to the leader, so a scan of another replica could miss those writes.
    const isHinted = leaders.hints.has(partition) && router.routes.to(partition) !== undefined;
    if (canElectLeader(this.#deps, replicas)) return isOne && !isHinted;
    return isOne || leaderless.isSloppy || isQuorumMet(leaderless, reachableReplicas(this.#deps, replicas));
  }

  /**
   * The reply can be slow if very many keys share one Redis hash tag. This therefore waits until the deadline, and
   * gives up earlier only if a member goes down in the meantime.
   */
  async #watch(actor: number, ask: SourceRequest, deadlineMs: number): Promise<ReplyBody | NoReplyReason> {
    const { clock, peers, ring } = this.#deps;
    const downCount = (): number =>
      ring.topology.members.filter((member) => member.actor !== ring.actor && peers.isDown(member.actor)).length;
    if (actor === NO_NODE || (actor !== ring.actor && peers.isDown(actor))) return 'unreachable';
    const before = downCount();
    const asked = this.#send(actor, ask, deadlineMs);
    while (downCount() <= before) {
      const answer = await Promise.race([asked, sleep(clock, WATCH_MS)]);
      if (answer !== undefined) return answer;
    }
    return 'lost';
  }

  async #send(actor: number, ask: SourceRequest, deadlineMs: number): Promise<ReplyBody | NoReplyReason> {
    const { leaders, peers, ring } = this.#deps;
    // Deliver this node's hinted writes first, so that the scan sees them. `confirmPartitionsHaveLeaders` achieves that
    // by sending each leader an empty read, because a node always delivers its earlier hints before it sends a command.
    if (!ask.fromAnyReplica && leaders.hintCount > 0) await confirmPartitionsHaveLeaders(this.#deps, ask, deadlineMs);
    if (actor !== ring.actor) return peers.ask(actor, ask, deadlineMs);
    return this.#handlers.get(ask.kind)?.(ask as never, deadlineMs) ?? 'unreachable';
  }
}

/** Returns the reply of a source whose read has thrown, or rethrows an unexpected error. */
export function refusalOfFailedRead(error: unknown): ReplyBody {
  if (error instanceof DamageError) return refusalReply('damaged', error.message);
  if (error instanceof Refusal && error.code === 'disk-full') return refusalReply('disk-full', error.message);
  if (error instanceof DiskError || error instanceof Refusal) return refusalReply('stopped', error.message);
  throw error;
}
