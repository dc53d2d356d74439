/**
 * Measures event-loop stalls. On a busy machine, a long stall may only mean that the thread was waiting for a CPU,
 * which says little about the program. So two more figures are taken from Linux's scheduler statistics: the stall's
 * duration without that wait, and the CPU time that the thread used.
 */
import { closeSync, openSync, readSync } from 'node:fs';
import { monitorEventLoopDelay } from 'node:perf_hooks';

export interface EventLoopStalls {
  readonly stallMs: number;
  /** The longest stall, excluding time spent waiting for a CPU. Absent if the kernel does not report that. */
  readonly ownStallMs?: number;
  /**
   * The most CPU time that the main thread used in one event-loop turn. A turn is measured between two consecutive runs
   * of a periodic timer.
   */
  readonly turnCpuMs?: number;
}

/** Starts measuring. The returned function stops, and returns the results. */
export function watchEventLoopStalls(): () => EventLoopStalls {
  const histogram = monitorEventLoopDelay({ resolution: 1 });
  histogram.enable();
  const account = ThreadAccount.open();
  let [ownMs, cpuMs] = [0, 0];
  let lastMs = performance.now();
  let last = account?.read();
  const timer = setInterval(() => {
    const nowMs = performance.now();
    const now = account?.read();
    if (now !== undefined && last !== undefined) {
      ownMs = Math.max(ownMs, nowMs - lastMs - (now.waitedMs - last.waitedMs));
      cpuMs = Math.max(cpuMs, now.ranMs - last.ranMs);
    }
    last = now;
    lastMs = nowMs;
  }, 1);
  return () => {
    clearInterval(timer);
    histogram.disable();
    account?.close();
    const stallMs = histogram.count === 0 ? 0 : histogram.max / 1e6;
    return account === undefined ? { stallMs } : { stallMs, ownStallMs: ownMs, turnCpuMs: cpuMs };
  };
}

/** The main thread's scheduler statistics: its time on a CPU, and its time waiting for one. */
class ThreadAccount {
  readonly #fd: number;
  readonly #bytes = Buffer.alloc(128);

  private constructor(fd: number) {
    this.#fd = fd;
  }

  static open(): ThreadAccount | undefined {
    try {
      return new ThreadAccount(openSync(`/proc/self/task/${process.pid}/schedstat`, 'r'));
    } catch (error) {
      if (error instanceof Error && 'code' in error) return undefined;
      throw error;
    }
  }

  read(): { readonly ranMs: number; readonly waitedMs: number } {
    const length = readSync(this.#fd, this.#bytes, 0, this.#bytes.length, 0);
    const [ran = 0, waited = 0] = this.#bytes.toString('latin1', 0, length).split(' ').map(Number);
    return { ranMs: ran / 1e6, waitedMs: waited / 1e6 };
  }

  close(): void {
    closeSync(this.#fd);
  }
}
