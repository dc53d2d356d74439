/**
 * Shows the progress of long work, such as an import or a backup, on standard error. A terminal gets a bar that is
 * redrawn in place; anything else gets a plain line every few seconds. Standard output stays free for the result.
 */
import process from 'node:process';
import { durationText } from '@torc/base/quantity-text';
import { sizeText } from './table.ts';

export interface ProgressState {
  readonly doneBytes: number;
  /** Without a total, there is no bar and no end time. */
  readonly totalBytes?: number | undefined;
  /** Printed last, such as "12,000 keys". It must not contain control characters. */
  readonly detail?: string | undefined;
}

const REDRAW_MS = 200;
const LINE_EVERY_MS = 5000;
const BAR_WIDTH = 16;
const ERASE_LINE = '\r\u001b[K';

/** A line that shows the result of `text` until `end`. A timer redraws it, so the work itself pays nothing. */
export class LiveStatusLine {
  readonly #timer: NodeJS.Timeout;
  #isDrawn = false;
  #last = '';

  constructor(text: (isTerminal: boolean) => string) {
    const draw = process.stderr.isTTY ? () => this.#redraw(text(true)) : () => this.#append(text(false));
    this.#timer = setInterval(draw, process.stderr.isTTY ? REDRAW_MS : LINE_EVERY_MS).unref();
  }

  /** Prints a permanent line above the live one. */
  note(line: string): void {
    this.#erase();
    process.stderr.write(`${line}\n`);
  }

  end(): void {
    clearInterval(this.#timer);
    this.#erase();
  }

  #redraw(line: string): void {
    // A line that wraps could not be erased.
    process.stderr.write(`${ERASE_LINE}${line.slice(0, (process.stderr.columns || 80) - 1)}`);
    this.#isDrawn = true;
  }

  #append(line: string): void {
    if (line !== this.#last) process.stderr.write(`${line}\n`);
    this.#last = line;
  }

  #erase(): void {
    if (this.#isDrawn) process.stderr.write(ERASE_LINE);
    this.#isDrawn = false;
  }
}

/** Prints a line on standard error. It first erases the progress line, which reappears at its next redraw. */
export function printAboveProgress(line: string): void {
  process.stderr.write(`${process.stderr.isTTY ? ERASE_LINE : ''}${line}\n`);
}

/** Starts showing progress, and polls `state` for it. Call `end` in a `finally`. */
export function showProgress(label: string, state: () => ProgressState): LiveStatusLine {
  const beganMs = performance.now();
  return new LiveStatusLine((hasBar) => progressText(label, state(), performance.now() - beganMs, new Date(), hasBar));
}

/** Formats progress, such as `importing: 25 %, 256 MiB of 1.0 GiB, 64.0 MiB/s, 12 s left, until 14:05`. */
export function progressText(
  label: string,
  state: ProgressState,
  elapsedMs: number,
  now: Date,
  hasBar: boolean,
): string {
  const { doneBytes, totalBytes, detail } = state;
  const rate = `${sizeText((doneBytes * 1000) / Math.max(1, elapsedMs))}/s`;
  const tail = detail === undefined ? [] : [detail];
  if (totalBytes === undefined) return `${label}: ${[sizeText(doneBytes), rate, ...tail].join(', ')}`;
  const share = totalBytes === 0 ? 1 : Math.min(1, doneBytes / totalBytes);
  const percent = `${Math.floor(share * 100)} %`;
  const amount = hasBar
    ? `[${'#'.repeat(Math.floor(share * BAR_WIDTH)).padEnd(BAR_WIDTH, '.')}] ${percent}`
    : `${percent}, ${sizeText(doneBytes)} of ${sizeText(totalBytes)}`;
  const end = share === 0 ? [] : [endText(elapsedMs / share - elapsedMs, now)];
  return `${label}: ${[amount, rate, ...end, ...tail].join(', ')}`;
}

function endText(leftMs: number, now: Date): string {
  const end = new Date(now.getTime() + leftMs);
  const clock = [end.getHours(), end.getMinutes()].map((part) => String(part).padStart(2, '0')).join(':');
  return `${durationText(Math.ceil(leftMs / 1000))} left, until ${clock}`;
}
