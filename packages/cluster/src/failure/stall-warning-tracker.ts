/**
 * Tracks the stall warnings of all nodes, including this one. During a long event-loop turn a node sends nothing for a
 * while, and its silence must not be taken for a failure (`docs/internals/failover.md`).
 *
 * 1. A warning only delays timeouts. It never extends a lease, so safety does not depend on it.
 * 2. A warning lasts at most `MAX_STALL_WARNING_DURATION_MS`, whatever it asks for, so a node that dies after its
 *    warning is replaced.
 */

/** The longest time for which a stall warning is believed. It is below the transport's silence timeout. */
export const MAX_STALL_WARNING_DURATION_MS = 5000;

/** Less work than this takes far less time than any timeout, and needs no stall warning. */
export const MIN_WORK_BYTES_FOR_STALL_WARNING: number = 512 * 1024;

/** The slowest work, on many short keys, handles about ten times as much on an idle machine. */
const BYTES_PER_MS = 1024;

/** The time to allow for handling `bytes` of commands, replies or writes in one turn. */
export function estimateEventLoopStallMs(bytes: number): number {
  return bytes < MIN_WORK_BYTES_FOR_STALL_WARNING
    ? 0
    : Math.min(Math.floor(bytes / BYTES_PER_MS), MAX_STALL_WARNING_DURATION_MS);
}

export class StallWarningTracker {
  readonly #latest = new Map<number, { readonly sequence: number; readonly untilMs: number }>();

  /**
   * Records a warning, which replaces the node's earlier ones. A duration of 0 withdraws them. Warnings travel on
   * several connections, so duplicates and late arrivals are recognized by their sequence numbers.
   */
  note(node: number, sequence: number, durationMs: number, nowMs: number): void {
    if (sequence <= (this.#latest.get(node)?.sequence ?? 0)) return;
    this.#latest.set(node, { sequence, untilMs: nowMs + Math.min(durationMs, MAX_STALL_WARNING_DURATION_MS) });
  }

  /** Call when a connection to the node opens or closes. A restarted node numbers its warnings from 1 again. */
  forget(node: number): void {
    this.#latest.delete(node);
  }

  /** When the node's latest warning ends or has ended. Negative infinity if it has sent none. */
  untilMs(node: number): number {
    return this.#latest.get(node)?.untilMs ?? Number.NEGATIVE_INFINITY;
  }

  isBusy(node: number, nowMs: number): boolean {
    return nowMs < this.untilMs(node);
  }

  /**
   * How long a leader has waited for `replicas` since `sinceMs`, without their long turns. At most
   * `MAX_STALL_WARNING_DURATION_MS` is deducted, so that a leader without a majority steps down even if some replica is
   * always busy.
   */
  waitedMs(replicas: readonly { readonly node: number }[], sinceMs: number, nowMs: number): number {
    let busyUntilMs = sinceMs;
    for (const { node } of replicas) busyUntilMs = Math.max(busyUntilMs, this.untilMs(node));
    return nowMs - Math.min(busyUntilMs, sinceMs + MAX_STALL_WARNING_DURATION_MS, nowMs);
  }
}
