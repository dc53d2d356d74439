/**
 * Counts this node's requests since startup, by route and by outcome. A command whose keys belong to several leaders
 * counts as one request per leader. A retried request is counted once, with its final outcome.
 */
import type { ReplicaDistance } from '../hints/replica-selector.ts';
import type { RejectionCode } from '../outcome.ts';
import type { RequestOutcome } from '../request.ts';

export type ReadOrWrite = 'read' | 'write';

/** `here`: run for a local client. `forwarded`: sent to the leader. `for-peer`: run for another node's client. */
export type RequestRouteMetricLabel = 'here' | 'forwarded' | 'for-peer';

/**
 * The outcome of a request, as a metric label. Once `MAX_ENDS` distinct outcomes have been counted, new rejection codes
 * count as `other`.
 */
export type RequestOutcomeMetricLabel = 'applied' | 'answered' | 'unknown' | 'other' | RejectionCode;

/**
 * Maximum number of distinct request outcomes that get their own counter. The outcomes include rejection codes received
 * from other nodes. A node that runs a newer release may send codes that this release does not know, so their number
 * must be limited.
 */
const MAX_ENDS = 32;

export class RequestCounts {
  /** The fetches from other nodes for reads that need one replica. */
  readonly replicaReads: Record<ReplicaDistance, number> = { 'same-zone': 0, 'other-zone': 0, 'other-dc': 0 };
  readonly #ends = {
    read: new Map<RequestOutcomeMetricLabel, number>(),
    write: new Map<RequestOutcomeMetricLabel, number>(),
  };
  readonly #routes = {
    read: { here: 0, forwarded: 0, 'for-peer': 0 },
    write: { here: 0, forwarded: 0, 'for-peer': 0 },
  };

  /**
   * The number of reads that took the fast path, which runs a command on this node without routing. `localWrites` is
   * the same count for writes. For speed, they are plain counters that are added to the totals only when the totals are
   * read.
   */
  localReads = 0;
  localWrites = 0;
  /**
   * The number of routed reads that succeeded. `#applied` is the same count for writes. Both are added to the
   * per-outcome maps in `#ends` only when the totals are read, which avoids a map lookup per request.
   */
  #answered = 0;
  #applied = 0;

  get ends(): Readonly<Record<ReadOrWrite, ReadonlyMap<RequestOutcomeMetricLabel, number>>> {
    this.#addUp();
    return this.#ends;
  }

  get routes(): Readonly<Record<ReadOrWrite, Readonly<Record<RequestRouteMetricLabel, number>>>> {
    this.#addUp();
    return this.#routes;
  }

  routed(kind: ReadOrWrite, where: RequestRouteMetricLabel): void {
    const routes = kind === 'read' ? this.#routes.read : this.#routes.write;
    if (where === 'forwarded') routes.forwarded += 1;
    else if (where === 'here') routes.here += 1;
    else routes['for-peer'] += 1;
  }

  ended(writes: boolean, outcome: RequestOutcome): void {
    if (outcome.outcome === 'rejected') this.#add(writes ? 'write' : 'read', outcome.code, 1);
    else if (outcome.outcome === 'unknown') this.#add(writes ? 'write' : 'read', 'unknown', 1);
    else if (writes) this.#applied += 1;
    else this.#answered += 1;
  }

  #add(kind: ReadOrWrite, code: RequestOutcomeMetricLabel, times: number): void {
    const ends = this.#ends[kind];
    const how = ends.has(code) || ends.size < MAX_ENDS ? code : 'other';
    ends.set(how, (ends.get(how) ?? 0) + times);
  }

  #addUp(): void {
    const [reads, writes] = [this.localReads, this.localWrites];
    this.localReads = 0;
    this.localWrites = 0;
    this.#routes.read.here += reads;
    this.#routes.write.here += writes;
    if (reads + this.#answered > 0) this.#add('read', 'answered', reads + this.#answered);
    if (writes + this.#applied > 0) this.#add('write', 'applied', writes + this.#applied);
    this.#answered = 0;
    this.#applied = 0;
  }
}
