/** The stalls of the event loop: totals by cause, the longest stalls, and the report of LATENCY DOCTOR. */

/** The event loop stalls if it does not look for new requests for longer than this. */
export const STALL_THRESHOLD_MS = 5;

const MAX_LONGEST_STALLS = 10;

export interface Stall {
  readonly wallMs: number;
  readonly durationMs: number;
  /** The duration, split by cause, with the largest part first. That part is the *main cause*. */
  readonly parts: readonly StallPart[];
}

/** `cause` must come from a small fixed set of names, because totals are kept for each name. */
export type StallPart = readonly [cause: string, ms: number];

export interface StallTotals {
  /** The number of stalls with this main cause, and the longest of them. */
  count: number;
  longestMs: number;
  /** The time that this cause has contributed to all stalls. */
  totalMs: number;
}

export class StallLog {
  /** False on embedded and simulated nodes, which do not record stalls. */
  isRecording = false;
  readonly sinceStart: Map<string, StallTotals> = new Map();
  readonly sinceReset: Map<string, StallTotals> = new Map();
  /** The longest stalls since the last reset, in descending order. */
  #longest: readonly Stall[] = [];

  add(stall: Stall): void {
    addToTotals(this.sinceStart, stall);
    addToTotals(this.sinceReset, stall);
    if (stall.durationMs <= (this.#longest[MAX_LONGEST_STALLS - 1]?.durationMs ?? 0)) return;
    this.#longest = [...this.#longest, stall].sort((a, b) => b.durationMs - a.durationMs).slice(0, MAX_LONGEST_STALLS);
  }

  reset(): void {
    this.sinceReset.clear();
    this.#longest = [];
  }

  /** Describes the stalls since the last reset. */
  report(nowWallMs: number): string {
    const subject = `of the event loop over ${STALL_THRESHOLD_MS} ms since the start or LATENCY RESET`;
    if (this.#longest.length === 0) return `There was no stall ${subject}.\n`;
    const causes = [...this.sinceReset]
      .sort(([, a], [, b]) => b.totalMs - a.totalMs)
      .map(([cause, { count, longestMs, totalMs }]) => {
        const asMainCause = count === 0 ? '' : `, main cause of ${count}, longest ${msText(longestMs)}`;
        return `  ${cause}: ${msText(totalMs)} in total${asMainCause}\n`;
      });
    const longest = this.#longest.map(({ wallMs, durationMs, parts }) => {
      const split = parts.map(([cause, ms]) => `${cause} ${msText(ms)}`).join(', ');
      return `  ${msText(durationMs)}, ${Math.max(0, Math.round((nowWallMs - wallMs) / 1000))} s ago: ${split}\n`;
    });
    return `Stalls ${subject}, by cause:\n${causes.join('')}The longest stalls:\n${longest.join('')}`;
  }
}

function addToTotals(byCause: Map<string, StallTotals>, { durationMs, parts }: Stall): void {
  for (const [index, [cause, ms]] of parts.entries()) {
    const totals = byCause.getOrInsert(cause, { count: 0, longestMs: 0, totalMs: 0 });
    totals.totalMs += ms;
    if (index > 0) continue;
    totals.count += 1;
    totals.longestMs = Math.max(totals.longestMs, durationMs);
  }
}

function msText(ms: number): string {
  return `${ms.toFixed(1)} ms`;
}
