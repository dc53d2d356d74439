/** The smoke step of `npm test`: runs the bundle on the system's Node. */
import { torcMainFile } from '@torc/testkit/processes/torc-command';
import type { StepResult } from '../check/step.ts';
import { findSystemNodeJs } from './system-nodejs.ts';
import { smokeTestServer, versionOf, type Program } from './serve.ts';

export async function runSmoke(): Promise<StepResult> {
  const machine = findSystemNodeJs();
  if (machine === undefined) {
    const skipped = ['smoke: the machine has no Node of its own on PATH (outside node_modules/.bin)'];
    return { ok: true, output: `${skipped[0]}\n`, tally: { passed: 0, failed: 0, skipped } };
  }
  const program: Program = [machine.path, torcMainFile()];
  const version = await versionOf(program);
  await smokeTestServer(program);
  return { ok: true, output: `torc ${version} serves on Node ${machine.version}\n` };
}
