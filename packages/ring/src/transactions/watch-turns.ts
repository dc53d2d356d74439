/**
 * Lets the clients that compete for a watched key retry in turn, by delaying the replies to their EXEC across slots.
 * Only one of the clients that watch a version can commit, so if all losers retried at once, each commit would cost an
 * attempt by every client.
 *
 * 1. One loser is answered for each write to the key, in the order of their losses. It then has the *turn*.
 * 2. If losses recur, a winner is answered only when the next EXEC has arrived. It would otherwise get ahead of a
 *    client with a longer round trip every time.
 * 3. A client need not retry. If a turn stays unused, all replies are sent.
 * 4. Only replies wait, whose commands have ended and hold nothing. Safety does not depend on a turn.
 */
import type { NodeParts } from '@torc/node/node-parts';
import { keyNameOf } from '@torc/node/store/slot-locks';
import type { EngineKey } from '@torc/storage/key';
import { CHECK_INTERVAL_MS, MAX_WAITERS, WATCH_TURN_MS } from './limits.ts';

interface ContendedWatch {
  readonly key: EngineKey;
  /** Oldest first. */
  readonly losers: { readonly sinceMs: number; readonly answer: () => void }[];
  answerWinner: (() => void) | undefined;
  /** `used` means that an EXEC has arrived since the turn was given. */
  turn: 'free' | 'given' | 'used';
  turnCount: number;
  /** The time without progress. It is counted in checks, so that a stall of this node does not count. */
  idleMs: number;
}

export class WatchTurns {
  readonly #node: Pick<NodeParts, 'ports' | 'recordStore'>;
  readonly #watches = new Map<string, ContendedWatch>();

  constructor(node: Pick<NodeParts, 'ports' | 'recordStore'>) {
    this.#node = node;
  }

  get isEmpty(): boolean {
    return this.#watches.size === 0;
  }

  /** Call when an EXEC arrives that watches the key. */
  onArrival(key: EngineKey): void {
    const watch = this.#watches.get(nameOf(key));
    if (watch?.turn !== 'given') return;
    watch.turn = 'used';
    answerWinner(watch);
  }

  /** Call when an EXEC has found the key changed. Returns a promise if its reply must wait. */
  onLoss(key: EngineKey): Promise<void> | undefined {
    const watch = this.#watches.get(nameOf(key)) ?? this.#add(key);
    if (watch.turn === 'free') giveTurn(watch);
    else if (watch.losers.length < MAX_WAITERS) {
      const sinceMs = this.#node.ports.clock.monotonicMs();
      return new Promise((answer) => void watch.losers.push({ sinceMs, answer }));
    }
    return undefined;
  }

  /** Call when an EXEC that watches the key has been applied. Returns a promise if its reply must wait. */
  onWin(key: EngineKey): Promise<void> | undefined {
    const watch = this.#watches.get(nameOf(key));
    if (watch?.turn !== 'given' || watch.turnCount < 2 || watch.answerWinner !== undefined) return undefined;
    return new Promise((answer) => (watch.answerWinner = answer));
  }

  /** Call every `CHECK_INTERVAL_MS` unless `isEmpty`. */
  check(nowMs: number): void {
    const { keyWrites, slotLocks } = this.#node.recordStore;
    for (const [name, watch] of this.#watches) {
      const { key, losers, turn } = watch;
      // Between distant nodes, a commit takes longer than the client's part of a turn.
      if (turn !== 'used' || !slotLocks.isLocked(key)) watch.idleMs += CHECK_INTERVAL_MS;
      const isIdle = watch.idleMs >= WATCH_TURN_MS.unused;
      const firstKept = isIdle ? -1 : losers.findIndex(({ sinceMs }) => nowMs - sinceMs < WATCH_TURN_MS.awaited);
      for (const { answer } of losers.splice(0, firstKept < 0 ? losers.length : firstKept)) answer();
      if (!isIdle) continue;
      answerWinner(watch);
      this.#watches.delete(name);
    }
    if (this.isEmpty) keyWrites.set('watch-turns', undefined);
  }

  /** The delayed replies are sent by their commands, when the terms end. */
  close(): void {
    this.#watches.clear();
    this.#node.recordStore.keyWrites.set('watch-turns', undefined);
  }

  #add(key: EngineKey): ContendedWatch {
    const watch: ContendedWatch = { key, losers: [], answerWinner: undefined, turn: 'free', turnCount: 0, idleMs: 0 };
    this.#watches.set(nameOf(key), watch);
    this.#node.recordStore.keyWrites.set('watch-turns', this.#onWrite);
    return watch;
  }

  readonly #onWrite = (key: EngineKey): void => {
    const watch = this.#watches.get(nameOf(key));
    if (watch === undefined) return;
    answerWinner(watch);
    const next = watch.losers.shift();
    if (next === undefined) watch.turn = 'free';
    else giveTurn(watch);
    next?.answer();
  };
}

function giveTurn(watch: ContendedWatch): void {
  watch.turn = 'given';
  watch.turnCount += 1;
  watch.idleMs = 0;
}

function answerWinner(watch: ContendedWatch): void {
  watch.answerWinner?.();
  watch.answerWinner = undefined;
}

function nameOf(key: EngineKey): string {
  return `${key.bucket} ${keyNameOf(key)}`;
}
