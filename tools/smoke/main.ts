/** The smoke step of `npm test`: runs the bundle on the system's Node. */
import { torcMainFile } from '@torc/testkit/processes/torc-command';
import { findSystemNodeJs } from './system-nodejs.ts';
import { smokeTestServer, versionOf, type Program } from './serve.ts';

const machine = findSystemNodeJs();
if (machine === undefined) {
  process.stdout.write('skipped: the machine has no Node of its own on PATH (outside node_modules/.bin)\n');
} else {
  const program: Program = [machine.path, torcMainFile()];
  const version = await versionOf(program);
  await smokeTestServer(program);
  process.stdout.write(`torc ${version} serves on Node ${machine.version}\n`);
}
