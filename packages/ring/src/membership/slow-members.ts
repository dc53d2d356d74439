/**
 * Collects this member's measurements for `@torc/cluster/failure/slowness`, and reads the other members' verdicts from
 * gossip. It has no timer or message of its own.
 */
import type { ThreadWaits } from '@torc/base/ports/clock';
import {
  type ComparedMember,
  type LateAnswer,
  SLOWNESS_WINDOW_MS,
  SlownessJudge,
  type SlownessReport,
  type SlownessVerdict,
} from '@torc/cluster/failure/slowness';
import type { CommitLogView } from '@torc/storage/commit-log/commit-log';
import type { PickNodeDependencies } from '../shared-parts.ts';

export { SLOWNESS_CAUSES, type SlownessCause, type SlownessVerdict } from '@torc/cluster/failure/slowness';

/** A send queue above this size holds more than the messages of one turn. */
const FULL_LINK_BYTES = 64 * 1024;

/** A link's usual round trip is the fastest of this many. */
const ROUND_TRIP_COUNT = 32;

interface LinkTimes {
  /** The first ping since the latest answer, and `Peers.trafficBytes` one round before it. */
  awaited: { readonly sinceMs: number; readonly trafficBytes: number } | undefined;
  roundTripsMs: number[];
}

interface SlowMembersDeps extends PickNodeDependencies<'clock' | 'probe' | 'ring' | 'peers'> {
  readonly log: Pick<CommitLogView, 'takeFastestSync' | 'writtenBytes'>;
  /** The latest report of another member, unless it is down. */
  reportOf(actor: number): SlownessReport | undefined;
}

export class SlowMembers {
  readonly #deps: SlowMembersDeps;
  readonly #judge = new SlownessJudge();
  readonly #ignoresSlowness: boolean;
  readonly #countsOwnWork: boolean;
  #report: SlownessReport | undefined;
  #windowBeganMs: number;
  #writtenBytes = 0;
  #fastestRoundTripMs: number | undefined;
  readonly #links = new Map<number, LinkTimes>();
  readonly #lateAnswers = new Map<number, LateAnswer>();
  /** `Peers.trafficBytes` in the last two rounds, the older first. */
  #trafficBytes: readonly [number, number] = [0, 0];

  constructor(deps: SlowMembersDeps) {
    this.#deps = deps;
    this.#ignoresSlowness = deps.probe.planted('slow-leader-stays');
    this.#countsOwnWork = deps.probe.planted('busy-leader-counts-as-slow');
    this.#windowBeganMs = deps.clock.monotonicMs();
    deps.clock.takeWaits?.();
    deps.peers.handlers.on('lost', (peer) => this.#links.delete(peer));
  }

  /** The members that should not lead, which may include this one. */
  get verdicts(): ReadonlyMap<number, SlownessVerdict> {
    const verdicts = new Map<number, SlownessVerdict>();
    for (const { actor } of this.#deps.ring.topology.members) {
      const verdict = this.verdictOf(actor);
      if (verdict !== undefined) verdicts.set(actor, verdict);
    }
    return verdicts;
  }

  verdictOf(actor: number): SlownessVerdict | undefined {
    return (actor === this.#deps.ring.actor ? this.#report : this.#deps.reportOf(actor))?.verdict;
  }

  onPing(peer: number): void {
    const link = this.#links.get(peer) ?? { awaited: undefined, roundTripsMs: [] };
    link.awaited ??= { sinceMs: this.#deps.clock.monotonicMs(), trafficBytes: this.#trafficBytes[0] };
    this.#links.set(peer, link);
  }

  /**
   * `roundTripMs` is known if the answer shows which ping it belongs to. Only a wait that ends counts, so an outage of
   * any length is one sample.
   */
  onAnswer(peer: number, roundTripMs: number | undefined): void {
    const { clock, peers } = this.#deps;
    const link = this.#links.get(peer);
    if (link === undefined) return;
    if (roundTripMs !== undefined) {
      link.roundTripsMs = [roundTripMs, ...link.roundTripsMs].slice(0, ROUND_TRIP_COUNT);
      if (this.#isInSameDc(peer))
        this.#fastestRoundTripMs = Math.min(this.#fastestRoundTripMs ?? Infinity, roundTripMs);
    }
    const { awaited, roundTripsMs } = link;
    link.awaited = undefined;
    if (awaited === undefined || roundTripsMs.length === 0) return;
    // The second round trip allows for the jitter of a distant link, and for a loss that TCP repairs at once.
    const ms = clock.monotonicMs() - awaited.sinceMs - 2 * Math.min(...roundTripsMs);
    if (ms > (this.#lateAnswers.get(peer)?.ms ?? -Infinity))
      this.#lateAnswers.set(peer, { ms, bytes: peers.trafficBytes - awaited.trafficBytes });
  }

  /** Call once in each round of gossip. Returns the report to gossip, if there is one. */
  round(): SlownessReport | undefined {
    const { clock, log, peers } = this.#deps;
    this.#trafficBytes = [this.#trafficBytes[1], peers.trafficBytes];
    const nowMs = clock.monotonicMs();
    const elapsedMs = nowMs - this.#windowBeganMs;
    const waits = elapsedMs < SLOWNESS_WINDOW_MS ? undefined : this.#takeWaits();
    if (waits === undefined) return this.#report;
    const window = {
      elapsedMs,
      waits,
      loggedBytes: log.writtenBytes - this.#writtenBytes,
      fastestSync: log.takeFastestSync(),
      // Behind a send queue, a round trip shows this member's own traffic.
      fastestRoundTripMs: this.#hasOnlyFullLinks() ? undefined : this.#fastestRoundTripMs,
      lateAnswers: [...this.#lateAnswers.values()],
    };
    this.#lateAnswers.clear();
    this.#windowBeganMs = nowMs;
    this.#writtenBytes = log.writtenBytes;
    this.#fastestRoundTripMs = undefined;
    const report = this.#judge.judge(window, this.#others(), nowMs);
    this.#report = this.#ignoresSlowness ? undefined : report;
    return this.#report;
  }

  #takeWaits(): ThreadWaits | undefined {
    const waits = this.#deps.clock.takeWaits?.();
    return waits !== undefined && this.#countsOwnWork ? { ...waits, pausedMs: waits.runningMs } : waits;
  }

  #others(): ComparedMember[] {
    return this.#deps.ring.others.flatMap((actor) => {
      const report = this.#deps.reportOf(actor);
      return report === undefined ? [] : { report, isInSameDc: this.#isInSameDc(actor) };
    });
  }

  #hasOnlyFullLinks(): boolean {
    const links = this.#deps.peers.links().filter(({ actor, isOpen }) => isOpen && this.#isInSameDc(actor));
    return links.every(({ queuedBytes, bulkQueuedBytes }) => queuedBytes + bulkQueuedBytes > FULL_LINK_BYTES);
  }

  #isInSameDc(actor: number): boolean {
    const { ring } = this.#deps;
    return ring.dcOf(actor) === ring.dcOf(ring.actor);
  }
}
