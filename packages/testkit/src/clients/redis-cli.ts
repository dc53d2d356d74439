/** Runs the installed redis-cli, as a user would. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';

const limitMs = 60_000;

/** A test's `skip` option: false if redis-cli is available, otherwise the reason why not. */
export const redisCliMissing: string | false =
  spawnSync('redis-cli', ['--version']).status !== 0 && 'redis-cli is not installed (Debian: redis-tools)';

export interface CliResult {
  readonly code: number | null;
  readonly stdout: Buffer;
  readonly stderr: string;
}

export async function redisCli(port: number, args: readonly string[], input: string | Buffer = ''): Promise<CliResult> {
  const child = spawn('redis-cli', ['-h', '127.0.0.1', '-p', String(port), ...args], { timeout: limitMs });
  const stdout: Buffer[] = [];
  const stderr: Buffer[] = [];
  child.stdout.on('data', (chunk: Buffer) => stdout.push(chunk));
  child.stderr.on('data', (chunk: Buffer) => stderr.push(chunk));
  child.stdin.on('error', () => undefined);
  child.stdin.end(input);
  await once(child, 'close');
  return { code: child.exitCode, stdout: Buffer.concat(stdout), stderr: Buffer.concat(stderr).toString('utf8') };
}

/** Runs one command and returns its output without the final newline. Throws if redis-cli itself fails. */
export async function redisCliOutput(port: number, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await redisCli(port, args);
  if (code !== 0 || stderr !== '') throw new Error(`redis-cli ${args.join(' ')}: exit code ${code}, ${stderr}`);
  return stdout.toString('utf8').replace(/\n$/, '');
}
