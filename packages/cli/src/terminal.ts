/** Output for terminals only: colours and a progress line. */
import process from 'node:process';
import { sizeText } from './table.ts';

export type Colour = 'red' | 'yellow' | 'green' | 'bold';

const CODES: Readonly<Record<Colour, number>> = { red: 31, yellow: 33, green: 32, bold: 1 };
const REDRAW_MS = 100;

/** Colours the text if standard output is a terminal and NO_COLOR is not set. */
export function colourText(colour: Colour, text: string): string {
  if (!process.stdout.isTTY || (process.env['NO_COLOR'] ?? '') !== '') return text;
  return `\u001b[${CODES[colour]}m${text}\u001b[0m`;
}

/** A line that is updated in place, and erased at the end. */
export interface StatusLine {
  /** Throttled: `text` is only called when the line is actually redrawn. */
  show(text: () => string): void;
  end(): void;
}

/** Writes to standard error, and does nothing unless that is a terminal. */
export function createStatusLine(wanted: boolean = true): StatusLine {
  if (!wanted || !process.stderr.isTTY) return { show: () => {}, end: () => {} };
  let shownMs = performance.now();
  let isShown = false;
  return {
    show: (text) => {
      const nowMs = performance.now();
      if (nowMs - shownMs < REDRAW_MS) return;
      shownMs = nowMs;
      isShown = true;
      process.stderr.write(`\r\u001b[K${text()}`);
    },
    end: () => {
      if (isShown) process.stderr.write('\r\u001b[K');
      isShown = false;
    },
  };
}

export function byteProgressText(doneBytes: number, totalBytes: number): string {
  const share = totalBytes === 0 ? 100 : Math.min(100, (doneBytes / totalBytes) * 100);
  return `${share.toFixed(0)} %  ${sizeText(doneBytes)} of ${sizeText(totalBytes)}`;
}

/** Returns a line for each text, which begins with a highlighted label. */
export function labelledLines(label: 'note' | 'warning' | 'problem', texts: readonly string[]): string {
  return texts.map((text) => `${colourText('yellow', `${label}:`)} ${text}\n`).join('');
}
