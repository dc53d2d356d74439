/** Stops and continues a process in turn, as a CPU quota does. */
import { setTimeout as sleep } from 'node:timers/promises';

export interface DutyCycle {
  readonly stoppedMs: number;
  readonly runningMs: number;
}

/** `signal` sends a signal to the process. It runs again once the returned object has been disposed. */
export function starve(signal: (name: 'SIGSTOP' | 'SIGCONT') => unknown, cycle: DutyCycle): AsyncDisposable {
  const over = new AbortController();
  const cycles = (async (): Promise<void> => {
    while (!over.signal.aborted) {
      signal('SIGSTOP');
      await sleep(cycle.stoppedMs);
      signal('SIGCONT');
      await sleep(cycle.runningMs);
    }
  })();
  return {
    [Symbol.asyncDispose](): Promise<void> {
      over.abort();
      return cycles;
    },
  };
}
