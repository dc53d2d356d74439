/**
 * The parts of error messages that depend on how a node was started. An operator controls a server with flags and
 * `torc` commands, whereas an application controls an embedded node with the options of `open` and `cluster`. Code that
 * both can reach takes these parts from an `Advice`, and names no flag itself.
 */

/** A data directory's lock, which a live process holds. */
export interface HeldLock {
  /** Such as `is in use by process 4711`. */
  readonly problem: string;
  readonly isThisProcess: boolean;
  readonly path: string;
}

export interface Advice {
  /** Follows the name of the directory. */
  directoryInUse(lock: HeldLock): string;
  /** How to use the directory of a ring member. `flags` is the answer for a server. */
  memberDirectory(flags: string): string;
  /** What to do if a member's directory belongs to another member. */
  readonly wrongMember: string;
  /** The name of the limit on a value's size. */
  readonly valueLimit: string;
  /** Follows Redis's error for a database that is over its budget. */
  readonly overBudget: string;
  /** Follows "their memory limit". */
  readonly hintMemoryLimit: string;
  /** The longest time for which hints may wait for a leader. */
  readonly hintAgeLimit: string;
  /** The command or option that makes a database unsharded. */
  unshard(db: number): string;
}

export const SERVER_ADVICE: Advice = {
  directoryInUse: ({ problem, path }) =>
    `${problem}; stop that process first, or choose another --data. If it is not a Torc node, remove ${path}`,
  memberDirectory: (flags) => `start it with ${flags}`,
  wrongMember: 'check --node and --data',
  valueLimit: '--max-value-bytes',
  overBudget: '',
  hintMemoryLimit: ' (--hint-bytes)',
  hintAgeLimit: '--hint-age',
  unshard: (db) => `torc db unshard ${db}`,
};
