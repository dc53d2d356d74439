/**
 * `npm run bench -- NAME [options]`: the benchmarks, which compare Torc with the alternatives that a user might choose.
 *
 * They are run manually, and their results are quoted with the machine. They are not tests, because a test that depends
 * on speed would fail on slower machines.
 */
import { runProgram } from '../cli/command-line.ts';
import { benchProgram } from './program.ts';

// On SIGINT or SIGTERM, call `process.exit`, so that the 'exit' handlers stop the servers and remove their data.
for (const [signal, code] of [
  ['SIGINT', 130],
  ['SIGTERM', 143],
] as const) {
  process.on(signal, () => process.exit(code));
}

try {
  await runProgram(benchProgram());
} catch (error) {
  process.stderr.write(`bench: ${error instanceof Error ? error.message : String(error)}\n`);
  // Exit explicitly, because servers that are still running would keep this process alive.
  process.exit(1);
}
