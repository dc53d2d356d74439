/**
 * Decides when this node's connection to one peer goes through a tunnel, and when it returns to the direct link
 * (`docs/internals/broken-links.md`). `round` drives it, four times a second.
 *
 * 1. A tunnel replaces a connection only if the peer itself answers through the tunnel, several times, while the
 *    connection stays silent. A dead, paused or overloaded peer answers on neither, or on the connection first.
 *    A stall warning therefore need not delay the search for a route. It only lengthens this comparison.
 * 2. A busy link that loses packets delays everything, but is rarely silent. So after a late heartbeat, a tunnel is
 *    compared with a new direct connection for a while, and also replaces the connection if it is repeatedly faster.
 * 3. If a new direct connection is as fast, the old one was merely stuck, and is reopened. That is tried only once.
 * 4. The connection returns once the direct link has been as fast as the tunnel throughout a probation, which doubles
 *    with each relapse.
 */
import type { Clock } from '@torc/base/ports/clock';
import type { StallWarningTracker } from '@torc/cluster/failure/stall-warning-tracker';
import type { Link, OutgoingLinks } from './outgoing-links.ts';
import type { Tunnel } from './tunnel.ts';
import type { TunnelCarrier } from './tunnel-carrier.ts';
import type { TunnelHost } from './tunnel-host.ts';

/** A connection is failing once a heartbeat on it has been unanswered for two rounds. */
const UNANSWERED_MS = 450;

/** A direct link is also failing while it has been reset this often within `RESETS_WITHIN_MS`. */
const MAX_RESETS = 3;
const RESETS_WITHIN_MS = 5000;

/** The round trips through a new tunnel, and the least time after its opening, before it replaces a connection. */
const CONFIRMING_PINGS = 3;
const CONFIRMING_MS = 200;

/**
 * Further round trips, one in each round, if the heartbeat may be queued behind a large message. The peer reports that
 * message's progress only in its own rounds. It has certainly run one by the time that it answers the second ping.
 */
const PINGS_AFTER_WARNING = 2;

/** A direct link is suspected of losing packets for this long after a heartbeat has taken over two rounds. */
const SUSPICION_MS = 3000;

/** A suspected link is relayed once it has been slower than the tunnel in this many rounds within `SUSPICION_MS`. */
const MAX_SLOW_ROUNDS = 3;

/** A large message that has progressed this recently may saturate the link, and so explains a slow probe. */
const SATURATED_MS = 600;

/** Tunnels that are being opened at once, each along another route. */
const MAX_CANDIDATES = 4;

/** A candidate or a probe that takes longer to answer is closed. */
const ANSWER_WITHIN_MS = 3000;

const PROBE_INTERVAL_MS = 1000;

/** A round trip on the direct link may be this much slower than one through the tunnel. A lost packet costs more. */
const LATENCY_MARGIN_MS = 100;

/** A failing tunnel is given up for a direct link that has worked for this long. */
const SHORT_PROBATION_MS = 450;
const FIRST_PROBATION_MS = 5000;
const MAX_PROBATION_MS = 60_000;

/** A link's past failures are forgotten after it has been direct for this long. */
const FORGET_AFTER_MS = 120_000;

export interface LinkDetourDeps {
  readonly clock: Clock;
  readonly self: number;
  readonly busy: StallWarningTracker;
  readonly outgoing: Pick<OutgoingLinks, 'adopt' | 'redial'>;
  readonly tunnels: TunnelHost;
}

interface Candidate {
  readonly tunnel: Tunnel;
  readonly sinceMs: number;
}

/** The first candidate that has opened. */
interface Winner {
  readonly tunnel: Tunnel;
  /** The time from which it may replace the connection. */
  readonly confirmedMs: number;
  /** The tunnel's pongs that do not count, because the connection has answered since their pings. */
  earlierPongs: number;
  /** The recent rounds in which the probe was slower than the tunnel. */
  slowRoundsMs: number[];
}

export class LinkDetour {
  readonly #deps: LinkDetourDeps;
  readonly #link: Link;
  #candidates: Candidate[] = [];
  #winner: Winner | undefined;
  /** The direct connection that tests the link, while a tunnel is in use or is being compared with it. */
  #probe: TunnelCarrier | undefined;
  #probedMs = Number.NEGATIVE_INFINITY;
  #probeWorksSinceMs: number | undefined;
  #probationMs = FIRST_PROBATION_MS;
  #returnedMs = Number.NEGATIVE_INFINITY;
  #progress = 0;
  #resetsMs: number[] = [];
  /** `Link.beatsSent` in the last two rounds, the older first. */
  #beatsSent: readonly [number, number] = [0, 0];
  #lateBeatMs = Number.NEGATIVE_INFINITY;
  #isFailing = false;
  /** Whether the connection is failing, or has recently answered late. */
  #isSuspect = false;

  constructor(deps: LinkDetourDeps, link: Link) {
    this.#deps = deps;
    this.#link = link;
  }

  get needsRoute(): boolean {
    return this.#isSuspect && this.#winner === undefined;
  }

  /** Whether the direct link works at the moment, and is on probation. */
  get isRecovering(): boolean {
    return this.#probeWorksSinceMs !== undefined;
  }

  /** The members through which the peer can be reached: none for a direct link. `undefined` if there is no route. */
  route(nowMs: number): readonly number[] | undefined {
    if (!this.#fails(nowMs)) return this.#tunnel?.via ?? [];
    return this.#winner?.tunnel.via;
  }

  /** Tries a route that a neighbour has offered. */
  tryRoute(via: readonly number[]): void {
    if (!this.needsRoute || this.#candidates.some(({ tunnel }) => tunnel.via.join() === via.join())) return;
    // A neighbour may have offered a link before it noticed that the link fails. Such a tunnel never opens.
    if (this.#candidates.length >= MAX_CANDIDATES) this.#candidates.pop()?.tunnel.close();
    const { clock, tunnels } = this.#deps;
    const sinceMs = clock.monotonicMs();
    const tunnel = tunnels.open(this.#link.actor, via, 'urgent', () => this.#onOpened({ tunnel, sinceMs }));
    this.#candidates.push({ tunnel, sinceMs });
  }

  round(nowMs: number): void {
    const [link, tunnel] = [this.#link, this.#tunnel];
    if (tunnel !== undefined && tunnel.progress !== this.#progress) link.askedMs = Number.POSITIVE_INFINITY;
    this.#progress = tunnel?.progress ?? 0;
    for (; link.resets > 0; link.resets -= 1) this.#resetsMs = [nowMs, ...this.#resetsMs].slice(0, MAX_RESETS);
    this.#reviewHeartbeats(nowMs);
    this.#isFailing = this.#fails(nowMs);
    this.#isSuspect = this.#isFailing || nowMs - this.#lateBeatMs < SUSPICION_MS;
    this.#dropCandidates(nowMs);
    if (this.#winner !== undefined) this.#compare(this.#winner, nowMs);
    else if (tunnel !== undefined) this.#testDirectLink(tunnel, nowMs);
    else this.#closeProbe();
  }

  close(): void {
    this.#clearSuspicion();
    this.#dropCandidates(0);
    this.#closeProbe();
  }

  get #tunnel(): Tunnel | undefined {
    return this.#link.tunnel?.isRelayed === true ? this.#link.tunnel : undefined;
  }

  #fails(nowMs: number): boolean {
    const { askedMs, isOpen } = this.#link;
    return !isOpen || this.#isOftenReset(nowMs) || nowMs - askedMs >= UNANSWERED_MS;
  }

  /** Whether a stall warning of either side has been in effect since the unanswered heartbeat was sent. */
  get #hasMetWarning(): boolean {
    const { actor, askedMs, isOpen } = this.#link;
    const { busy, self } = this.#deps;
    return isOpen && Math.max(busy.untilMs(actor), busy.untilMs(self)) > askedMs;
  }

  #isOftenReset(nowMs: number): boolean {
    return nowMs - (this.#resetsMs[MAX_RESETS - 1] ?? Number.NEGATIVE_INFINITY) < RESETS_WITHIN_MS;
  }

  #reviewHeartbeats(nowMs: number): void {
    const { beatsAnswered, beatsSent, isOpen } = this.#link;
    if (!isOpen || this.#tunnel !== undefined) this.#lateBeatMs = Number.NEGATIVE_INFINITY;
    else if (beatsAnswered < this.#beatsSent[0]) this.#lateBeatMs = nowMs;
    this.#beatsSent = [this.#beatsSent[1], beatsSent];
  }

  #clearSuspicion(): void {
    [this.#isFailing, this.#isSuspect, this.#lateBeatMs] = [false, false, Number.NEGATIVE_INFINITY];
  }

  /** Closes the candidates that have failed, or all if the connection is no longer suspect. */
  #dropCandidates(nowMs: number): void {
    if (this.#candidates.length === 0) return;
    this.#candidates = this.#candidates.filter(({ tunnel, sinceMs }) => {
      const waitedMs = tunnel.peer === undefined ? nowMs - sinceMs : tunnel.relayed.latencyMs(nowMs);
      if (!this.#isSuspect || waitedMs >= ANSWER_WITHIN_MS) tunnel.close();
      return !tunnel.isClosed;
    });
    if (this.#winner?.tunnel.isClosed !== true) return;
    this.#winner = undefined;
    // The probe was opened for the winner, and no other tunnel can move to it.
    this.#closeProbe();
  }

  #onOpened(candidate: Candidate): void {
    const { tunnel, sinceMs } = candidate;
    const nowMs = this.#deps.clock.monotonicMs();
    for (const other of this.#candidates) if (other.tunnel !== tunnel) other.tunnel.close();
    this.#candidates = [candidate];
    // On a slow machine, the probe gets as much time for its handshake as the tunnel took.
    const confirmedMs = nowMs + Math.max(CONFIRMING_MS, nowMs - sinceMs);
    this.#winner = { tunnel, confirmedMs, earlierPongs: 0, slowRoundsMs: [] };
    tunnel.relayed.ping(CONFIRMING_PINGS);
    this.#openProbe(tunnel, nowMs);
  }

  #compare(winner: Winner, nowMs: number): void {
    const { relayed } = winner.tunnel;
    if (!this.#isFailing) winner.earlierPongs = relayed.pongs + 1;
    if (nowMs < winner.confirmedMs) return;
    const probe = this.#probe?.isClosed === false ? this.#probe : undefined;
    winner.slowRoundsMs = winner.slowRoundsMs.filter((atMs) => nowMs - atMs < SUSPICION_MS);
    const mayLosePackets = this.#tunnel === undefined && nowMs - this.#link.progressedMs > SATURATED_MS;
    if (mayLosePackets && probe !== undefined && isSlower(probe, relayed, nowMs)) winner.slowRoundsMs.push(nowMs);
    if (winner.slowRoundsMs.length >= MAX_SLOW_ROUNDS) return this.#adopt(winner.tunnel, nowMs);
    if (relayed.pongs - winner.earlierPongs < CONFIRMING_PINGS + (this.#hasMetWarning ? PINGS_AFTER_WARNING : 0)) {
      if (relayed.unansweredMs(nowMs) === 0) probe?.ping();
      return relayed.ping();
    }
    const isDirectLinkUp = probe !== undefined && probe.pongs > 0 && winner.slowRoundsMs.length === 0;
    if (isDirectLinkUp && !this.#isRelapse(nowMs) && !this.#isOftenReset(nowMs)) this.#redial(nowMs);
    else this.#adopt(winner.tunnel, nowMs);
  }

  #isRelapse(nowMs: number): boolean {
    return nowMs - this.#returnedMs < FORGET_AFTER_MS;
  }

  #adopt(tunnel: Tunnel, nowMs: number): void {
    if (!this.#isRelapse(nowMs) && this.#tunnel === undefined) this.#probationMs = FIRST_PROBATION_MS;
    [this.#candidates, this.#winner, this.#resetsMs] = [[], undefined, []];
    this.#clearSuspicion();
    this.#deps.outgoing.adopt(this.#link, tunnel);
  }

  #testDirectLink(tunnel: Tunnel, nowMs: number): void {
    const probe = this.#probe;
    if (probe === undefined || probe.isClosed || probe.latencyMs(nowMs) >= ANSWER_WITHIN_MS) {
      this.#closeProbe();
      if (nowMs - this.#probedMs >= PROBE_INTERVAL_MS) this.#openProbe(tunnel, nowMs);
      return;
    }
    const limitMs = tunnel.relayed.latencyMs(nowMs) + LATENCY_MARGIN_MS;
    const works = probe.pongs > 0 && probe.latencyMs(nowMs) <= limitMs;
    this.#probeWorksSinceMs = works ? (this.#probeWorksSinceMs ?? nowMs) : undefined;
    const workedMs = nowMs - (this.#probeWorksSinceMs ?? nowMs);
    // A stopped peer is equally slow on both paths, so the probe must also be prompt.
    const isPrompt = probe.latencyMs(nowMs) < UNANSWERED_MS;
    if (isPrompt && this.#isFailing && workedMs >= SHORT_PROBATION_MS) return this.#redial(nowMs);
    if (isPrompt && workedMs >= this.#probationMs) return this.#moveBack(tunnel, probe, nowMs);
    probe.ping();
    tunnel.relayed.ping();
  }

  #moveBack(tunnel: Tunnel, probe: TunnelCarrier, nowMs: number): void {
    [this.#probe, this.#probeWorksSinceMs, this.#returnedMs] = [undefined, undefined, nowMs];
    this.#probationMs = Math.min(2 * this.#probationMs, MAX_PROBATION_MS);
    tunnel.moveTo(probe);
    this.#deps.tunnels.moveAll(this.#link.actor);
  }

  #redial(nowMs: number): void {
    this.#returnedMs = nowMs;
    this.close();
    this.#deps.outgoing.redial(this.#link);
  }

  #openProbe(tunnel: Tunnel, nowMs: number): void {
    this.#closeProbe();
    this.#probedMs = nowMs;
    this.#probe = this.#deps.tunnels.openDirect(this.#link.actor, tunnel);
    this.#probe.ping();
  }

  #closeProbe(): void {
    this.#probe?.close();
    [this.#probe, this.#probeWorksSinceMs] = [undefined, undefined];
  }
}

/** The probe is never pinged before the tunnel, so a stopped peer is equally slow on both. */
function isSlower(probe: TunnelCarrier, relayed: TunnelCarrier, nowMs: number): boolean {
  // The first round trip includes the handshake.
  const probeMs = probe.pongs > 1 ? probe.latencyMs(nowMs) : probe.unansweredMs(nowMs);
  return relayed.unansweredMs(nowMs) === 0 && probeMs > relayed.latencyMs(nowMs) + LATENCY_MARGIN_MS;
}
