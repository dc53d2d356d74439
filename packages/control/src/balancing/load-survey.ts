/** Reports this member's load to peers, and collects the load of all members. */
import type { Disk } from '@torc/base/ports/disk';
import { PEER_LIMITS } from '@torc/wire/peer/limits';
import type { LoadMetricsReply } from '@torc/wire/peer/load-messages';
import { freeDiskBytesOf } from '@torc/node/free-bytes';
import type { ReplicationHost } from '@torc/ring/replication/replication-host';
import type { LeaderPlacementPolicy } from '@torc/ring/request';
import { refusalReply } from '@torc/ring/peers/peer-request';
import type { PickNodeDependencies } from '@torc/ring/shared-parts';
import type { LeaderToClientAffinity } from '@torc/ring/routing/leader-to-client-affinity';
import { type HeatMeter, partitionHeat } from './heat-meter.ts';

const ANSWER_MS = 2000;

const NOT_SERVING = refusalReply('stopped', 'this node has no load to report: it does not serve clients');

export type MemberLoad = Omit<LoadMetricsReply, 'id' | 'stamp'>;

/** The load figures that the server supplies, because the node cannot measure them itself. */
export interface LocalLoadMetricsSource {
  readonly meter: HeatMeter;
  readonly canAutoscale: boolean;
  /**
   * Measures event-loop utilization. `share` is the fraction of the last few seconds during which the loop was busy.
   */
  readonly loop: { readonly share: number; close(): void };
}

export interface LoadSurveyDeps extends PickNodeDependencies<'clock' | 'engine' | 'ring' | 'peers'> {
  readonly disk: Pick<Disk, 'freeBytes'>;
  readonly leaders: ReplicationHost;
  readonly affinity: LeaderToClientAffinity;
  readonly leaderPlacement: LeaderPlacementPolicy;
}

export class LoadSurvey {
  /** Supplies this node's load measurements. Until it is set, peers' requests for the load are declined. */
  source: LocalLoadMetricsSource | undefined;
  readonly #deps: LoadSurveyDeps;

  constructor(deps: LoadSurveyDeps) {
    this.#deps = deps;
    deps.peers.handlers.onRequest('ask-load', () => this.#own() ?? NOT_SERVING);
  }

  /** Fetches one member's load. Resolves to `undefined` if the member does not reply in time. */
  async of(actor: number): Promise<MemberLoad | undefined> {
    const { clock, peers, ring } = this.#deps;
    if (actor === ring.actor) return this.#own();
    if (peers.isDown(actor)) return undefined;
    const answer = await peers.ask(actor, { kind: 'ask-load' }, clock.monotonicMs() + ANSWER_MS);
    return typeof answer !== 'string' && answer.kind === 'load' ? answer : undefined;
  }

  /** The load of each member that replies, by node id. */
  async all(): Promise<ReadonlyMap<number, MemberLoad>> {
    const { members } = this.#deps.ring.topology;
    const answers = await Promise.all(members.map(async ({ actor }) => ({ actor, load: await this.of(actor) })));
    return new Map(answers.flatMap(({ actor, load }) => (load === undefined ? [] : [[actor, load] as const])));
  }

  /** The key accesses per second of this member's clients, by database. */
  databaseAccesses(): { readonly db: number; readonly perSecond: number }[] {
    const rates = this.source?.meter.databases(this.#deps.clock.monotonicMs()) ?? [];
    return [...rates].map(([db, perSecond]) => ({ db, perSecond: Math.round(perSecond) }));
  }

  #own(): MemberLoad | undefined {
    if (this.source === undefined) return undefined;
    const { affinity, clock, engine, leaderPlacement, leaders, ring } = this.#deps;
    const { canAutoscale, meter } = this.source;
    const nowMs = clock.monotonicMs();
    const { behind, leaderless, leads } = leaders.overview;
    const partitions = partitionHeat(meter.slots(nowMs), { partitionAt: (db, at) => leaders.partitions.at(db, at) })
      .map(({ partition, read, write }) => ({ partition, heat: u32(read + write) }))
      .filter(({ heat }) => heat > 0);
    return {
      kind: 'load',
      epoch: ring.epoch,
      commandsPerSecond: u32(meter.commandsPerSecond(nowMs)),
      busyPermille: u32(1000 * this.source.loop.share),
      p99Us: u32(1000 * meter.p99Ms(nowMs)),
      dataBytes: engine.parts.versionSet.liveBytes,
      // If the free space cannot be read, report it as unlimited. A failing disk must not look full to the autoscaler,
      // because adding nodes would not fix it.
      freeBytes: freeDiskBytesOf(this.#deps.disk) ?? Number.MAX_SAFE_INTEGER,
      leads,
      lagging: [...behind.values()].reduce((sum, count) => sum + count, leaders.trusted === undefined ? 1 : leaderless),
      refusesSteering: leaderPlacement === 'spread' || affinity.colocatedAt !== undefined,
      canAutoscale,
      partitions: partitions.slice(0, PEER_LIMITS.replicas),
    };
  }
}

/** Each partition's access rate, summed over the clients of all members. */
export function ringHeat(loads: Iterable<MemberLoad>): Map<number, number> {
  const sums = new Map<number, number>();
  for (const { partitions } of loads) {
    for (const { partition, heat } of partitions) sums.set(partition, (sums.get(partition) ?? 0) + heat);
  }
  return sums;
}

function u32(value: number): number {
  return Math.min(Math.max(0, Math.round(value)), 0xffff_ffff);
}
