/** Runs promtool, the checker that ships with Prometheus, to verify that Prometheus would accept an input. */
import { spawnSync } from 'node:child_process';

/** For `{ skip: promtoolMissing }`: false where promtool can be run, otherwise the reason why it cannot. */
export const promtoolMissing: string | false =
  spawnSync('promtool', ['--version']).status !== 0 && 'promtool is not installed (Debian: prometheus)';

/** Runs promtool. Returns its exit code and output if it reports a problem, and an empty string otherwise. */
export function promtool(args: readonly string[], input: string = ''): string {
  const { status, stdout, stderr } = spawnSync('promtool', args, { input, encoding: 'utf8', timeout: 120_000 });
  // Check stderr too: style warnings are printed there, with an exit code of 0 or 3.
  return status === 0 && stderr === '' ? '' : `exit code ${status}\n${stdout}${stderr}`;
}
