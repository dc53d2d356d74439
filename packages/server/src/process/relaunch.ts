/**
 * Re-executes Node.js with the settings of V8 and glibc that can only be set when it starts.
 *
 * The process keeps its pid and standard streams. It is not re-executed in these cases:
 * - It runs on Windows, or under Node's permission model.
 * - The process has inherited other file descriptors, which re-execution would close.
 * - A profiler or debugger is enabled.
 */
import process from 'node:process';

/**
 * The young generation may grow to two halves of 8 MiB (`heap-flags.ts` decides whether it does). Twice that size would
 * take 16 MiB more, and its collections pause for up to 2 ms.
 *
 * One thread runs the optimizing compiler. V8's default of four takes all cores of a small machine from the event loop.
 * An unknown flag would stop Node.js, so this one is passed only to the version that is known to have it.
 *
 * The number of marking threads is deliberately left unchanged. With one, garbage collection falls behind on a busy
 * machine, and the released buffers of large commands pile up (`half-sent.extended.test.ts`).
 */
export const V8_LAUNCH_FLAGS: readonly string[] = [
  '--max-semi-space-size=8',
  ...(process.versions.node.startsWith('26.') ? ['--concurrent-turbofan-max-threads=1'] : []),
];

/**
 * Makes glibc return buffers of 4 MiB or more to the system when they are freed. By default it raises that threshold to
 * the size of the largest freed buffer, and the gaps that large values leave in its heap then stay resident. The second
 * setting is the one that it would derive from the first.
 */
export const MALLOC_LAUNCH_ENV: Readonly<Record<string, string>> = {
  MALLOC_MMAP_THRESHOLD_: String(4 * 1024 * 1024),
  MALLOC_TRIM_THRESHOLD_: String(8 * 1024 * 1024),
};

export interface ProcessLaunchInfo {
  /**
   * The flags that Node.js was started with. The process is not re-executed if they already set V8's semi-space size.
   * It is also not re-executed if they enable a profiler, because the profiler's signal would kill the restarted
   * program.
   */
  readonly flags: readonly string[];
  /** The command-line arguments and environment values, which are searched for paths of inherited file descriptors. */
  readonly words: readonly (string | undefined)[];
  readonly hasChannel: boolean;
}

export function shouldRelaunch({ flags, words, hasChannel }: ProcessLaunchInfo): boolean {
  const namesDescriptor = words.some((word) => /\/(dev|proc\/self)\/fd\//.test(word ?? ''));
  return !hasChannel && !namesDescriptor && !flags.some((flag) => /semi.space|--(cpu.)?prof|--inspect/.test(flag));
}

/**
 * Re-executes Node.js with `V8_LAUNCH_FLAGS` if possible, in which case this function does not return. Call it before
 * opening or writing any file.
 */
export function relaunchWithV8Flags(): void {
  const { argv, env, execArgv, execPath, permission, platform } = process;
  if (permission !== undefined || platform === 'win32') return;
  const launch = {
    flags: [...execArgv, env['NODE_OPTIONS'] ?? ''],
    words: [...argv, ...Object.values(env)],
    hasChannel: process.send !== undefined,
  };
  const args = [execPath, ...V8_LAUNCH_FLAGS, ...execArgv, ...argv.slice(1)];
  if (shouldRelaunch(launch)) process.execve?.(execPath, args, { ...MALLOC_LAUNCH_ENV, ...env });
}
