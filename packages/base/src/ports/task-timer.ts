/**
 * Reports which task the event loop is running, so that a stall can be attributed to it. Calls only read the clock, and
 * never change the behaviour of a node.
 */

/** The timed tasks. `other` is all time outside them. */
export const TASK = {
  other: 0,
  commands: 1,
  'peer-messages': 2,
  'turn-end': 3,
  timers: 4,
  sync: 5,
  read: 6,
  write: 7,
} as const;

export type Task = (typeof TASK)[keyof typeof TASK];

export interface TaskTimer {
  /**
   * Starts a task, and returns the task that it interrupts. The caller must pass that to `leave` before it returns or
   * awaits. The time of a nested task does not count for the outer one.
   */
  enter(task: Task): Task;
  leave(outer: Task): void;
  /** Moves the running task's time since `beganMs` to a kind of background work. */
  worked(kind: string, beganMs: number): void;
}

/** The timer of a node that does not record stalls. */
export const NO_TASK_TIMER: TaskTimer = { enter: () => TASK.other, leave: () => {}, worked: () => {} };
