/**
 * The faults that exceed what a ring can survive. They follow the final reads of a run, when nothing has been lost.
 *
 * 1. A restored snapshot may form a majority that lacks acknowledged writes. Its reads are then stale. Once the ring
 *    has healed, every key must either have a correct history, or be reported as lost or uncertain. If both
 *    majorities have changed the topology, the members must report that, and agree on one again.
 * 2. A partition that has lost most of its disks may refuse to serve, but no reply may contradict the history.
 */
import { withNextEpoch } from '@torc/cluster/topology/edits';
import { ringStatus } from '@torc/control/status/ring-status';
import { readSmallFile } from '@torc/node/documents/small-file';
import { bytesToText, type DbAndKey, formatDbAndKey } from '../buckets.ts';
import type { CompletedCall } from '../call-log.ts';
import type { ClusterWorld } from '../cluster-world.ts';
import type { Fault } from '../fault-plan.ts';
import type { SimMember } from '../sim-member.ts';
import { couldFoundRing, replicaSetsOf } from './data-loss.ts';

/** Each step lasts at most this long, which is enough for elections and a few dozen requests. */
const MAX_STEP_MS = 6000;
/** The time for the replicas to meet after the cut. */
const RECONNECT_MS = 5000;
const CHANGE_MS = 1500;

type ClientRunner = (targets: readonly SimMember[], isOver: () => boolean) => Promise<unknown>;

export class FinalFaults {
  readonly #world: ClusterWorld;
  readonly #runClients: ClientRunner;
  readonly #reportedKeys = new Set<string>();
  #copiedMs: number = Number.POSITIVE_INFINITY;
  #outdated = { fromMs: Number.POSITIVE_INFINITY, untilMs: Number.POSITIVE_INFINITY };

  constructor(world: ClusterWorld, runClients: ClientRunner) {
    this.#world = world;
    this.#runClients = runClients;
  }

  /** Restores a snapshot of `member`, which at first reaches only `laggard`. Returns false if the ring is too small. */
  async restoreIntoMajority(fault: Fault, member: SimMember, laggard: SimMember): Promise<boolean> {
    const { members, network, scheduler, topology, trace } = this.#world;
    if (member === laggard || replicaSetsOf(topology).some(({ length }) => length < 3)) return false;
    // A flipped bit may have damaged the only other copy of a write.
    if (this.#world.hasCorruptedMember) return false;
    trace.note(() => `fault: ${fault.kind} ${member.id} with ${laggard.id}`);
    const changesTopology = fault.lastsMs % 2 === 0;
    const copy = member.copyDisk();
    this.#copiedMs = scheduler.nowMs();
    const lag = network.isolate([laggard.host]);
    await this.#serve(fault, members);
    if (changesTopology) await this.#changeTopology(member);
    const cut = network.isolate([member.host, laggard.host]);
    const fromMs = scheduler.nowMs();
    this.#world.epochs.allowsForks = true;
    member.restoreDisk(copy);
    // A restart destroys the evidence that the other members have in memory.
    for (const other of fault.ms > 200 ? members.filter((one) => one !== member && one !== laggard) : []) {
      other.crash(fault.loss);
      void other.start();
    }
    lag.heal();
    void member.start();
    await this.#serve(fault, [member, laggard]);
    if (changesTopology) await this.#changeTopology(laggard);
    cut.heal();
    this.#outdated = { fromMs, untilMs: scheduler.nowMs() };
    await this.#passAwake(RECONNECT_MS);
    return true;
  }

  /** Call when the ring has healed again. Returns the violations. */
  collectReports(): string[] {
    const { epochs, members, probe, topology } = this.#world;
    for (const { disk, running } of members) {
      for (const { saved } of [running.lostWrites, running.uncertainWrites]) {
        const file = (saved && readSmallFile(disk, saved.file, Number.MAX_SAFE_INTEGER)) ?? new Uint8Array(0);
        for (const line of bytesToText(file).split('\n').slice(0, -1))
          this.#reportedKeys.add(formatDbAndKey(JSON.parse(line) as DbAndKey));
      }
    }
    if (this.#reportedKeys.size > 0) probe.reached('judged: reports of lost writes');
    epochs.allowsForks = false;
    const [fork] = epochs.forks;
    if (fork === undefined) return [];
    probe.reached('judged: reports of two topologies');
    const isJoined = ({ running }: SimMember): boolean =>
      ringStatus(running).joinedEpoch !== undefined && running.ring.epoch === topology.epoch;
    return members.every(isJoined) ? [] : [`${fork}, and not every member reports their join`];
  }

  /** Wipes a majority of the replicas of one of the member's partitions. Returns false if it has fewer than three. */
  async loseMostDisks(fault: Fault, member: SimMember): Promise<boolean> {
    const { members, network, topology, trace } = this.#world;
    const replicas = replicaSetsOf(topology).find((actors) => actors.includes(member.actor)) ?? [];
    if (replicas.length < 3) return false;
    const wiped = members.filter(({ actor }) => replicas.slice(0, (replicas.length >> 1) + 1).includes(actor));
    trace.note(() => `fault: ${fault.kind} [${wiped.map(({ id }) => id).join(' ')}]`);
    const cut = fault.ms > 0 && !couldFoundRing(wiped) ? network.isolate(wiped.map(({ host }) => host)) : undefined;
    for (const one of wiped) one.loseDisk();
    for (const one of wiped) void one.start();
    await this.#serve(fault, wiped);
    cut?.heal();
    await this.#serve(fault, wiped);
    return true;
  }

  /** Leaves out the reads from an outdated majority, and the later calls on a key that was reported as lost. */
  callsToCheck(calls: readonly CompletedCall[]): readonly CompletedCall[] {
    const { fromMs, untilMs } = this.#outdated;
    return calls.filter((call) => {
      const { answer, invoked, kind, replied } = call;
      if (replied.atMs >= this.#copiedMs && this.#reportedKeys.has(formatDbAndKey(call))) return false;
      const hasWritten = kind !== 'read' && answer.outcome !== 'rejected';
      return hasWritten || invoked.atMs < fromMs || invoked.atMs > untilMs;
    });
  }

  /** Issues an epoch, if the member reaches a majority of the voters. */
  async #changeTopology({ clock, member }: SimMember): Promise<void> {
    void member?.changes.propose((now) => withNextEpoch(now, {}), clock.monotonicMs() + CHANGE_MS);
    await this.#passAwake(CHANGE_MS);
  }

  #passAwake(ms: number): Promise<void> {
    return this.#world.settle(this.#world.slack.during(this.#world.sleep(ms)));
  }

  #serve({ lastsMs }: Fault, targets: readonly SimMember[]): Promise<unknown> {
    const { scheduler } = this.#world;
    const untilMs = scheduler.nowMs() + Math.min(lastsMs, MAX_STEP_MS);
    return this.#world.settle(this.#runClients(targets, () => scheduler.nowMs() >= untilMs));
  }
}
