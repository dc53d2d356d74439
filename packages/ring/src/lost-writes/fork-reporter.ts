/**
 * Reports that a member may have formed a second majority. The voters then move all its partitions to their next
 * generation (`@torc/cluster/topology/forks`), in which every replica is checked and compared in full.
 */
import { lastJoinOf } from '@torc/cluster/topology/forks';
import { usesTopologyVoting } from '@torc/cluster/topology/topology';
import { runInBackground } from '@torc/storage/background-errors';
import { PEER_LIMITS } from '@torc/wire/peer/limits';
import type { PartitionReplicaReference } from '@torc/wire/peer/messages';
import type { ReplicaStateChangeRequester } from '../membership/replica-state-change-requester.ts';
import type { PickNodeDependencies } from '../shared-parts.ts';

const JOIN_REPORTED_MS = 86_400_000;

export interface ForkReporterDeps extends PickNodeDependencies<'clock' | 'probe' | 'peers' | 'ring'> {
  readonly requests: ReplicaStateChangeRequester;
}

export class ForkReporter {
  readonly #deps: ForkReporterDeps;
  readonly #isDisabled: boolean;
  /** The partitions with their placement numbers at the report, so that a repeated request changes nothing. */
  readonly #pending = new Map<string, PartitionReplicaReference>();
  #sending: Promise<void> | undefined;
  #join: { readonly epoch: number; readonly untilMs: number };

  constructor(deps: ForkReporterDeps) {
    this.#deps = deps;
    this.#isDisabled = deps.probe.planted('forked-positions-trusted');
    this.#join = { epoch: deps.ring.epoch, untilMs: Number.NEGATIVE_INFINITY };
    deps.ring.onChange((topology) => {
      const epoch = lastJoinOf(topology)?.epoch ?? 0;
      if (epoch > this.#join.epoch) this.#join = { epoch, untilMs: deps.clock.monotonicMs() + JOIN_REPORTED_MS };
    });
    deps.peers.handlers.onRound(() => {
      if (this.#pending.size > 0) void runInBackground(deps.clock, this.send());
    });
  }

  /** The epoch that has joined two topologies, for a day after this process has adopted it. */
  get joinedEpoch(): number | undefined {
    return this.#deps.clock.monotonicMs() < this.#join.untilMs ? this.#join.epoch : undefined;
  }

  /** The old copy is one of `suspects`. The report is repeated in every round until the voters have it. */
  report(suspects: readonly number[]): void {
    const { topology } = this.#deps.ring;
    if (this.#isDisabled || !usesTopologyVoting(topology)) return;
    for (const { name: placementClass, placements } of topology.classes) {
      for (const [partition, { number: placement, replicas }] of placements.entries()) {
        if (replicas.length > 1 && replicas.some(({ actor }) => suspects.includes(actor)))
          this.#pending.set(`${placementClass} ${partition}`, { placementClass, partition, placement });
      }
    }
  }

  /** Resolves after one attempt. */
  send(): Promise<void> {
    this.#sending ??= this.#send().finally(() => {
      this.#sending = undefined;
    });
    return this.#sending;
  }

  async #send(): Promise<void> {
    const { probe, requests } = this.#deps;
    const sent = [...this.#pending].slice(0, PEER_LIMITS.replicas);
    const partitions = sent.map(([, partition]) => partition);
    if (sent.length === 0 || !(await requests.make('forked', partitions))) return;
    probe.reached('lost writes: a fork is reported');
    for (const [name, partition] of sent) if (this.#pending.get(name) === partition) this.#pending.delete(name);
  }
}
