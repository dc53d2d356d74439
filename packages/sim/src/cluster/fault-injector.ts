/** Injects the faults of a plan into a running cluster, and ends each one after its duration. */
import { assert } from '@torc/base/assert';
import { memberOf } from '@torc/cluster/topology/topology';
import type { UnsyncedDataLossMode } from '../disk/loss.ts';
import type { SimRandom } from '../random.ts';
import type { ClusterWorld } from './cluster-world.ts';
import { DataLossInjector } from './episodes/data-loss.ts';
import type { EpisodeHost } from './episodes/episode-host.ts';
import { impairLink, starve } from './episodes/partial-failures.ts';
import type { SettingChanges } from './episodes/setting-changes.ts';
import {
  type MembershipChangeKind,
  type Fault,
  type FaultKind,
  FINAL_FAULT_KINDS,
  isDataLoss,
  isMembershipChange,
} from './fault-plan.ts';
import { isMemberFullyRecovered } from './convergence.ts';
import { SimClusterOperator } from './operator.ts';
import type { OverloadEpisodes } from './overload-episodes.ts';
import type { SimMember } from './sim-member.ts';

/** Maximum random delay before a node that crashed by itself is restarted. */
const REVIVE_MS = 800;

/**
 * The kinds of fault whose only effect is to make nodes unreachable. The cluster must serve requests again within
 * `FAILOVER_MS` of such a fault.
 */
const CLEAN: ReadonlySet<FaultKind> = new Set(['kill', 'power', 'rack-lost', 'dc-lost', 'stop', 'cut']);
const FAILOVER_MS = 1000;
/** If one of these is the only fault, every member must serve every command again within `REROUTE_MS`. */
const BROKEN_LINKS: ReadonlySet<FaultKind> = new Set(['link-refused', 'link-silent', 'link-one-way']);
const REROUTE_MS = 3000;
/**
 * Time allowed for the nodes to reconnect after any fault ends, or after a fault begins whose kind is not in `CLEAN`.
 */
const RECONNECT_MS = 5000;
/**
 * Time allowed for the initial connections. The first attempt between data centres may be lost, and is only retried
 * after its timeout.
 */
const FIRST_DIALS_MS = 2000;

export interface FaultInjectorHost {
  readonly world: ClusterWorld;
  readonly overloads: OverloadEpisodes | undefined;
  readonly settings: SettingChanges;
  /** Whether connections also break at random, or disks fill up, so that no time limit holds. */
  readonly isUnreliable: boolean;
  runClients(targets: readonly SimMember[], isOver: () => boolean): Promise<unknown>;
  reportViolation(what: string): void;
}

export class FaultInjector {
  readonly injected: Fault[] = [];
  readonly operator: SimClusterOperator;
  readonly losses: DataLossInjector;
  readonly #host: FaultInjectorHost;
  readonly #episodes: EpisodeHost;
  readonly #clients = new Set<Promise<unknown>>();
  readonly #world: ClusterWorld;
  readonly #random: SimRandom;
  readonly #overloads: OverloadEpisodes | undefined;
  /** The active faults, keyed by the function that ends each. */
  readonly #ends = new Map<() => void, Fault>();
  /** The hosts on the two sides of each network partition. */
  readonly #sides = new WeakMap<Fault, readonly (readonly string[])[]>();
  #initialMemberCount = 0;
  #steadyFromMs = FIRST_DIALS_MS;
  /** The last time at which a fault ended, or one other than an overload began. */
  #disturbedAtMs = 0;
  #isHealed = false;

  constructor(host: FaultInjectorHost, random: SimRandom) {
    const { world } = host;
    this.#host = host;
    this.#overloads = host.overloads;
    this.#random = random;
    this.#world = world;
    this.operator = new SimClusterOperator(world, random.fork('operator'));
    this.#episodes = {
      world,
      count: (fault) => void this.injected.push(fault),
      hold: (fault, end) => this.#scheduleEnd(fault, end),
      isHealed: () => this.#isHealed,
      isQuiet: () => this.#ends.size === 0 && this.#overloads?.isActive !== true,
      isAloneSince: (fault, sinceMs) => this.#isAloneSince(fault, sinceMs),
      unsettle: () => this.#unsettle(RECONNECT_MS),
      runClients: (targets, isOver) => this.#runClients(targets, isOver),
      reportViolation: (what) => host.reportViolation(what),
    };
    this.losses = new DataLossInjector(this.#episodes, random);
  }

  begin(faults: readonly Fault[]): void {
    const { members, scheduler } = this.#world;
    this.#initialMemberCount = members.length;
    for (const fault of faults.filter(({ kind }) => !FINAL_FAULT_KINDS.some((final) => final === kind))) {
      scheduler.at(scheduler.nowMs() + fault.atMs, () => {
        if (!this.#isHealed) this.#inject(fault);
      });
    }
    this.#restartCrashed();
  }

  /** Ends every fault and starts every node. Settles when all of them run. */
  async heal(): Promise<void> {
    const { members, network } = this.#world;
    this.#isHealed = true;
    for (const end of this.#ends.keys()) end();
    network.heal();
    for (const { host } of members) network.powerOn(host);
    for (const member of members) {
      member.disk.armCrash(undefined);
      member.resizeDisk();
      member.disk.faults.heal();
      member.revive('process');
    }
    await Promise.all(members.map((member) => member.start()));
    await Promise.all([this.operator.rest(), this.#host.settings.rest(), ...this.#clients]);
  }

  /** Whether the ring has been complete, and without any fault except overloads, since this time. */
  isCalmSince(sinceMs: number): boolean {
    return this.#ends.size === 0 && sinceMs >= this.#world.network.slowedUntilMs && this.#isUnchangedSince(sinceMs);
  }

  /** Whether no fault has been active, and no member has joined or left, since this time. */
  isQuietSince(sinceMs: number): boolean {
    const { changedAtMs, network } = this.#world;
    return this.#ends.size === 0 && sinceMs >= Math.max(this.#disturbedAtMs, changedAtMs, network.slowedUntilMs);
  }

  /** Whether `reachable` holds the member to the promise about a single broken link. */
  isJudgingBrokenLink(from: SimMember, sinceMs: number): boolean {
    return this.#hasOnlyBrokenLink && this.reachable(from, sinceMs) !== undefined;
  }

  /** Ends the checks of availability, and returns a final fault's member and its peer. The ring must have healed. */
  aimFinalFault(fault: Fault): readonly [SimMember, SimMember] {
    this.#steadyFromMs = Number.POSITIVE_INFINITY;
    return [this.#memberAt(fault.node), this.#peerOf(fault)];
  }

  /** The ring must have a third member, through which the ends of the link can reach each other. */
  get #hasOnlyBrokenLink(): boolean {
    const [only, ...others] = this.#ends.values();
    return (
      only !== undefined &&
      BROKEN_LINKS.has(only.kind) &&
      others.length === 0 &&
      this.#world.topology.members.length > 2
    );
  }

  #isAloneSince(fault: Fault, sinceMs: number): boolean {
    const isAlone = this.#ends.size === 1 && [...this.#ends.values()].includes(fault);
    if (fault.kind !== 'link-lossy' && sinceMs < this.#world.network.slowedUntilMs) return false;
    return isAlone && this.#overloads?.isActive !== true && this.#isUnchangedSince(sinceMs);
  }

  #isUnchangedSince(sinceMs: number): boolean {
    const { changedAtMs, members } = this.#world;
    if (this.#host.isUnreliable || sinceMs < Math.max(this.#disturbedAtMs, changedAtMs)) return false;
    const isListed = ({ actor }: SimMember): boolean => memberOf(this.#world.topology, actor) !== undefined;
    return members.every((sim) => isListed(sim) && isMemberFullyRecovered(sim.member));
  }

  /**
   * Returns the running members that the member `from` has been able to reach without interruption since the time
   * `sinceMs`. Returns undefined if the injected faults make the answer uncertain.
   */
  reachable(from: SimMember, sinceMs: number): readonly SimMember[] | undefined {
    const { members } = this.#world;
    // A failover on slow CPUs has no time limit.
    if (this.#host.isUnreliable || this.#overloads?.isActive === true) return undefined;
    const holding = this.#hasOnlyBrokenLink ? [] : [...this.#ends.values()];
    if (sinceMs < this.#steadyFromMs || holding.some(({ kind }) => !CLEAN.has(kind))) return undefined;
    if (sinceMs < Math.max(this.#world.network.slowedUntilMs, this.#world.changedAtMs + RECONNECT_MS)) return undefined;
    // Report reachability as unknown if `from` is leaving the ring or has been removed. A leaving node accepts no
    // hinted writes, and a removed node cannot reach any member.
    if (
      from.member?.ring.isDraining === true ||
      !this.#world.topology.members.some(({ actor }) => actor === from.actor)
    )
      return undefined;
    const isShaky = ({ disk, member }: SimMember): boolean =>
      disk.crashed !== undefined || (member !== undefined && !isMemberFullyRecovered(member));
    if (members.some(isShaky)) return undefined;
    const sides = holding.flatMap((fault) => (fault.kind === 'cut' ? [this.#sides.get(fault) ?? []] : []));
    // A node that joined during a network partition was assigned to neither side, so it can reach both. Report
    // reachability as unknown in that case.
    if (sides.some((both) => members.some(({ host }) => !both.flat().includes(host)))) return undefined;
    return members.filter(
      ({ host, member }) =>
        member !== undefined && sides.flat().every((side) => side.includes(host) === side.includes(from.host)),
    );
  }

  /**
   * Maps a member index in the fault plan to a current member. The mapping shifts by one for each node that joins, so
   * that new nodes are hit by faults too.
   */
  #memberAt(place: number): SimMember {
    const { departed, members } = this.#world;
    const turns = members.length + departed.length - this.#initialMemberCount;
    return members[(place + turns) % members.length] as SimMember;
  }

  #peerOf({ node, side }: Fault): SimMember {
    return this.#memberAt(side[0] ?? node + 1);
  }

  #change(fault: Fault, kind: MembershipChangeKind, member: SimMember): void {
    if (kind === 'replace-node') {
      member.crash('process');
      this.#scheduleEnd({ ...fault, lastsMs: 4 * fault.lastsMs }, () => void member.start());
    }
    if (kind === 'pause-change') this.#scheduleEnd(fault, () => this.operator.resumeAll());
    this.operator.ask(kind, member);
  }

  #unsettle(forMs: number): void {
    this.#world.slack.wake();
    this.#disturbedAtMs = this.#world.scheduler.nowMs();
    this.#steadyFromMs = Math.max(this.#steadyFromMs, this.#world.scheduler.nowMs() + forMs);
  }

  /**
   * Periodically restarts nodes that died by themselves: from a crash during a disk operation, or a stopped commit log.
   */
  #restartCrashed(): void {
    const { scheduler, members } = this.#world;
    if (this.#isHealed && this.#overloads?.isActive !== true) return;
    this.losses.observe();
    for (const member of members) {
      // The loss of a disk lasts until its replicas are rebuilt.
      if (this.#overloads?.isActive === true && !isMemberFullyRecovered(member.member))
        this.#disturbedAtMs = scheduler.nowMs();
      if (this.#isHealed || member.disk.crashed === undefined) continue;
      this.#unsettle(RECONNECT_MS);
      member.revive(this.#random.pick<'process' | UnsyncedDataLossMode>(['process', 'random', 'dropped', 'torn-last']));
      void member.start();
    }
    scheduler.at(scheduler.nowMs() + 50 + this.#random.fraction() * REVIVE_MS, () => this.#restartCrashed());
  }

  #overload(fault: Fault): void {
    if (this.#overloads === undefined || this.#overloads.isActive) return;
    this.#world.trace.note(() => `fault: overload for ${fault.lastsMs} ms`);
    this.injected.push(fault);
    void this.#overloads.run(fault.lastsMs).then(() => this.#unsettle(RECONNECT_MS));
  }

  #inject(fault: Fault): void {
    if (fault.kind === 'overload') return this.#overload(fault);
    const { members, network } = this.#world;
    const member = this.#memberAt(fault.node);
    const names = [...new Set(fault.side.map((at) => this.#memberAt(at).host))];
    const others = members.map(({ host }) => host).filter((host) => !names.includes(host));
    this.#world.trace.note(() => `fault: ${fault.kind} ${member.id} [${names.join(' ')}] for ${fault.lastsMs} ms`);
    this.#unsettle(CLEAN.has(fault.kind) ? FAILOVER_MS : BROKEN_LINKS.has(fault.kind) ? REROUTE_MS : RECONNECT_MS);
    if (isDataLoss(fault.kind)) return this.losses.inject(fault, fault.kind, member);
    if (this.#injectEpisode(fault, member)) return;
    this.injected.push(fault);
    this.#sides.set(fault, [names, others]);
    if (isMembershipChange(fault.kind)) return this.#change(fault, fault.kind, member);
    switch (fault.kind) {
      case 'kill':
        member.crash('process');
        return this.#scheduleEnd(fault, () => void member.start());
      case 'power':
        member.crash(fault.loss);
        return this.#scheduleEnd(fault, () => void member.start());
      case 'power-all':
        for (const one of members) one.crash(fault.loss);
        return this.#scheduleEnd(fault, () => members.forEach((one) => void one.start()));
      case 'rack-lost':
      case 'dc-lost': {
        const lost = members.filter(
          ({ dc, rack }) => dc === member.dc && (fault.kind === 'dc-lost' || rack === member.rack),
        );
        for (const one of lost) one.crash(fault.loss);
        return this.#scheduleEnd(fault, () => lost.forEach((one) => void one.start()));
      }
      case 'crash-inside':
        member.disk.armCrash({ operation: member.disk.operations + 1 + (fault.lastsMs % 20), moment: 'during' });
        return undefined;
      case 'stop':
        void member.stop();
        return this.#scheduleEnd(fault, () => void member.start());
      case 'cut':
        return this.#scheduleEnd(fault, network.cut(names, others, cutKindOf(fault)).heal);
      case 'cut-one-way':
        return this.#scheduleEnd(fault, network.cutOneWay(names, others, cutKindOf(fault)).heal);
      case 'reset':
        return network.reset([member.host]);
      case 'slow-link':
        return this.#scheduleEnd(fault, network.slow(names, others, { latencyFactor: 20, bandwidthFactor: 0.01 }).heal);
      case 'slow-disk':
        member.disk.faults.set({ laterMs: [5, 80] });
        return this.#scheduleEnd(fault, () => member.disk.faults.set({ laterMs: [0, 0.2] }));
      case 'full-disk':
        member.disk.capacityBytes = Math.min(member.disk.capacityBytes, member.disk.usedBytes() + 200);
        return this.#scheduleEnd(fault, () => member.resizeDisk());
      case 'clock-jump':
        return member.clock.jumpWall(fault.ms);
      case 'stall':
        return member.clock.block(Math.min(fault.lastsMs, 1500));
      default:
        return assert(false, `fault ${fault.kind} has an injector`);
    }
  }

  /** Returns false if the fault is of another kind. */
  #injectEpisode(fault: Fault, member: SimMember): boolean {
    const { kind } = fault;
    if (kind === 'starved') starve(this.#episodes, fault, member);
    else if (kind.startsWith('link-')) impairLink(this.#episodes, fault, member, this.#peerOf(fault));
    else if (kind === 'level-change' || kind === 'policy-change' || kind === 'user-change')
      this.#host.settings.changeWhileAway(this.#episodes, fault, kind, member);
    else return false;
    return true;
  }

  /** Runs a fault's own clients until `isOver`. Most of their requests go to `targets`. */
  #runClients(targets: readonly SimMember[], isOver: () => boolean): void {
    const running = this.#host.runClients(targets, () => this.#isHealed || isOver());
    this.#clients.add(running);
    void running.then(() => this.#clients.delete(running));
  }

  #scheduleEnd(fault: Fault, end: () => void): void {
    const { scheduler } = this.#world;
    const ending = (): void => {
      this.#unsettle(RECONNECT_MS);
      if (this.#ends.delete(ending)) end();
    };
    this.#ends.set(ending, fault);
    scheduler.at(scheduler.nowMs() + fault.lastsMs, ending);
  }
}

/** Chooses whether a network partition drops packets silently or refuses connections. */
function cutKindOf({ ms }: Fault): 'stall' | 'refuse' {
  return ms > 0 ? 'refuse' : 'stall';
}
