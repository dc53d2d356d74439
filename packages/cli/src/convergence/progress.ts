/** Shows progress on standard error: one line that is updated in place on a terminal, periodic lines otherwise. */
import process from 'node:process';
import { type StatusLine, createStatusLine } from '../terminal.ts';

const LINE_EVERY_MS = 2000;
const BAR_WIDTH = 30;

export function createProgressLine(): StatusLine {
  if (process.stderr.isTTY) return createStatusLine();
  let [shownMs, last] = [performance.now(), ''];
  return {
    show(text) {
      if (performance.now() - shownMs < LINE_EVERY_MS || text() === last) return;
      [shownMs, last] = [performance.now(), text()];
      process.stderr.write(`${last}\n`);
    },
    end() {},
  };
}

export function partitionProgressText(done: number, all: number): string {
  return `${progressBar(done, all)} ${done} of ${all} partitions`;
}

export function progressBar(done: number, all: number): string {
  const width = all === 0 ? 0 : Math.floor((BAR_WIDTH * Math.max(0, done)) / all);
  return `[${'#'.repeat(width).padEnd(BAR_WIDTH, '.')}]`;
}
