/**
 * The entry point of the CLI. Importing this file parses the arguments, runs the command and sets the exit code. The
 * codes are listed in `exit-codes.ts`.
 */
import { withCompileCache } from '@torc/server/process/compile-cache';
import { argv, env, exitCode, stderr } from 'node:process';
import { type Command, CommanderError } from 'commander';
import { stopYoungGenerationGrowth } from '@torc/server/process/heap-flags';
import { relaunchWithV8Flags } from '@torc/server/process/relaunch';
import { setExitCode } from './exit.ts';
import { torcProgram, moduleLoadErrorMessage, resolveCommandAliases } from './program.ts';
import { handleOutputErrors } from './output-errors.ts';
import { dropKubernetesServiceVars } from './settings/kubernetes-service-vars.ts';

const FAILED = 1;
const USAGE = 2;

dropKubernetesServiceVars(env);
const typed = resolveCommandAliases(argv.slice(2));
if (typed[0] === 'start') {
  relaunchWithV8Flags();
  stopYoungGenerationGrowth();
}
handleOutputErrors(typed[0]);
try {
  const load = (): Promise<Command> => torcProgram(argv[1] ?? '', typed[0]);
  const program = await (typed[0] === 'start' ? withCompileCache(load) : load());
  await program.parseAsync(typed, { from: 'user' });
} catch (error) {
  const problem = moduleLoadErrorMessage(error);
  if (problem !== undefined) {
    stderr.write(`torc: ${problem}\n`);
    setExitCode(FAILED);
  } else if (!(error instanceof CommanderError)) {
    throw error;
  } else if (exitCode === undefined) {
    // Commander also throws after printing the help or the version, with exit code 0.
    setExitCode(error.exitCode === 0 ? 0 : USAGE);
  }
}
