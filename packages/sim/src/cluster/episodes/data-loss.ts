/**
 * Injects the faults that destroy stored data. They stay within what the ring promises to survive, unlike those of
 * `final-faults.ts`:
 *
 * 1. A loss is injected only after the previous one has been repaired. Other members may be down or cut off.
 * 2. Every partition, and the group of voters, keeps a majority of its disks, or one of two.
 * 3. After a bit flip, only the same member loses data again, because the flip may stay unnoticed for any time.
 * 4. An old copy is restored only if no other member has missed the writes that it lacks, or all can recognize it.
 */
import { unfinishedMemberChanges } from '@torc/cluster/moves/unfinished-member-changes';
import type { Topology } from '@torc/cluster/topology/topology';
import { dataLossOf } from '@torc/ring/membership/data-loss';
import type { DiskImage } from '../../disk/disk.ts';
import type { SimRandom } from '../../random.ts';
import { SIBLING_VALUES_DB } from '../buckets.ts';
import { type CompletedCall, wasServedByLeader } from '../call-log.ts';
import { memberProblems } from '../convergence.ts';
import type { DataLossKind, Fault } from '../fault-plan.ts';
import type { SimMember } from '../sim-member.ts';
import { type EpisodeHost, runClientsFor } from './episode-host.ts';

/** How long clients continue after an episode has replaced disks and ended its cut. */
const AFTERMATH_MS = 2000;

/** A clock is further ahead of the true time only after it has jumped. */
const MAX_CLOCK_LEAD_MS = 2000;

interface OldCopy {
  readonly member: SimMember;
  /** The time from the restore until the repair. */
  readonly fromMs: number;
  untilMs: number;
  /** Whether the writes that the copy has forgotten may have the stamps of a fast clock. */
  readonly followsFastClock: boolean;
}

export class DataLossInjector {
  readonly #host: EpisodeHost;
  readonly #random: SimRandom;
  /** When all members were last seen in touch and caught up. */
  #wholeAtMs: number = Number.NEGATIVE_INFINITY;
  #lostAtMs: number = Number.NEGATIVE_INFINITY;
  readonly #oldCopies: OldCopy[] = [];
  #corruptedMember: SimMember | undefined;

  constructor(host: EpisodeHost, random: SimRandom) {
    this.#host = host;
    this.#random = random;
  }

  /** Call it periodically, to notice that a loss has been repaired. */
  observe(): void {
    const { world } = this.#host;
    if (this.#isWhole || memberProblems(world).length > 0) return;
    this.#wholeAtMs = world.scheduler.nowMs();
    for (const copy of this.#oldCopies) copy.untilMs = Math.min(copy.untilMs, this.#wholeAtMs);
  }

  inject(fault: Fault, kind: DataLossKind, member: SimMember): void {
    switch (kind) {
      case 'disk-lost':
        return void this.#replaceDisks(fault, [member], (one) => one.loseDisk());
      case 'disks-lost':
        return this.#loseSeveralDisks(fault, member);
      case 'disk-copy':
        return this.#restoreEarlierBoot(fault, member);
      case 'bit-rot':
        if (!this.#mayLose([member]) || !member.corruptTable(this.#random)) return undefined;
        this.#corruptedMember = member;
        return this.#host.count(fault);
      default:
        return this.#restoreSnapshot(fault, this.#corruptedMember ?? member);
    }
  }

  /**
   * Whether a loss of data allows the read to miss the write. A hint is lost with the disks that held it. An old copy
   * that is cut off cannot know its age, and so serves reads without a leader until it is repaired. Its hints lose
   * to earlier writes with the stamps of a fast clock, like those of any node that has not seen these writes.
   */
  mayMiss(read: CompletedCall, write: CompletedCall): boolean {
    const { departed, members } = this.#host.world;
    const hasLostHint = (one: SimMember): boolean => one.lostAtMs >= write.invoked.atMs && mayUseDisk(write, one);
    if (!wasServedByLeader(write) && [...members, ...departed].some(hasLostHint)) return true;
    if (write.db !== SIBLING_VALUES_DB && this.#oldCopyOfHint(write)?.followsFastClock === true) return true;
    return (
      !wasServedByLeader(read) &&
      this.#oldCopies.some(
        ({ member, fromMs, untilMs }) =>
          write.invoked.atMs <= fromMs &&
          fromMs <= read.replied.atMs &&
          read.invoked.atMs <= untilMs &&
          mayUseDisk(read, member),
      )
    );
  }

  /** Whether an old copy accepted the write as a hint. If it gets a new dot, earlier contexts do not cover it. */
  mayHaveNewDot(write: CompletedCall): boolean {
    return this.#oldCopyOfHint(write) !== undefined;
  }

  /** Call when the ring has healed. An old copy that meets a new member first may take itself for a false ring. */
  checkReports(): string[] {
    // A removed member saves its hints just before it stops.
    const members = this.#host.world.members.filter(({ running }) => running.ring.self !== undefined);
    return members.flatMap((one) => {
      const { falseRing, lostWrites, node } = one.running;
      const wasFalse = falseRing.checkpoints.length > 0 && !this.#oldCopies.some(({ member }) => member === one);
      const hasLoss = lostWrites.saved !== undefined || dataLossOf(node.engine) !== undefined;
      const report = wasFalse ? 'a false ring' : hasLoss ? 'lost writes' : undefined;
      return report === undefined ? [] : [`${one.id} reports ${report}, although the ring had to survive every fault`];
    });
  }

  #oldCopyOfHint(write: CompletedCall): OldCopy | undefined {
    const { atMs } = write.invoked;
    if (wasServedByLeader(write)) return undefined;
    return this.#oldCopies.find(
      ({ member, fromMs, untilMs }) => member.id === write.node && fromMs <= atMs && atMs <= untilMs,
    );
  }

  get #isWhole(): boolean {
    return this.#wholeAtMs > Math.max(this.#lostAtMs, this.#host.world.changedAtMs);
  }

  /** Peers can detect the loss of a member's disk only if they have met that member. */
  #isKnownToAll(member: SimMember, boot = 0): boolean {
    const { members } = this.#host.world;
    return members.every((peer) => peer === member || (peer.member?.peerBoots.of(member.actor)?.boot ?? 0) > boot);
  }

  #restoreEarlierBoot(fault: Fault, member: SimMember): void {
    const copy = member.copyDisk();
    const boot = member.member?.node.identity.boot ?? Number.POSITIVE_INFINITY;
    member.crash('process');
    void member.start();
    this.#host.hold(fault, () => {
      if (this.#isKnownToAll(member, boot)) this.#replaceDisks(fault, [member], () => this.#restore(member, copy));
    });
  }

  #restoreSnapshot(fault: Fault, member: SimMember): void {
    const { world } = this.#host;
    if (member.member === undefined || !this.#mayLose([member])) return;
    const [copy, wallMs] = [member.copyDisk(), member.clock.wallMs()];
    const restore = (): void => {
      this.#restore(member, copy);
      if (fault.kind.startsWith('vm-reverted')) member.clock.jumpWall(wallMs - member.clock.wallMs());
    };
    runClientsFor(this.#host, world.members, fault.lastsMs);
    world.clock.setTimer(fault.lastsMs, () => {
      if (!this.#host.isQuiet() || memberProblems(world).length > 0) return;
      if (!this.#replaceDisks(fault, [member], restore)) return;
      const isCutOff = fault.kind.endsWith('cut-off');
      if (isCutOff) this.#cutOff(fault, [member]);
      runClientsFor(this.#host, [member], (isCutOff ? fault.lastsMs : 0) + AFTERMATH_MS);
    });
  }

  #restore(member: SimMember, copy: DiskImage): void {
    const { clock, members, scheduler } = this.#host.world;
    const followsFastClock = members.some((one) => one.clock.wallMs() - clock.wallMs() > MAX_CLOCK_LEAD_MS);
    member.restoreDisk(copy);
    this.#oldCopies.push({ member, fromMs: scheduler.nowMs(), untilMs: Number.POSITIVE_INFINITY, followsFastClock });
  }

  #loseSeveralDisks(fault: Fault, first: SimMember): void {
    const wiped = [first];
    for (const one of this.#host.world.members) if (one !== first && this.#mayLose([...wiped, one])) wiped.push(one);
    if (wiped.length === 1 || !this.#replaceDisks(fault, wiped, (one) => one.loseDisk())) return;
    if (fault.ms > 0) this.#cutOff(fault, wiped);
    runClientsFor(this.#host, wiped, fault.lastsMs + AFTERMATH_MS);
  }

  #cutOff(fault: Fault, members: readonly SimMember[]): void {
    this.#host.hold(fault, this.#host.world.network.isolate(members.map(({ host }) => host)).heal);
  }

  /** Restarts the members on other disks. Returns false if the ring could not survive that now. */
  #replaceDisks(fault: Fault, members: readonly SimMember[], replace: (member: SimMember) => void): boolean {
    if (!this.#mayLose(members)) {
      this.#host.world.trace.note(() => `${fault.kind} is skipped: the ring could not survive it now`);
      return false;
    }
    this.#lostAtMs = this.#host.world.scheduler.nowMs();
    this.#host.count(fault);
    this.#host.unsettle();
    for (const member of members) replace(member);
    for (const member of members) void member.start();
    return true;
  }

  #mayLose(losers: readonly SimMember[]): boolean {
    const { members, topology } = this.#host.world;
    if (this.#host.isHealed() || (this.#lostAtMs >= 0 && this.#lostAtMs >= this.#wholeAtMs)) return false;
    if (!this.#isWhole && !losers.every((one) => this.#isKnownToAll(one))) return false;
    if (losers.some((one) => !members.includes(one) || one !== (this.#corruptedMember ?? one))) return false;
    // A membership change can drop the other one of two replicas.
    const least = unfinishedMemberChanges(topology).length > 0 ? 3 : 2;
    const replicaSets = replicaSetsOf(topology);
    const lostOf = (actors: readonly number[]): number => losers.filter(({ actor }) => actors.includes(actor)).length;
    if (replicaSets.some(({ length }) => length < least)) return false;
    if (losers.length === 1) return true;
    return (
      !couldFoundRing(losers) && [topology.voters, ...replicaSets].every((actors) => 2 * lostOf(actors) < actors.length)
    );
  }
}

/** Whether a call that is served without a leader may rely on this member's disk alone. */
function mayUseDisk({ dc, level, node }: CompletedCall, member: SimMember): boolean {
  return level === 'local_one' || level === 'local_quorum' ? member.dc === dc : member.id === node;
}

/** The voting replicas of each partition. */
export function replicaSetsOf({ classes }: Topology): (readonly number[])[] {
  const placements = classes.flatMap((one) => one.placements);
  return placements.map(({ replicas }) => replicas.filter(({ counted }) => counted).map(({ actor }) => actor));
}

/** Whether these empty members, if they reached only each other, could not tell their restart from a first start. */
export function couldFoundRing(empty: readonly SimMember[]): boolean {
  return empty.some(({ firstTopology: { members } }) => {
    const present = members.filter(({ actor }) => empty.some((one) => one.actor === actor));
    return 2 * present.length > members.length;
  });
}
