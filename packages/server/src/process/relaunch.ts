/**
 * Starts the runtime anew in this process, with two settings of its collector that it takes only at its start:
 *
 * 1. No helper threads. A node's heap is small, so its own thread collects it in a few ms. On a busy machine it would
 *    wait 20 to 90 ms for a helper that has lost its processor.
 * 2. A young generation of 1 MiB, since a full collection copies most of it. It grows to 8 MiB while the program loads.
 *
 * The process keeps its id and its standard streams. It stays as it is where the runtime cannot do this (before Node
 * 22.15, on Windows), where it has other descriptors that would be closed, and under a profiler or debugger.
 */
import process from 'node:process';

/** Flags that the user gave stand behind these, and win. */
export const COLLECTOR_FLAGS: readonly string[] = ['--single-threaded-gc', '--max-semi-space-size=1'];

type Execve = (file: string, args: readonly string[], env: NodeJS.ProcessEnv) => never;

export interface Launch {
  /** Of the runtime. One about helper threads has decided; a profiler's signal would end the new runtime. */
  readonly flags: readonly string[];
  /** The arguments, and the values of the environment. */
  readonly words: readonly (string | undefined)[];
  readonly hasChannel: boolean;
}

export function wantsRelaunch({ flags, words, hasChannel }: Launch): boolean {
  const namesDescriptor = words.some((word) => /\/(dev|proc\/self)\/fd\//.test(word ?? ''));
  return !hasChannel && !namesDescriptor && !flags.some((flag) => /single.threaded|--(cpu.)?prof|--inspect/.test(flag));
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
