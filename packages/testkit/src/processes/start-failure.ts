/** Runs a node that is expected to refuse to start. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { type LaunchCommand, launchCommandFor } from './launch.ts';

const limitMs = 120_000;

/** Asserts that the node exits with code 1, and returns its standard error. */
export async function expectNodeStartFailure(folder: string, ...flags: readonly string[]): Promise<string> {
  return expectLaunchCommandToFail(await launchCommandFor(folder, flags));
}

/** Like `expectNodeStartFailure`, but runs the given command, which may start an earlier release. */
export async function expectLaunchCommandToFail({ file, args, cwd }: LaunchCommand): Promise<string> {
  const child = spawn(file, args, { cwd, stdio: ['ignore', 'ignore', 'pipe'], timeout: limitMs });
  let said = '';
  child.stderr.on('data', (chunk: Buffer) => (said += chunk.toString('utf8')));
  await once(child, 'close');
  assert.equal(child.exitCode, 1, said);
  return said;
}
