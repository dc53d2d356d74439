/**
 * A simulated member that runs only the topology agreement, across restarts. Its disk writes take time and can fail.
 */
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import type { AgreementHost } from '@torc/cluster/agreement/host';
import type { AgreementReply, AgreementRequest, Vote } from '@torc/cluster/agreement/messages';
import { Proposer } from '@torc/cluster/agreement/proposer';
import { NO_VOTE, Voter } from '@torc/cluster/agreement/voter';
import type { Topology } from '@torc/cluster/topology/topology';
import { SimClock } from '../clock.ts';
import type { SimRandom } from '../random.ts';
import type { Scheduler } from '../scheduler.ts';

export interface PersistedVoterState {
  readonly topology: Topology;
  readonly vote: Vote;
}

export interface VoterNodeDependencies {
  readonly scheduler: Scheduler;
  readonly random: SimRandom;
  readonly probe: TestInstrumentationProbe;
  readonly first: Topology;
  /** Probability that a disk write fails, from 0 to 1. */
  refusals(): number;
  /** Sends a request from one member to another. `onReply` is called at most once. */
  send(from: number, to: number, request: AgreementRequest, onReply: (reply: AgreementReply) => void): void;
  used(actor: number, topology: Topology): void;
}

export interface VoterProcess {
  readonly host: AgreementHost;
  readonly clock: SimClock;
  readonly voter: Voter;
  readonly proposer: Proposer;
}

export class VoterNode {
  readonly actor: number;
  disk: PersistedVoterState;
  /**
   * Whether the node may have forgotten its votes. True from the loss of its disk until it adopts a topology that was
   * proposed after the loss.
   */
  mayHaveLostVotes = false;
  incarnation: VoterProcess | undefined;
  readonly #world: VoterNodeDependencies;

  constructor(actor: number, world: VoterNodeDependencies) {
    this.actor = actor;
    this.#world = world;
    this.disk = { topology: world.first, vote: NO_VOTE };
  }

  start(): void {
    if (this.incarnation !== undefined) return;
    const { actor } = this;
    const world = this.#world;
    const clock = new SimClock(world.scheduler);
    const host: AgreementHost = {
      actor,
      clock,
      random: world.random,
      probe: world.probe,
      topology: () => this.disk.topology,
      adopt: async (topology) =>
        topology.epoch <= this.disk.topology.epoch || this.#write(clock, () => this.#use(topology)),
      saveVote: (vote) => this.#write(clock, () => void (this.disk = { ...this.disk, vote })),
      trustWith: () => (this.mayHaveLostVotes ? 'doubtful' : 'trusted'),
      ask: (to, request, deadlineMs) =>
        new Promise((resolve) => {
          clock.setTimer(Math.max(deadlineMs - clock.monotonicMs(), 0), () => resolve(undefined));
          world.send(actor, to, request, (reply) => {
            if (this.incarnation?.clock === clock) resolve(reply);
          });
        }),
    };
    const voter = new Voter(host, this.disk.vote);
    this.incarnation = { host, clock, voter, proposer: new Proposer(host, voter) };
  }

  crash(): void {
    this.incarnation?.clock.kill();
    this.incarnation = undefined;
  }

  /** Crashes the node. It next starts with an old copy of its disk, or with an empty disk. */
  replaceDisk(copy: PersistedVoterState = { topology: this.#world.first, vote: NO_VOTE }): void {
    this.crash();
    this.disk = copy;
    this.mayHaveLostVotes = true;
  }

  #use(topology: Topology): void {
    if (topology.epoch <= this.disk.topology.epoch) return;
    this.disk = { ...this.disk, topology };
    this.#world.used(this.actor, topology);
  }

  /**
   * Simulates a disk write, and resolves to whether it succeeded. A crash may occur between the write and its
   * completion.
   */
  #write(clock: SimClock, write: () => void): Promise<boolean> {
    const { random } = this.#world;
    const isRefused = random.chance(this.#world.refusals());
    return new Promise((resolve) => {
      clock.setTimer(random.below(5), () => {
        if (!isRefused) write();
        clock.setTimer(random.below(5), () => resolve(!isRefused));
      });
    });
  }
}
