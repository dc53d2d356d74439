/**
 * Watches the heartbeat of a process that holds a data directory's lock. This is needed when that process cannot be
 * inspected directly, because it runs in another container or on another machine.
 *
 * 1. The holder increments a counter in the lock file every `HEARTBEAT_INTERVAL_MS`. The watcher only checks whether
 *    the counter changes, so the two machines' clocks need not agree.
 * 2. The timeout is counted in polls instead of elapsed time. If both processes were paused together, as in a suspended
 *    virtual machine, the holder still has time to write a heartbeat.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { type LockHolder, type LockHolderState, parseLockFile } from './lock-holder.ts';

/** Interval between heartbeats. */
export const HEARTBEAT_INTERVAL_MS = 1000;

const POLL_MS = 250;
/** After this many polls (ten seconds) without a heartbeat, a starting node takes over the directory. */
export const POLLS_BEFORE_LOCK_TAKEOVER = 40;
/**
 * A caller that only inspects a data directory considers the lock holder dead after this many polls without a
 * heartbeat. Such a caller changes nothing, so a wrong verdict is harmless. It therefore waits less than a caller that
 * takes over the lock (`POLLS_BEFORE_LOCK_TAKEOVER`).
 */
export const POLLS_BEFORE_HOLDER_REPORTED_DEAD = 12;

export interface LockHolderProbe {
  /** Returns the current content of the file, or `undefined` if it does not exist. */
  readonly read: () => string | undefined;
  readonly stateOf: (holder: LockHolder) => LockHolderState;
  /** Called before waiting for the heartbeat of a lock holder that runs in another container or on another machine. */
  readonly onWait?: (holder: LockHolder) => void;
  /** Waits between two polls. */
  readonly pause?: () => Promise<void>;
}

export interface LockHolderLiveness {
  /** The last content read, or `undefined` if the file does not exist. */
  readonly text: string | undefined;
  /** The process that holds the lock, or `undefined` if no live process does. */
  readonly alive: LockHolder | undefined;
}

/**
 * Determines whether the holder is alive: immediately if its process is visible, otherwise by watching its heartbeat.
 */
export async function probeLockHolderLiveness(
  probe: LockHolderProbe,
  isTakeover: boolean,
): Promise<LockHolderLiveness> {
  const { read, stateOf, onWait, pause = () => sleep(POLL_MS) } = probe;
  const text = read();
  const holder = parseLockFile(text ?? '');
  if (text === undefined || holder === undefined) return { text, alive: undefined };
  const state = stateOf(holder);
  if (state !== 'elsewhere') return { text, alive: state === 'alive' ? holder : undefined };
  onWait?.(holder);
  for (let polls = isTakeover ? POLLS_BEFORE_LOCK_TAKEOVER : POLLS_BEFORE_HOLDER_REPORTED_DEAD; polls > 0; polls -= 1) {
    await pause();
    const next = read();
    if (next !== text) return { text: next, alive: next === undefined ? undefined : (parseLockFile(next) ?? holder) };
  }
  return { text, alive: undefined };
}
