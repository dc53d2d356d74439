/**
 * Runs one command and buffers its output, so that the output of concurrent steps is not interleaved.
 *
 * Each command leads its own process group. When a step times out or `npm test` is interrupted, the servers that its
 * tests started are killed too.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { unwatchFile, watchFile, writeFileSync } from 'node:fs';
import { binFolder, root } from '../root.ts';
import { delimiter, join } from 'node:path';

export interface CommandResult {
  readonly code: number;
  /** stdout and stderr, in order of arrival. */
  readonly output: string;
  /** The CPU time of the command and of the descendants that it waited for. */
  readonly cpuSeconds: number;
}

export interface CommandOptions {
  readonly timeoutMs: number;
  /** The timeout starts anew whenever this file changes, so that it ends a hung command and not a slow one. */
  readonly progressFile?: string;
  /**
   * Run at low CPU priority. Set for simulations, which use virtual time, so that they do not delay tests with real
   * timeouts.
   */
  readonly yields: boolean;
}

/** Leaves a sixth of a contended core to these commands, which is enough for the few that have real timeouts. */
const NICE = '7';

/** Runs its arguments, and writes their CPU time to file descriptor 3. Node.js does not report that for a child. */
const TIMING_SCRIPT = '"$@" 3>&-; code=$?; times >&3; exit $code';

const PROGRESS_POLL_MS = 500;

const running = new Set<ChildProcess>();

export function runCommand(file: string, args: readonly string[], options: CommandOptions): Promise<CommandResult> {
  return new Promise((resolve) => {
    const chunks: Buffer[] = [];
    let times = '';
    const nice = options.yields ? ['nice', '-n', NICE] : [];
    const child = spawn('sh', ['-c', TIMING_SCRIPT, 'sh', ...nice, file, ...args], {
      cwd: root,
      detached: true,
      env: environment(),
      stdio: ['ignore', 'pipe', 'pipe', 'pipe'],
    });
    running.add(child);
    if (options.yields && child.pid !== undefined) lowerSessionPriority(child.pid);
    const timer = setTimeout(() => {
      chunks.push(Buffer.from(`\nkilled: the step exceeded its timeout of ${options.timeoutMs} ms\n`));
      killGroup(child);
    }, options.timeoutMs);
    const { progressFile } = options;
    if (progressFile !== undefined) watchFile(progressFile, { interval: PROGRESS_POLL_MS }, () => timer.refresh());
    child.stdout?.on('data', (chunk: Buffer) => chunks.push(chunk));
    child.stderr?.on('data', (chunk: Buffer) => chunks.push(chunk));
    child.stdio[3]?.on('data', (chunk: Buffer) => (times += chunk.toString()));
    const finish = (code: number): void => {
      clearTimeout(timer);
      if (progressFile !== undefined) unwatchFile(progressFile);
      running.delete(child);
      resolve({ code, output: Buffer.concat(chunks).toString('utf8'), cpuSeconds: sumOfTimes(times) });
    };
    child.on('error', (error) => {
      chunks.push(Buffer.from(`cannot run ${file}: ${error.message}\n`));
      finish(127);
    });
    child.on('close', (code) => finish(code ?? 1));
  });
}

/** Kills all running commands. Called when the run is interrupted. */
export function stopAll(): void {
  for (const child of running) killGroup(child);
}

/** Adds up the output of the shell's `times`, whose entries look like `1m2.5s`. */
function sumOfTimes(text: string): number {
  const entries = [...text.matchAll(/(\d+)m([\d.]+)s/g)];
  return entries.reduce((sum, [, minutes, seconds]) => sum + Number(minutes) * 60 + Number(seconds), 0);
}

/** Linux divides CPU time between sessions ("autogroups") first, and each command has a session of its own. */
function lowerSessionPriority(pid: number): void {
  try {
    writeFileSync(`/proc/${pid}/autogroup`, NICE);
  } catch (error) {
    // If the system does not support this, the command keeps its priority.
    if (!(error instanceof Error && 'code' in error)) throw error;
  }
}

function killGroup(child: ChildProcess): void {
  if (child.pid === undefined) return;
  try {
    process.kill(-child.pid, 'SIGKILL');
  } catch (error) {
    // The group may already have exited. Any other error is a bug.
    if (!(error instanceof Error && 'code' in error && error.code === 'ESRCH')) throw error;
  }
}

function environment(): NodeJS.ProcessEnv {
  const env: NodeJS.ProcessEnv = { ...process.env };
  // The dependencies' executables start with `#!/usr/bin/env node`, so the pinned Node must come first in PATH.
  env['PATH'] = binFolder + delimiter + (process.env['PATH'] ?? '');
  // Node sets this variable in processes that run under `node --test`. A child test run that inherited it would report
  // its results to that outer runner, instead of to this process.
  delete env['NODE_TEST_CONTEXT'];
  // Share a compile cache. Without it, each of the hundreds of test processes spends half a second on stripping types
  // and compiling.
  env['NODE_COMPILE_CACHE'] ??= join(root, 'build/compiled');
  // The compiler and the linter are Go programs. They run faster with fewer garbage collections.
  env['GOGC'] ??= '400';
  // A test that lacks AWS credentials must not find the role of the machine that it runs on.
  env['AWS_EC2_METADATA_DISABLED'] = 'true';
  return env;
}
