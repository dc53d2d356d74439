/**
 * Implements Redis's `timeout` setting, which disconnects idle clients. One timer checks all connections every second,
 * so the timeout adds no cost per command. The timer does not run while the timeout is disabled.
 */
import type { Clock, Timer } from '@torc/base/ports/clock';
import type { Session } from '@torc/commands/session';

const CHECK_INTERVAL_MS = 1000;

interface IdleCandidate {
  readonly session: Session;
  readonly socket: { destroy(): unknown };
  /** Whether a command is waiting or running, or a reply has not been sent completely. */
  readonly isBusy: boolean;
}

interface IdleHost {
  readonly clock: Clock;
  connections(): Iterable<IdleCandidate>;
  isMonitor(session: Session): boolean;
}

export class IdleTimeout {
  readonly #host: IdleHost;
  /** When each connection was last seen in use, so that time spent waiting for a reply does not count as idle time. */
  readonly #lastInUseMs = new WeakMap<IdleCandidate, number>();
  #seconds = 0;
  #timer: Timer | undefined;

  constructor(host: IdleHost) {
    this.#host = host;
  }

  /** 0 disables the timeout. */
  get seconds(): number {
    return this.#seconds;
  }

  set seconds(seconds: number) {
    this.#seconds = seconds;
    if (seconds > 0) this.#timer ??= this.#schedule();
    else {
      this.#timer?.cancel();
      this.#timer = undefined;
    }
  }

  #schedule(): Timer {
    const { clock } = this.#host;
    return clock.setTimer(CHECK_INTERVAL_MS, () => {
      this.#timer = this.#schedule();
      // Timers run before sockets are read. Check at the end of the turn, so that commands that arrived during an event
      // loop stall count as activity.
      clock.onTurnEnd(() => this.#closeIdle());
    });
  }

  #closeIdle(): void {
    if (this.#seconds === 0) return;
    const nowMs = this.#host.clock.monotonicMs();
    const oldestMs = nowMs - this.#seconds * 1000;
    for (const connection of this.#host.connections()) {
      if (this.#isInUse(connection)) this.#lastInUseMs.set(connection, nowMs);
      else if (Math.max(connection.session.lastInputMs, this.#lastInUseMs.get(connection) ?? -Infinity) < oldestMs)
        connection.socket.destroy();
    }
  }

  /** As in Redis, subscribers and monitors are exempt. HTTP connections have a timeout of their own. */
  #isInUse({ session, isBusy }: IdleCandidate): boolean {
    return isBusy || session.isHttp || session.subscriber?.isSubscribed === true || this.#host.isMonitor(session);
  }
}
