/** Estimates the progress and end time of background work. Most of it reports only how much is left. */
import type { BackgroundTask } from '@torc/dashboard/model';

export interface BackgroundTaskBacklog extends Pick<BackgroundTask, 'title' | 'unit' | 'waitsFor'> {
  readonly left: number;
  /** The size of the work and the time when it began, if they are known. */
  readonly start?: Start;
}

interface Start {
  readonly total: number;
  readonly timeMs: number;
}

export class TaskProgressEstimator {
  /** By title, the largest backlog that was seen, and the time when it was last seen. */
  #peaks: ReadonlyMap<string, Start> = new Map();

  /** Work that is missing from `backlogs` is forgotten. */
  track(nowMs: number, backlogs: readonly BackgroundTaskBacklog[]): BackgroundTask[] {
    const peaks = new Map<string, Start>();
    const tasks = backlogs.map(({ title, unit, waitsFor, left, start }) => {
      const peak = this.#peaks.get(title);
      const from = start ?? (peak !== undefined && left < peak.total ? peak : { total: left, timeMs: nowMs });
      peaks.set(title, from);
      const done = from.total - left;
      const endMs = done > 0 && waitsFor === null ? nowMs + Math.round((left * (nowMs - from.timeMs)) / done) : null;
      return { title, unit, done, total: from.total, endMs, waitsFor };
    });
    this.#peaks = peaks;
    return tasks;
  }
}
