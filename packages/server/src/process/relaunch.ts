/**
 * Shortens garbage collection pauses by re-executing Node.js with V8's young generation limited to 1 MiB. A full
 * collection copies most of the young generation, which otherwise grows to 8 MiB while the program loads. The limit can
 * only be set when Node.js starts.
 *
 * The number of threads that V8 uses for the marking phase is deliberately left unchanged. Fewer threads would shorten
 * pauses on a busy machine, where the main thread has to wait for them. But garbage collection would then fall behind,
 * and the buffers of large commands would pile up to hundreds of MiB (`half-sent.long.test.ts`).
 *
 * The process keeps its pid and standard streams. It is not re-executed in these cases:
 * - Node.js does not support re-execution (before 22.15, or on Windows).
 * - The process has inherited other file descriptors, which re-execution would close.
 * - A profiler or debugger is enabled.
 */
import process from 'node:process';

export const GC_FLAGS: readonly string[] = ['--max-semi-space-size=1'];

type Execve = (file: string, args: readonly string[], env: NodeJS.ProcessEnv) => never;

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

export function shouldRelaunchWithGcFlags({ flags, words, hasChannel }: ProcessLaunchInfo): boolean {
  const namesDescriptor = words.some((word) => /\/(dev|proc\/self)\/fd\//.test(word ?? ''));
  return !hasChannel && !namesDescriptor && !flags.some((flag) => /semi.space|--(cpu.)?prof|--inspect/.test(flag));
}

/**
 * Re-executes Node.js with `GC_FLAGS` if possible, in which case this function does not return. Call it before
 * opening or writing any file.
 */
export function relaunchWithGcFlags(): void {
  const { argv, env, execArgv, execPath, platform } = process;
  const { execve, permission } = process as { execve?: Execve; permission?: unknown };
  if (execve === undefined || permission !== undefined || platform === 'win32') return;
  const launch = {
    flags: [...execArgv, env['NODE_OPTIONS'] ?? ''],
    words: [...argv, ...Object.values(env)],
    hasChannel: process.send !== undefined,
  };
  if (shouldRelaunchWithGcFlags(launch)) execve(execPath, [execPath, ...GC_FLAGS, ...execArgv, ...argv.slice(1)], env);
}
