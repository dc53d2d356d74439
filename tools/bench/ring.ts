/**
 * The command lines of a ring of Torc nodes. They follow the plan of the tests' ring, but benchmarks launch the
 * processes themselves, on a chosen disk and in the same way as the other servers.
 */
import { torcMainFile } from '@torc/testkit/processes/torc-command';
import { join } from 'node:path';
import { V8_LAUNCH_FLAGS } from '@torc/server/process/relaunch';
import { planRing } from '@torc/testkit/processes/torc-ring';
import { nodeArgsOf } from './built-torc.ts';
import type { Program } from './server-process.ts';

export const NODE_NAMES = nodeNames(3);

export function nodeNames(count: number): readonly string[] {
  return Array.from({ length: count }, (_, index) => `n${index + 1}`);
}

export interface BenchRing {
  /** Shards every database. Otherwise the ring has the default layout. */
  readonly sharded: boolean;
  readonly nodes?: number;
}

/** Describes a ring for the heading of a report. */
export function ringText({ sharded, nodes = NODE_NAMES.length }: BenchRing): string {
  return `a ring of ${nodes} with ${sharded ? 'sharded databases' : 'the default layout'}`;
}

/** Returns this checkout's bundle, or the sources of the given checkout. */
export function mainFileOf(checkout?: string): string {
  return checkout === undefined ? torcMainFile() : join(checkout, 'packages', 'cli', 'src', 'main.ts');
}

/**
 * Flags that make Node write a `.cpuprofile` into `folder`, if one is given. They include Torc's garbage collector
 * flags, because a profiled node does not relaunch itself to set them.
 */
export function profileFlags(folder: string | undefined): readonly string[] {
  return folder === undefined ? [] : [...V8_LAUNCH_FLAGS, '--cpu-prof', `--cpu-prof-dir=${folder}`];
}

/**
 * Returns the command that starts each of the ring's nodes. `main` is Torc's entry file. If its name ends in `.ts`,
 * Torc runs from source.
 */
export async function ringNodeCommands(
  folder: string,
  main: string,
  { sharded, nodes = NODE_NAMES.length }: BenchRing,
  runtimeFlags: readonly string[] = [],
): Promise<readonly Program[]> {
  const { founders } = await planRing({ nodes });
  return founders.map(({ name, port, flags }) => ({
    file: process.execPath,
    args: [...runtimeFlags, ...nodeArgsOf(main), 'start', ...flags, '--data', join(folder, name)],
    // Unlike the flag, the variable does not stop a release that lacks the setting.
    env: sharded ? { TORC_UNSHARDED: 'none' } : {},
    ready: /^torc joined/m,
    port,
  }));
}
