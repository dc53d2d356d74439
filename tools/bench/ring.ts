/** The command lines of a ring of Torc nodes. All benchmarks that need a ring use them. */
import { torcMainFile } from '@torc/testkit/processes/torc-command';
import { join } from 'node:path';
import { V8_LAUNCH_FLAGS } from '@torc/server/process/relaunch';
import { freePorts, type Program } from './server-process.ts';

export const NODE_NAMES = nodeNames(3);

export function nodeNames(count: number): readonly string[] {
  return Array.from({ length: count }, (_, index) => `n${index + 1}`);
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
 * Torc runs from source. `sharded` shards every database; otherwise the ring has the default layout.
 */
export async function ringNodeCommands(
  folder: string,
  main: string,
  { sharded }: { readonly sharded: boolean },
  runtimeFlags: readonly string[] = [],
  names: readonly string[] = NODE_NAMES,
): Promise<readonly Program[]> {
  const ports = await freePorts(2 * names.length);
  const peerPorts = ports.splice(names.length);
  const peers = names.map((name, i) => `${name}=127.0.0.1:${peerPorts[i]}/resp=${ports[i]}`).join(',');
  const runtime = [...(main.endsWith('.ts') ? ['--conditions=torc-src'] : []), ...runtimeFlags];
  return names.map((name, i) => ({
    file: process.execPath,
    args: [...runtime, main, 'start', '--bootstrap', '--node', name, '--peers', peers, '--data', join(folder, name)],
    // Unlike the flag, the variable does not stop a release that lacks the setting.
    env: sharded ? { TORC_UNSHARDED: 'none' } : {},
    ready: /^torc joined/m,
    port: ports[i] as number,
  }));
}
