/**
 * Starts the runtime anew in this process, with a young generation of 1 MiB. A full collection copies most of that
 * generation, which otherwise grows to 8 MiB while the program loads, and its limit can only be given at the start.
 *
 * The helper threads for marking stay, though a busy machine makes the node wait for them. With fewer, the buffers of
 * large commands pile up to hundreds of MiB before they are collected (`half-sent.long.test.ts`).
 *
 * The process keeps its id and its standard streams. It stays as it is where the runtime cannot do this (before Node
 * 22.15, on Windows), where it has other descriptors that would be closed, and under a profiler or debugger.
 */
import process from 'node:process';

export const COLLECTOR_FLAGS: readonly string[] = ['--max-semi-space-size=1'];

type Execve = (file: string, args: readonly string[], env: NodeJS.ProcessEnv) => never;

export interface Launch {
  /** Of the runtime. One about the young generation has decided; a profiler's signal would end the new runtime. */
  readonly flags: readonly string[];
  /** The arguments, and the values of the environment. */
  readonly words: readonly (string | undefined)[];
  readonly hasChannel: boolean;
}

export function wantsRelaunch({ flags, words, hasChannel }: Launch): boolean {
  const namesDescriptor = words.some((word) => /\/(dev|proc\/self)\/fd\//.test(word ?? ''));
  return !hasChannel && !namesDescriptor && !flags.some((flag) => /semi.space|--(cpu.)?prof|--inspect/.test(flag));
}

/** To be called before anything is opened or written. Returns only if the process stays as it is. */
export function relaunch(): void {
  const { argv, env, execArgv, execPath, platform } = process;
  const { execve, permission } = process as { execve?: Execve; permission?: unknown };
  if (execve === undefined || permission !== undefined || platform === 'win32') return;
  const launch = {
    flags: [...execArgv, env['NODE_OPTIONS'] ?? ''],
    words: [...argv, ...Object.values(env)],
    hasChannel: process.send !== undefined,
  };
  if (wantsRelaunch(launch)) execve(execPath, [execPath, ...COLLECTOR_FLAGS, ...execArgv, ...argv.slice(1)], env);
}
