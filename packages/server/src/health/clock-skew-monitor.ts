/**
 * Measures the clock skew of the other members by periodically requesting the time of their expiry clocks. Members that
 * do not respond are omitted; the failure detector reports those.
 */
import type { Clock, Timer } from '@torc/base/ports/clock';
import { clockSkewLowerBoundMs, estimateClockOffset } from '@torc/base/clock-offset';

const POLL_INTERVAL_MS = 10_000;
/** Delay before the first measurement, which gives the members time to connect. */
const FIRST_POLL_MS = 1000;

export interface ClockSkewMonitorDeps {
  readonly clock: Clock;
  /** The time of this node's expiry clock. */
  readonly wallMs: () => number;
  /** Names of the other members. */
  readonly peers: () => readonly string[];
  /** Requests a peer's time. Resolves with `undefined` if the peer does not respond. */
  readonly ask: (peer: string) => Promise<number | undefined>;
}

export class ClockSkewMonitor {
  readonly #deps: ClockSkewMonitorDeps;
  readonly #aheadMsByPeer = new Map<string, number>();
  #timer: Timer | undefined;

  constructor(deps: ClockSkewMonitorDeps) {
    this.#deps = deps;
  }

  /** A lower bound on how far each member's clock is ahead, in ms. Negative if it is behind. */
  get aheadMsByPeer(): ReadonlyMap<string, number> {
    return this.#aheadMsByPeer;
  }

  begin(delayMs: number = FIRST_POLL_MS): void {
    this.#timer = this.#deps.clock.setTimer(delayMs, () => {
      this.begin(POLL_INTERVAL_MS);
      const peers = this.#deps.peers();
      for (const peer of this.#aheadMsByPeer.keys()) if (!peers.includes(peer)) this.#aheadMsByPeer.delete(peer);
      for (const peer of peers) void this.#read(peer);
    });
  }

  close(): void {
    this.#timer?.cancel();
  }

  async #read(peer: string): Promise<void> {
    const { wallMs, ask } = this.#deps;
    const askedMs = wallMs();
    const remoteMs = await ask(peer);
    if (remoteMs === undefined) this.#aheadMsByPeer.delete(peer);
    else
      this.#aheadMsByPeer.set(
        peer,
        clockSkewLowerBoundMs(estimateClockOffset({ askedMs, answeredMs: wallMs(), remoteMs })),
      );
  }
}
