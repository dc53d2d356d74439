/**
 * Waits for a sign of life of a lock's holder that cannot be looked up from here: one in another container, or on another machine.
 *
 * 1. The holder raises a counter in the file every `BEAT_MS`. Only whether it changes counts: no two clocks are compared.
 * 2. The silence is counted in looks, not in time: when holder and watcher were paused together, as the processes of one virtual
 *    machine are, the holder has its time again before it is held dead.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { type Holder, type HolderState, parseHolder } from './lock-holder.ts';

/** How often a holder gives a sign of life. */
export const BEAT_MS = 1000;

const LOOK_MS = 250;
/** Ten seconds without a sign: then a start takes the directory over. */
export const LOOKS_BEFORE_TAKING = 40;
/** For who only reads, and does no harm with a wrong guess. */
export const LOOKS_BEFORE_READING = 12;

export interface Watched {
  /** The text of the file now; `undefined`: there is none. */
  readonly read: () => string | undefined;
  readonly stateOf: (holder: Holder) => HolderState;
  /** Called when the holder cannot be looked up, and has to be waited for. */
  readonly waits?: (holder: Holder) => void;
  /** Between two looks. */
  readonly pause?: () => Promise<void>;
}

export interface Sighting {
  /** The last text; `undefined`: nobody holds it. */
  readonly text: string | undefined;
  /** The holder, if it lives. */
  readonly alive: Holder | undefined;
}

/** Whether the holder lives: at once where it can be looked up, after some seconds of silence where it cannot. */
export async function sightHolder(watched: Watched, mayHarm: boolean): Promise<Sighting> {
  const { read, stateOf, waits, pause = () => sleep(LOOK_MS) } = watched;
  const text = read();
  const holder = parseHolder(text ?? '');
  if (text === undefined || holder === undefined) return { text, alive: undefined };
  const state = stateOf(holder);
  if (state !== 'elsewhere') return { text, alive: state === 'alive' ? holder : undefined };
  waits?.(holder);
  for (let looks = mayHarm ? LOOKS_BEFORE_TAKING : LOOKS_BEFORE_READING; looks > 0; looks -= 1) {
    await pause();
    const next = read();
    if (next !== text) return { text: next, alive: next === undefined ? undefined : (parseHolder(next) ?? holder) };
  }
  return { text, alive: undefined };
}
