/**
 * Keeps the target up to date after the first copy, until the operator ends it with a signal. One loop applies the
 * changes. Another asks the source for its position, from which it derives the lag and when to stop.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { fallbackOnRejection } from '@torc/base/errors';
import { countWithNounText } from '../../table.ts';
import { LiveStatusLine } from '../../work-progress.ts';
import { ImportError } from '../import-error.ts';
import { onInterrupt } from '../on-interrupt.ts';
import { SourceConnectionError } from '../source/server-connection.ts';
import type { ChangeFeed, SourcePosition } from './change-feed.ts';
import { QUIET_MS, QuietDetector } from './quiet-detector.ts';

const POLL_MS = 200;
const TARGET_CHECK_MS = 1000;
const CATCH_UP_CHECK_MS = 20;

export class SourceFollower {
  readonly line: LiveStatusLine = new LiveStatusLine(() => this.#statusText());
  readonly #feed: ChangeFeed;
  readonly #checkTarget: () => Promise<void>;
  readonly #quiet = new QuietDetector();
  #isReachable = true;
  #isStopping = false;
  #isOver = false;

  /** `feed.firstCopy` must have completed. `checkTarget` is called regularly, and rejects if keys were lost. */
  constructor(feed: ChangeFeed, checkTarget: () => Promise<void>) {
    this.#feed = feed;
    this.#checkTarget = checkTarget;
  }

  /** Resolves once the target has everything that the source had at the signal. */
  async run(): Promise<void> {
    const restoreSignals = onInterrupt(() => {
      this.#isStopping = true;
      this.line.note('stopping after the remaining changes; press Ctrl-C again to abandon them');
    });
    this.line.note('following: the snapshot is loaded; to switch over, first stop the writes to the source');
    const end = (): void => {
      this.#isOver = true;
      this.#feed.close();
    };
    const results = await Promise.allSettled([this.#feed.apply().finally(end), this.#watch().finally(end)]);
    restoreSignals();
    this.line.end();
    for (const result of results) if (result.status === 'rejected') throw result.reason as Error;
  }

  async #watch(): Promise<void> {
    const feed = this.#feed;
    let checkedMs = Number.NEGATIVE_INFINITY;
    while (!this.#isOver && !this.#isStopping) {
      if (performance.now() - checkedMs >= TARGET_CHECK_MS) {
        await this.#checkTarget();
        checkedMs = performance.now();
      }
      const askedMs = performance.now();
      const position = await this.#poll(false);
      await sleep(POLL_MS);
      const wasSafe = this.#quiet.isSafe;
      const activity = position === undefined ? 'unreachable' : `${position.writeCounter} ${feed.writeCount}`;
      const isCaughtUp = feed.isWorking && position?.isReached() === true;
      this.#quiet.observe({ askedMs, nowMs: performance.now(), activity, isCaughtUp });
      if (this.#quiet.isSafe && !wasSafe) await this.#checkTarget();
      if (this.#quiet.isSafe !== wasSafe) this.#noteSafety();
    }
    if (this.#isOver) return;
    const position = await this.#poll(true);
    if (position === undefined)
      throw new ImportError('the source cannot be reached, so the target may lack its last changes');
    while (!this.#isOver && !position.isReached()) await sleep(CATCH_UP_CHECK_MS);
  }

  async #poll(isLast: boolean): Promise<SourcePosition | undefined> {
    const position = await this.#feed.poll(isLast).catch(fallbackOnRejection([SourceConnectionError], undefined));
    this.#isReachable = position !== undefined;
    return position;
  }

  #noteSafety(): void {
    if (this.#isStopping || this.#isOver) return;
    this.line.note(
      this.#quiet.isSafe
        ? `safe to switch: caught up, and no writes for ${QUIET_MS / 1000} s. Press Ctrl-C, and start your clients on Torc once the import has ended`
        : 'no longer safe to switch: the source is being written to, or cannot be reached',
    );
  }

  #statusText(): string {
    const { changeCount, lagText } = this.#feed;
    const lag = this.#isReachable ? lagText : 'the source cannot be reached';
    return `following: ${lag}, ${countWithNounText(changeCount, 'change')}${this.#quiet.isSafe ? ', safe to switch' : ''}`;
  }
}
