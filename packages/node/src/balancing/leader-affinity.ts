/** Tells the hand-overs of a node where its partitions should be led: by the clients, and by what an operator said. */
import { Gathering, type LeaderPlacement } from '@torc/cluster/balancing/gathering';
import type { Leadership } from '@torc/cluster/leadership';
import { WritingDc } from '@torc/cluster/balancing/writing-dc';
import { avoidedOf } from '@torc/cluster/topology/out-of-service';
import type { Topology } from '@torc/cluster/topology/topology';
import type { Clock } from '@torc/base/ports/clock';
import type { RingView } from '../membership/ring-view.ts';
import type { RequestCounts } from '../routing/request-counts.ts';

/** How often it is looked whether the time of a quiesced member has run out. */
const LOOK_MS = 1000;

export interface LeaderAffinityParts {
  readonly clock: Clock;
  readonly ring: Pick<RingView, 'actor' | 'dcOf' | 'topology'>;
  readonly counts: RequestCounts;
  readonly leaderPlacement: LeaderPlacement;
}

export class LeaderAffinity {
  readonly gathering: Gathering;
  readonly #parts: LeaderAffinityParts;
  readonly #writing: WritingDc;
  #looked: { readonly topology: Topology; readonly leadership: Leadership; readonly atMs: number } | undefined;
  #ownWrites = 0;

  constructor(parts: LeaderAffinityParts) {
    const { ring } = parts;
    this.#parts = parts;
    this.gathering = new Gathering(ring.actor);
    this.#writing = new WritingDc(ring.dcOf(ring.actor));
  }

  /** A peer sent commands here. */
  served(peer: number, commands: number, writes: number): void {
    this.gathering.served(peer, commands);
    this.#writing.wrote(this.#parts.ring.dcOf(peer), writes);
  }

  tick(leadership: Leadership, leadsAny: boolean, nowMs: number): void {
    const { counts, leaderPlacement } = this.#parts;
    this.#avoid(leadership, nowMs);
    if (leaderPlacement === 'spread' || !this.gathering.isDue(nowMs)) return;
    const { read, write } = counts.routes;
    const forwarded = read.forwarded + write.forwarded;
    this.gathering.review(nowMs, { own: read.here + write.here + forwarded, forwarded }, leadsAny);
    leadership.handOvers.favourite = this.gathering.favourite;
    leadership.handOvers.near = this.#writingNodes(leadership, write.here);
  }

  #avoid(leadership: Leadership, nowMs: number): void {
    const { clock, ring } = this.#parts;
    const last = this.#looked;
    if (last?.topology === ring.topology && last.leadership === leadership && nowMs < last.atMs + LOOK_MS) return;
    this.#looked = { topology: ring.topology, leadership, atMs: nowMs };
    leadership.care.avoid(avoidedOf(ring.topology, clock.wallMs()));
  }

  #writingNodes({ hints }: Leadership, ownWrites: number): ReadonlySet<number> | undefined {
    const { ring } = this.#parts;
    this.#writing.wrote(ring.dcOf(ring.actor), ownWrites - this.#ownWrites);
    this.#ownWrites = ownWrites;
    for (const [giver, count] of hints.merged) this.#writing.wrote(ring.dcOf(giver), count);
    hints.merged.clear();
    this.#writing.review();
    const { members } = ring.topology;
    const near = members.filter(({ dc }) => dc === this.#writing.dc).map(({ actor }) => actor);
    return near.length === 0 || near.length === members.length ? undefined : new Set(near);
  }
}
