/**
 * Moves leadership towards the nodes that clients use, and away from members that are slow or out of service. Each node
 * decides from its own counters, without messages, and passes the result to
 * `@torc/cluster/balancing/hand-over-scheduler`.
 */
import { LeaderColocation, type LeaderPlacementPolicy } from '@torc/cluster/balancing/leader-colocation';
import type { Leadership } from '@torc/cluster/leadership';
import type { ReasonNotToLead } from '@torc/cluster/replication/protocol-context';
import { WriteOriginTracker } from '@torc/cluster/balancing/write-origin-tracker';
import { lastResortLeadersOf } from '@torc/cluster/topology/out-of-service';
import type { Topology } from '@torc/cluster/topology/topology';
import type { Clock } from '@torc/base/ports/clock';
import type { RingView } from '../membership/ring-view.ts';
import type { SlowMembers, SlownessVerdict } from '../membership/slow-members.ts';

/** Interval between checks of which members are slow, and whether a quiesced member may lead partitions again. */
const CHECK_MS = 500;

export interface LeaderToClientAffinityDeps {
  readonly clock: Clock;
  readonly ring: Pick<RingView, 'actor' | 'dcOf' | 'topology'>;
  readonly leaderPlacement: LeaderPlacementPolicy;
  readonly slowMembers: Pick<SlowMembers, 'verdictOf' | 'verdicts'>;
}

/** Counts of this node's client commands since startup, split into those run locally and those forwarded. */
interface ClientCounts {
  readonly routes: Readonly<Record<'read' | 'write', { readonly here: number; readonly forwarded: number }>>;
}

export class LeaderToClientAffinity {
  readonly #colocation: LeaderColocation;
  readonly #deps: LeaderToClientAffinityDeps;
  readonly #writeOrigins: WriteOriginTracker;
  #lastCheck: { readonly topology: Topology; readonly leadership: Leadership; readonly atMs: number } | undefined;
  #ownVerdict: SlownessVerdict | undefined;
  #ownWrites = 0;

  constructor(deps: LeaderToClientAffinityDeps) {
    const { ring } = deps;
    this.#deps = deps;
    this.#colocation = new LeaderColocation(ring.actor);
    this.#writeOrigins = new WriteOriginTracker(ring.dcOf(ring.actor));
  }

  /**
   * The id of the node to which partition leadership is being concentrated because nearly all clients are connected to
   * it, if any.
   */
  get colocatedAt(): number | undefined {
    return this.#colocation.at;
  }

  /** Suspends client-based leader placement until this time. */
  pause(untilMs: number): void {
    this.#colocation.pause(untilMs);
  }

  /** Counts commands that a peer has forwarded to this node, and the writes among them. */
  served(peer: number, commands: number, writes: number): void {
    this.#colocation.served(peer, commands);
    this.#writeOrigins.countWrites(this.#deps.ring.dcOf(peer), writes);
  }

  tick(leadership: Leadership, counts: ClientCounts, leadsAny: boolean, nowMs: number): void {
    const { leaderPlacement } = this.#deps;
    this.#avoid(leadership, nowMs);
    if (leaderPlacement === 'spread' || !this.#colocation.isDue(nowMs)) return;
    const { read, write } = counts.routes;
    const forwarded = read.forwarded + write.forwarded;
    this.#colocation.review(nowMs, { own: read.here + write.here + forwarded, forwarded }, leadsAny);
    leadership.handOvers.colocationNode = this.#colocation.colocationNode;
    leadership.handOvers.near = this.#writingNodes(leadership, write.here);
  }

  #avoid(leadership: Leadership, nowMs: number): void {
    const { clock, ring, slowMembers } = this.#deps;
    // A starved node runs rarely, so it acts on its own verdict at once.
    const verdict = slowMembers.verdictOf(ring.actor);
    const last = verdict === this.#ownVerdict ? this.#lastCheck : undefined;
    this.#ownVerdict = verdict;
    if (last?.topology === ring.topology && last.leadership === leadership && nowMs < last.atMs + CHECK_MS) return;
    this.#lastCheck = { topology: ring.topology, leadership, atMs: nowMs };
    const avoided = new Map<number, ReasonNotToLead>();
    for (const [actor, { isRecovering }] of slowMembers.verdicts)
      avoided.set(actor, isRecovering ? 'recovering' : 'slow');
    for (const actor of lastResortLeadersOf(ring.topology, clock.wallMs())) avoided.set(actor, 'out-of-service');
    leadership.maintenance.avoid(avoided);
  }

  #writingNodes({ hints }: Leadership, ownWrites: number): ReadonlySet<number> | undefined {
    const { ring } = this.#deps;
    this.#writeOrigins.countWrites(ring.dcOf(ring.actor), ownWrites - this.#ownWrites);
    this.#ownWrites = ownWrites;
    for (const [giver, count] of hints.merged) this.#writeOrigins.countWrites(ring.dcOf(giver), count);
    hints.merged.clear();
    this.#writeOrigins.review();
    const { members } = ring.topology;
    const near = members.filter(({ dc }) => dc === this.#writeOrigins.dc).map(({ actor }) => actor);
    return near.length === 0 || near.length === members.length ? undefined : new Set(near);
  }
}
