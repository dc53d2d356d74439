/**
 * Runs plain `torc` command lines inside the test's process, which saves starting Node.js for each of them. A line that
 * needs a shell, because it has a pipe, a quote, a variable or another program, still gets one.
 */
import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import process from 'node:process';
import { mock } from 'node:test';
import { CommanderError } from 'commander';
import { resolveCommandAliases, torcProgram } from '@torc/cli/program';
import { type ShellResult, TorcShellSandbox } from '@torc/testkit/processes/running-torc';

/** The excluded commands run servers, or do so much work that the test runner's hooks would cost more than a start. */
const PLAIN_COMMAND = /^torc (?!start|dev|autoscale|bench|import|export)[\w ,./:=@-]+$/;
const EXIT_USAGE = 2;
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

type Output = Readonly<Record<'stdout' | 'stderr', Buffer[]>>;

/** Separates a command's output from that of the test runner, which writes to the same streams. */
const currentOutput = new AsyncLocalStorage<Output>();
let isRunning = false;

export class InProcessCliSandbox extends TorcShellSandbox {
  /** Plain commands may be joined with `&&`. They use the process's directory, so two calls must not overlap. */
  override async sh(line: string, port: number = 1, environment: Record<string, string> = {}): Promise<ShellResult> {
    const commands = line.split(' && ');
    const isPlain = commands.every((command) => PLAIN_COMMAND.test(command)) && Object.keys(environment).length === 0;
    // On a terminal, commands would print colours and ask questions.
    const hasTerminal = process.stdin.isTTY || process.stdout.isTTY || process.stderr.isTTY;
    if (!isPlain || hasTerminal) return super.sh(line, port, environment);

    const output: Output = { stdout: [], stderr: [] };
    let code = 0;
    for (const command of commands) {
      using _ = borrowProcess(this.folder, port);
      code = await currentOutput.run(output, runCommand, command.split(/ +/).slice(1));
      if (code !== 0) break;
    }
    const out = Buffer.concat(output.stdout);
    return { code, out, text: out.toString('utf8'), err: Buffer.concat(output.stderr).toString('utf8') };
  }
}

/** Returns the exit code, as `run-program.ts` sets it. */
async function runCommand(args: readonly string[]): Promise<number> {
  const typed = resolveCommandAliases(args);
  try {
    await (await torcProgram('', typed[0])).parseAsync(typed, { from: 'user' });
    return Number(process.exitCode ?? 0);
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    return error.exitCode === 0 ? 0 : EXIT_USAGE;
  }
}

/** Prepares the process's global state for a command. Disposal restores it, including its signal handlers. */
function borrowProcess(folder: string, port: number): Disposable {
  assert(!isRunning, 'another command is running in this process');
  isRunning = true;
  const { env, exitCode } = process;
  const directory = process.cwd();
  const handlers = new Set(SIGNALS.flatMap((signal) => process.listeners(signal)));
  const writes = [captureWrites('stdout'), captureWrites('stderr')];
  process.env = { ...env, TORC_PORT: String(port) };
  process.exitCode = 0;
  process.chdir(folder);
  return {
    [Symbol.dispose](): void {
      process.chdir(directory);
      process.exitCode = exitCode;
      process.env = env;
      for (const write of writes) write.restore();
      for (const signal of SIGNALS) {
        for (const handler of process.listeners(signal)) if (!handlers.has(handler)) process.off(signal, handler);
      }
      isRunning = false;
    },
  };
}

function captureWrites(name: keyof Output): { restore(): void } {
  const write = process[name].write.bind(process[name]);
  return mock.method(process[name], 'write', (...args: Parameters<typeof write>): boolean => {
    const output = currentOutput.getStore();
    if (output === undefined) return write(...args);
    output[name].push(Buffer.from(args[0]));
    return true;
  }).mock;
}
