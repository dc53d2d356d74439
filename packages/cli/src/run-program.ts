/** Parses the arguments, runs the command and sets the exit code. The codes are listed in `exit-codes.ts`. */
import { withCompileCache } from '@torc/server/process/compile-cache';
import process from 'node:process';
import { type Command, CommanderError } from 'commander';
import { stopYoungGenerationGrowth } from '@torc/server/process/heap-flags';
import { setExitCode } from './exit.ts';
import { torcProgram, resolveCommandAliases } from './program.ts';
import { handleOutputErrors } from './output-errors.ts';
import { dropKubernetesServiceVars } from './settings/kubernetes-service-vars.ts';

const USAGE = 2;

dropKubernetesServiceVars(process.env);
const typed = resolveCommandAliases(process.argv.slice(2));
if (typed[0] === 'start') stopYoungGenerationGrowth();
handleOutputErrors(typed[0]);
try {
  const load = (): Promise<Command> => torcProgram(process.argv[1] ?? '', typed[0]);
  const program = await (typed[0] === 'start' ? withCompileCache(load) : load());
  await program.parseAsync(typed, { from: 'user' });
} catch (error) {
  if (!(error instanceof CommanderError)) throw error;
  // Commander also throws after printing the help or the version, with exit code 0.
  setExitCode(error.exitCode === 0 ? 0 : USAGE);
}
