/** Lets an import finish its current work after Ctrl-C or SIGTERM. A second signal ends the process at once. */
import process from 'node:process';

const SIGNALS = ['SIGINT', 'SIGTERM'] as const;
/** One Ctrl-C arrives several times under `npm run`, which forwards the signal that the terminal has also sent. */
const ECHO_MS = 1000;

/** Calls `stop` at the first signal. Returns a function that restores the default handling. */
export function onInterrupt(stop: () => void): () => void {
  let timer: NodeJS.Timeout | undefined;
  const restore = (): void => {
    clearTimeout(timer);
    for (const signal of SIGNALS) process.off(signal, listener);
  };
  const listener = (): void => {
    if (timer !== undefined) return;
    timer = setTimeout(restore, ECHO_MS).unref();
    stop();
  };
  for (const signal of SIGNALS) process.on(signal, listener);
  return restore;
}
