/** Starts an installed redis-server or valkey-server on a free port for a test, and stops it through its handle. */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePortRange } from './free-ports.ts';

const READY_MS = 60_000;
const running = new Set<ChildProcess>();

process.on('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});

/** A reason to skip the test if redis-server 7.0 cannot be run here, or false. */
export const redisServerMissing: string | false = missing();

function missing(): string | false {
  const { status, stdout } = spawnSync('redis-server', ['--version'], { encoding: 'utf8' });
  if (status !== 0) return 'redis-server is not installed (Debian: redis-server)';
  return / v=7\.0\./.test(stdout)
    ? false
    : `redis-server 7.0 is what Torc is compared with, and this is ${stdout.trim()}`;
}

/** A server that has commands which Redis 7.0 lacks. */
export interface VersionedRedisServer {
  readonly name: string;
  readonly program: string;
  /** A reason to skip the test if the server cannot be run here, or false. */
  readonly missing: string | false;
}

/** Finds a server through the environment variable that holds its path, or else on the PATH. */
export function findRedisServerOfVersion(command: string, version: string, variable: string): VersionedRedisServer {
  const name = `${command} ${version}`;
  const program = process.env[variable] ?? command;
  const { status, stdout } = spawnSync(program, ['--version'], { encoding: 'utf8' });
  const isInstalled = status === 0 && stdout.includes(` v=${version}.`);
  const advice = `install ${command}=${version} from conda-forge, and set ${variable} to the path of the program`;
  return { name, program, missing: !isInstalled && `${name} was not found: ${advice}` };
}

export class RedisProcess implements AsyncDisposable {
  readonly port: number;
  /** The server's working directory, in which SAVE writes `dump.rdb`. */
  readonly folder: string;
  readonly #child: ChildProcess;

  private constructor(port: number, child: ChildProcess, folder: string) {
    this.port = port;
    this.#child = child;
    this.folder = folder;
  }

  static start(...flags: readonly string[]): Promise<RedisProcess> {
    return RedisProcess.startProgram('redis-server', ...flags);
  }

  static async startProgram(program: string, ...flags: readonly string[]): Promise<RedisProcess> {
    const folder = await mkdtemp(join(tmpdir(), 'redis-test-'));
    const port = await freePortRange(1);
    const plain = ['--port', String(port), '--bind', '127.0.0.1', '--dir', folder, '--save', ''];
    const child = spawn(program, [...plain, ...flags], { cwd: folder, stdio: ['ignore', 'pipe', 'pipe'] });
    running.add(child);
    child.on('exit', () => running.delete(child));
    let output = '';
    await new Promise<void>((resolve, reject) => {
      const timer = setTimeout(() => reject(new Error(`${program} is not ready:\n${output}`)), READY_MS);
      child.stdout.on('data', (chunk: Buffer) => {
        output += chunk.toString('utf8');
        if (!output.includes('Ready to accept connections')) return;
        clearTimeout(timer);
        resolve();
      });
      child.on('exit', () => reject(new Error(`${program} ended:\n${output}`)));
    });
    return new RedisProcess(port, child, folder);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#child.exitCode === null && this.#child.signalCode === null) {
      this.#child.kill('SIGKILL');
      await once(this.#child, 'exit');
    }
    await rm(this.folder, { recursive: true, force: true });
  }
}
