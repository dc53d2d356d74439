/**
 * Disconnects clients that hold memory in a full stage of `work-memory.ts`, and have stopped reading or sending.
 *
 * 1. A client that makes progress, or that waits for the node, is not evicted.
 * 2. Clients are evicted only until the stage has room, starting with the one that has been idle longest.
 * 3. Each round of evictions shortens the timeout, which then recovers slowly. Many stalled clients thus cannot delay
 *    other work by one timeout each.
 * 4. Small work never waits, so hundreds of connections can overfill a stage. Beyond `MAX_EXCESS_BYTES`, rule 1
 *    and the timeout do not apply. Work that was admitted while the stage had room does not count as excess.
 * 5. CLIENT NO-EVICT only makes a client the last to be evicted, because any client may send it.
 * 6. Clients read and send in bursts, and buffers merge these into larger ones. A client that has made progress several
 *    times therefore gets `STEADY_TIMEOUT_MS`, which rule 3 does not shorten.
 */
import type { Clock } from '@torc/base/ports/clock';

/** Published in `docs/reference/limits.md`. */
export const CLIENT_TIMEOUT_MS = 2000;
const MIN_TIMEOUT_MS = 250;
const STEADY_TIMEOUT_MS = 10_000;
const MAX_EXCESS_BYTES: number = 96 * 1024 * 1024;

/** Four long runs can finish while `output` is full, each with the largest reply. */
const MAX_ADMITTED_BYTES: number = 128 * 1024 * 1024;

const CHECK_MS = 125;

/** Less than this within the timeout is no progress. */
const MIN_PROGRESS_BYTES = 4096;

/** A client is steady after this many checks with progress. A stalled one can show fewer while its buffers fill. */
const STEADY_STEPS = 3;

/** The timeout is this much longer for a client whose progress is visible only in large steps. */
const COARSE_TIMEOUT_FACTOR = 4;

export interface MemoryClient {
  readonly session: { readonly noEvict: boolean };
  /**
   * A count that changes with each byte that the client sends or reads, or `undefined` while it waits for the node.
   * It falls when the socket has finished one write and begins the next, which is progress too.
   */
  progressBytes(): number | undefined;
  /** Whether that count changes only when the kernel has emptied much of a buffer. */
  isProgressCoarse?(): boolean;
  /** Frees the client's memory in this stage, and disconnects it. Returns false if there was nothing to free. */
  evict(): boolean;
}

interface WatchedStage {
  evictions: number;
  readonly admittedBytes: number;
  readonly excessBytes: number;
  readonly isFull: boolean;
  readonly waiterCount: number;
  readonly oldestGrowing: { readonly bytes: number } | undefined;
}

interface LastProgress {
  readonly bytes: number;
  readonly atMs: number;
  /** The number of checks that have found progress. */
  readonly steps: number;
}

export class StalledClientEvictor {
  readonly #clock: Clock;
  readonly #stage: WatchedStage;
  /** The progress of a client is first observed when the stage is full. */
  readonly #clients = new Map<MemoryClient, LastProgress | undefined>();
  /** The timeout just after the last eviction. It doubles with every `CLIENT_TIMEOUT_MS` since. */
  #reducedTimeoutMs = CLIENT_TIMEOUT_MS;
  #evictedAtMs = 0;
  #isTimerSet = false;
  #isUrgentCheckSet = false;

  constructor(clock: Clock, stage: WatchedStage) {
    this.#clock = clock;
    this.#stage = stage;
  }

  add(client: MemoryClient): void {
    this.#clients.set(client, undefined);
  }

  delete(client: MemoryClient): void {
    this.#clients.delete(client);
  }

  /** Call when a full stage has grown. */
  watch(): void {
    if (this.#clients.size === 0) return;
    if (this.#isOverfull && !this.#isUrgentCheckSet) {
      this.#isUrgentCheckSet = true;
      this.#clock.onTurnEnd(() => {
        this.#isUrgentCheckSet = false;
        this.#check();
      });
    }
    if (this.#isTimerSet) return;
    this.#isTimerSet = true;
    this.#clock.setTimer(CHECK_MS, () => {
      this.#isTimerSet = false;
      this.#check();
      if (this.#stage.isFull) this.watch();
    });
  }

  get #isOverfull(): boolean {
    const { admittedBytes, excessBytes, oldestGrowing } = this.#stage;
    return excessBytes - (oldestGrowing?.bytes ?? 0) - Math.min(admittedBytes, MAX_ADMITTED_BYTES) > MAX_EXCESS_BYTES;
  }

  #check(): void {
    const stage = this.#stage;
    // A single client may fill the stage for as long as no other work needs it.
    if (!stage.isFull || (stage.waiterCount === 0 && this.#clients.size === 1)) return;
    const nowMs = this.#clock.monotonicMs();
    const timeoutMs = Math.min(
      CLIENT_TIMEOUT_MS,
      this.#reducedTimeoutMs * 2 ** ((nowMs - this.#evictedAtMs) / CLIENT_TIMEOUT_MS),
    );
    for (const { client, idleMs } of this.#byIdleTime(nowMs, timeoutMs)) {
      if (!stage.isFull || (idleMs < timeoutMs && !this.#isOverfull)) break;
      if (!client.evict()) continue;
      stage.evictions += 1;
      this.#reducedTimeoutMs = Math.max(MIN_TIMEOUT_MS, timeoutMs / 4);
      this.#evictedAtMs = nowMs;
    }
  }

  /**
   * Returns the clients in the order of their eviction. An idle time is scaled down if the client's own timeout is
   * longer than `timeoutMs`. That of a NO-EVICT client counts half.
   */
  #byIdleTime(nowMs: number, timeoutMs: number): { readonly client: MemoryClient; readonly idleMs: number }[] {
    const all = Array.from(this.#clients.keys(), (client) => {
      const { atMs = nowMs, steps = 0 } = this.#observe(client, nowMs) ?? {};
      const factor = client.isProgressCoarse?.() === true ? COARSE_TIMEOUT_FACTOR : 1;
      const idleMs = (nowMs - atMs) / (steps >= STEADY_STEPS ? STEADY_TIMEOUT_MS / timeoutMs : factor);
      return { client, idleMs: client.session.noEvict ? (idleMs - 1) / 2 : idleMs };
    });
    return all.toSorted((a, b) => b.idleMs - a.idleMs);
  }

  /** Returns the client's last progress, or `undefined` while it waits for the node. */
  #observe(client: MemoryClient, nowMs: number): LastProgress | undefined {
    const last = this.#clients.get(client);
    const bytes = client.progressBytes();
    if (bytes !== undefined && last !== undefined && Math.abs(bytes - last.bytes) < MIN_PROGRESS_BYTES) return last;
    const progress = bytes === undefined ? undefined : { bytes, atMs: nowMs, steps: (last?.steps ?? -1) + 1 };
    this.#clients.set(client, progress);
    return progress;
  }
}
