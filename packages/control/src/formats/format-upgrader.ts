/** Carries out the table of format upgrades (`@torc/cluster/format-upgrades`), with one upgrader per row. */
import { withNextEpoch } from '@torc/cluster/topology/edits';
import { FORMAT_UPGRADES, type FormatName, type FormatUpgrade } from '@torc/cluster/format-upgrades';
import { type Topology, usesTopologyVoting } from '@torc/cluster/topology/topology';
import { runInBackground } from '@torc/storage/background-errors';
import { FORMAT_VERSION_WITH_FEEDS } from '@torc/storage/commit-log/frame';
import type { NodeParts } from '@torc/node/node-parts';
import type { PickNodeDependencies } from '@torc/ring/shared-parts';
import type { PendingFormat } from '@torc/node/store/pending-formats';
import { sleep } from '@torc/node/time/sleep';
import type { GossipHost } from '@torc/ring/membership/gossip-host';
import type { TopologyChangeProposer } from '@torc/ring/membership/topology-change-proposer';

const PROPOSE_MS = 2000;
/** Within one data centre, an attempt that succeeds takes far less than this. */
const SHORT_WAIT_MS = 200;
/** A rewrite of a large value takes about this long itself, and would delay the attempt further. */
const WAIT_MS_PER_BYTE = 50 / (1024 * 1024);
/** After a failed attempt, commands that can use an older format make no other one for this long. */
const RETRY_MS = 5000;
/** How long an upgrade counts as imminent after this node has started, or has seen a further member. */
const IMMINENT_MS = 2000;
const POLL_MS = 20;

export interface FormatUpgraderDeps extends PickNodeDependencies<'clock' | 'probe' | 'ring' | 'peers'> {
  readonly changes: TopologyChangeProposer;
  readonly gossip: Pick<GossipHost, 'statusOf'>;
  readonly mover: {
    /** Whether the format number may rise, which also lets replicas move. */
    mayAllowMoves(): Promise<boolean>;
  };
}

export type FormatUpgraders = Readonly<Record<FormatName, FormatUpgrader>>;

/** Keeps the store's `pendingFormats` in step with the topology, and proposes each upgrade when it is due. */
export function beginFormatUpgrades(
  deps: FormatUpgraderDeps,
  { engine, levels, recordStore }: Pick<NodeParts, 'engine' | 'levels' | 'recordStore'>,
): FormatUpgraders {
  const { peers, ring } = deps;
  const pending = recordStore.pendingFormats;
  const upgraders = {} as Record<FormatName, FormatUpgrader>;
  for (const [name, row] of Object.entries(FORMAT_UPGRADES) as [FormatName, FormatUpgrade][]) {
    const upgrader = new FormatUpgrader(deps, row);
    const update = (topology: Topology): void => {
      pending[name] = row.isIn(topology) ? undefined : upgrader;
    };
    upgraders[name] = upgrader;
    update(ring.topology);
    ring.onChange(update);
    peers.handlers.onRound(() => upgrader.round());
  }
  // A founder may have written these formats as a standalone node, which was their first use.
  peers.handlers.onRound(() => {
    if (levels.hasSloppy) void pending.sloppy?.attemptIfPossible();
    if (engine.formatVersion >= FORMAT_VERSION_WITH_FEEDS) void pending.feeds?.attemptIfPossible();
  });
  return upgraders;
}

export class FormatUpgrader implements PendingFormat {
  readonly #deps: FormatUpgraderDeps;
  readonly #row: FormatUpgrade;
  #attempt: Promise<void> | undefined;
  #attemptBeganMs = 0;
  #retriesAtMs = 0;
  /** The wait that commands share during the current attempt, and the bytes that they would otherwise rewrite. */
  #shortWait: Promise<void> | undefined;
  #waitingBytes = 0;
  #lackingCount = Number.POSITIVE_INFINITY;
  #imminentUntilMs = 0;

  constructor(deps: FormatUpgraderDeps, row: FormatUpgrade) {
    this.#deps = deps;
    this.#row = row;
  }

  get obstacle(): string {
    const { ring } = this.#deps;
    const lacking = this.#membersWithoutSupport(ring.topology);
    const [old, unseen] = [lacking.find((actor) => this.#wasSeen(actor)), lacking[0]];
    if (old !== undefined) return `member ${ring.nameOf(old)} runs an older release: upgrade it`;
    if (unseen !== undefined)
      return `member ${ring.nameOf(unseen)} is unreachable and may run an older release: start it, or remove it`;
    return 'its members have not agreed on the upgrade yet: start those that are down, and try again';
  }

  /** Called once per gossip round. */
  round(): void {
    const { changes, clock, probe, ring } = this.#deps;
    if (this.#row.when === 'first-use' || this.#row.isIn(ring.topology)) return;
    if (this.#row === FORMAT_UPGRADES.transactions && probe.cruel('late-transactions-format')) return;
    this.#updateImminence();
    if (this.#attempt === undefined && changes.isLeading && this.#isDue(ring.topology))
      void runInBackground(clock, this.attempt());
  }

  attempt(): Promise<void> {
    if (this.#attempt === undefined) this.#attemptBeganMs = this.#deps.clock.monotonicMs();
    return (this.#attempt ??= this.#propose().finally(() => (this.#attempt = undefined)));
  }

  attemptIfPossible(): Promise<void> | undefined {
    const { clock, ring } = this.#deps;
    if (this.#attempt !== undefined) return runInBackground(clock, this.#attempt);
    if (clock.monotonicMs() < this.#retriesAtMs || !this.#isDue(ring.topology)) return undefined;
    const attempt = this.attempt().finally(() => (this.#retriesAtMs = clock.monotonicMs() + RETRY_MS));
    return runInBackground(clock, attempt);
  }

  attemptWithShortWait(rewriteBytes: number): Promise<void> | undefined {
    const attempt = this.attemptIfPossible();
    if (attempt === undefined) return undefined;
    this.#waitingBytes = (this.#shortWait === undefined ? 0 : this.#waitingBytes) + rewriteBytes;
    if (this.#waitLeftMs() > 0) this.#shortWait ??= this.#waitShortly(attempt);
    return this.#shortWait;
  }

  pauseIfImminent(): Promise<void> | undefined {
    const { clock, peers, ring } = this.#deps;
    this.#updateImminence();
    if (peers.isClosed || clock.monotonicMs() >= this.#imminentUntilMs) return undefined;
    const hasOldMember = this.#membersWithoutSupport(ring.topology).some((actor) => this.#wasSeen(actor));
    return hasOldMember ? undefined : sleep(clock, POLL_MS);
  }

  /** Adds the upgrade, if it is possible now, to an edit whose format already lets replicas move. */
  includedIn(next: Topology): Topology {
    return this.#isDue(next) ? { ...this.#row.addTo(next), epoch: next.epoch } : next;
  }

  async #propose(): Promise<void> {
    const { changes, clock, mover, ring } = this.#deps;
    const { topology } = ring;
    if (!this.#isDue(topology)) return;
    if (this.#row.addTo(topology).formatNumber > topology.formatNumber && !(await mover.mayAllowMoves())) return;
    const upgrade = (now: Topology): Topology | undefined =>
      this.#isDue(now) ? withNextEpoch(now, this.#row.addTo(now)) : undefined;
    await changes.propose(upgrade, clock.monotonicMs() + PROPOSE_MS);
  }

  #isDue(topology: Topology): boolean {
    if (this.#row.isIn(topology) || !usesTopologyVoting(topology)) return false;
    const lacking = this.#membersWithoutSupport(topology);
    const isDelayed = this.#deps.probe.planted('format-ignores-absent-member')
      ? lacking.some((actor) => this.#wasSeen(actor))
      : lacking.length > 0;
    return !isDelayed && this.#isNeeded(topology);
  }

  #isNeeded(topology: Topology): boolean {
    const { when } = this.#row;
    return when === 'first-use' || when(topology);
  }

  /** The members that are not known to support the format. A handshake with this node outranks gossip. */
  #membersWithoutSupport({ members }: Topology): number[] {
    const { gossip, peers, ring } = this.#deps;
    const isSupportedBy = (actor: number): boolean => {
      if (this.#wasSeen(actor)) return peers.protocols.has(actor, this.#row.minProtocol);
      const { facts } = gossip.statusOf(actor);
      return facts !== undefined && this.#row.isSupportedBy?.(facts) === true;
    };
    return members.map(({ actor }) => actor).filter((actor) => actor !== ring.actor && !isSupportedBy(actor));
  }

  #wasSeen(actor: number): boolean {
    return this.#deps.peers.protocols.of(actor) !== undefined;
  }

  #updateImminence(): void {
    const { clock, ring } = this.#deps;
    const { length } = this.#membersWithoutSupport(ring.topology);
    if (length < this.#lackingCount) this.#imminentUntilMs = clock.monotonicMs() + IMMINENT_MS;
    this.#lackingCount = length;
  }

  async #waitShortly(attempt: Promise<void>): Promise<void> {
    const current = this.#attempt;
    do await Promise.race([attempt, sleep(this.#deps.clock, Math.max(0, this.#waitLeftMs()))]);
    while (this.#attempt === current && this.#waitLeftMs() > 0);
    this.#shortWait = undefined;
  }

  /** Commands wait for about as long as all their rewrites would take. */
  #waitLeftMs(): number {
    const waitMs = Math.min(SHORT_WAIT_MS + this.#waitingBytes * WAIT_MS_PER_BYTE, PROPOSE_MS);
    return Math.floor(this.#attemptBeganMs + waitMs - this.#deps.clock.monotonicMs());
  }
}
