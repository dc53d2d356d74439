/**
 * A server process that a benchmark started. It is stopped through its child handle, also when the benchmark is
 * interrupted, so no other process can be affected.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';

export interface Program {
  readonly file: string;
  readonly args: readonly string[];
  /** Additional environment variables. */
  readonly env?: Readonly<Record<string, string>>;
  /** The user to run the program as, instead of the caller. */
  readonly user?: { readonly uid: number; readonly gid: number } | undefined;
  /** Matches the output that signals readiness. Its first group, if any, captures the port. */
  readonly ready: RegExp;
  /** Set if the program is given its port instead of choosing one. */
  readonly port?: number;
  readonly readyLimitMs?: number;
}

export interface ServerProcess {
  readonly port: number;
  readonly pid: number;
  /** CPU time of all of the server's threads so far, or 0 if `/proc` does not provide it. */
  cpuMs(): number;
  signal(name: NodeJS.Signals): void;
  stop(): Promise<void>;
  /** Kills the server with SIGKILL. */
  kill(): Promise<void>;
}

const stopLimitMs = 10_000;
const running = new Set<ChildProcess>();

process.on('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});

export async function startServer(program: Program): Promise<ServerProcess> {
  const { readyLimitMs = 60_000 } = program;
  const env = { ...process.env, ...program.env };
  const child = spawn(program.file, program.args, { env, ...program.user, stdio: ['ignore', 'pipe', 'pipe'] });
  running.add(child);
  child.on('exit', () => running.delete(child));
  let output = '';
  const name = [program.file, ...program.args].join(' ');
  const match = await new Promise<RegExpExecArray>((resolve, reject) => {
    const fail = (why: string): void => {
      // Kill the server that failed to start, because a running child would keep the benchmark from exiting.
      child.kill('SIGKILL');
      reject(new Error(`${name}\n${why}; its output:\n${output}`));
    };
    const timer = setTimeout(() => fail(`did not become ready within ${readyLimitMs} ms`), readyLimitMs);
    const read = (chunk: Buffer): void => {
      // Keep only the end of the output, so that a server that logs a lot cannot fill the benchmark's memory.
      output = (output + chunk.toString('utf8')).slice(-20_000);
      const found = program.ready.exec(output);
      if (found === null) return;
      clearTimeout(timer);
      resolve(found);
    };
    child.stdout.on('data', read);
    child.stderr.on('data', read);
    child.on('error', (error) => fail(error.message));
    child.on('exit', (code) => fail(`ended early with ${code}`));
  });
  const port = program.port ?? Number(match[1]);
  const pid = child.pid ?? 0;
  const signal = (signalName: NodeJS.Signals): void => void child.kill(signalName);
  return { port, pid, cpuMs: () => cpuMs(pid), signal, stop: () => stop(child), kill: () => kill(child) };
}

/**
 * Returns a process's user plus system CPU time in ms. It is read from `/proc/PID/stat`, which counts in 10 ms ticks.
 * The program name in that file may contain any character, so the fields are counted from the parenthesis that ends the
 * name.
 */
function cpuMs(pid: number): number {
  const path = `/proc/${pid}/stat`;
  if (!existsSync(path)) return 0;
  const fields = readFileSync(path, 'utf8').split(') ').at(-1)?.split(' ') ?? [];
  return (Number(fields[11]) + Number(fields[12])) * 10;
}

async function stop(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const gone = once(child, 'exit');
  child.kill('SIGTERM');
  const timer = setTimeout(() => child.kill('SIGKILL'), stopLimitMs);
  await gone;
  clearTimeout(timer);
}

async function kill(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const gone = once(child, 'exit');
  child.kill('SIGKILL');
  await gone;
}

/** A port that was free a moment ago, for servers that cannot choose one themselves. */
export async function freePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  server.close();
  await once(server, 'close');
  return port;
}

/** Returns `count` distinct free ports. */
export function freePorts(count: number): Promise<number[]> {
  return Promise.all(Array.from({ length: count }, freePort));
}

export function totalCpuMs(servers: readonly ServerProcess[]): number {
  return servers.reduce((sum, server) => sum + server.cpuMs(), 0);
}
