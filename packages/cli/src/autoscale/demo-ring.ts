/** Manages the processes of the autoscaler demo: three initial members, and the nodes that their autoscaler starts. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { childEnvironment } from '@torc/server/process/child-environment';
import { stopNode } from '@torc/server/autoscale/local-process-node-provider';
import { liveHolderPid } from '@torc/server/directory/lock-holder';
import { PEER_PORT_OFFSET } from '@torc/server/settings/peer-list';
import { AskError } from '@torc/server/net/ask-server';
import { V8_LAUNCH_FLAGS } from '@torc/server/process/relaunch';

export const DEMO_NODES = { min: 3, max: 5 } as const;

const NODE_FLAGS = ['--memory', '64mb'];
/** Fewer partitions than the default move sooner. A ring of five nodes would split any fewer than these. */
const FOUNDER_FLAGS = ['--bootstrap', '--partitions', '128'];
const START_MS = 60_000;
/**
 * How long to wait for a newly spawned node to lock its data directory. The demo finds a node's process through that
 * lock.
 */
const LATE_START_MS = 10_000;
const POLL_MS = 100;

/**
 * Returns the demo's autoscaling policy. It scales on the command rate, because the nodes share one machine's CPUs and
 * adding nodes would not lower event-loop utilization. Its intervals are seconds where a real policy would use minutes.
 */
function policyFile(firstPort: number): string {
  return `min-nodes = ${DEMO_NODES.min}
max-nodes = ${DEMO_NODES.max}
every = "1s"
may-shard = "0"

[grow]
commands = 100
disk = "off"
event-loop = "off"
for = "3s"
pause = "5s"

[shrink]
commands = 25
disk = "off"
event-loop = "off"
for = "3s"
pause = "5s"

[provider]
kind = "process"
directory = "."
first-port = ${firstPort}
flags = ${JSON.stringify(NODE_FLAGS)}
`;
}

export class DemoRing {
  readonly folder: string = mkdtempSync(join(tmpdir(), 'torc-autoscale-'));
  readonly #founders = new Map<string, ChildProcess>();

  /** Resolves once the initial members have joined each other. Rejects with an `AskError` if one fails to start. */
  async start(main: string, port: number, stop: AbortSignal): Promise<void> {
    const policy = join(this.folder, 'policy.toml');
    writeFileSync(policy, policyFile(port + DEMO_NODES.min));
    const names = Array.from({ length: DEMO_NODES.min }, (_, at) => `n${at + 1}`);
    const peers = names.map((name, at) => `${name}=127.0.0.1:${port + at + PEER_PORT_OFFSET}`).join();
    for (const name of names) {
      const own = [...FOUNDER_FLAGS, '--node', name, '--peers', peers, '--data', join(this.folder, name)];
      const args = [
        ...V8_LAUNCH_FLAGS,
        ...process.execArgv,
        main,
        'start',
        ...own,
        '--autoscale',
        policy,
        ...NODE_FLAGS,
      ];
      const log = openSync(this.#logOf(name), 'w');
      // The IPC channel makes the node exit if this process dies. The node runs in its own process group, so that
      // Ctrl-C in the terminal does not reach it.
      const stdio = ['ignore', log, log, 'ipc'] as const;
      this.#founders.set(
        name,
        spawn(process.execPath, args, { env: childEnvironment(), stdio: [...stdio], detached: true }),
      );
      closeSync(log);
    }
    const untilMs = performance.now() + START_MS;
    while (!stop.aborted && !names.every((name) => this.#readLog(name).includes('torc joined'))) {
      const [ended] = [...this.#founders].find(([, child]) => !isRunning(child)) ?? [];
      const why =
        ended &&
        this.#readLog(ended)
          .trim()
          .split('\n')
          .at(-1)
          ?.replace(/^(torc|error): /, '');
      if (ended !== undefined) throw new AskError(`${ended} did not start: ${why}`);
      if (performance.now() > untilMs)
        throw new AskError(`the nodes did not connect to each other within ${START_MS / 1000} s`);
      await sleep(POLL_MS);
    }
  }

  /**
   * Stops all nodes of the demo. The initial members run the autoscaler, so they are stopped first, to keep it from
   * starting another node.
   */
  async stop(keepsLogs: boolean): Promise<void> {
    const running = [...this.#founders.values()].filter(isRunning);
    for (const child of running) child.kill('SIGKILL');
    await Promise.all(running.map((child) => once(child, 'exit')));
    const added = Array.from({ length: DEMO_NODES.max - DEMO_NODES.min }, (_, at) => `auto-${at + 1}`);
    await Promise.all([...this.#founders.keys(), ...added].map((name) => this.#stopNode(name)));
    if (!keepsLogs) rmSync(this.folder, { recursive: true, force: true });
  }

  async #stopNode(name: string): Promise<void> {
    const data = join(this.folder, name);
    const isStarting = (): boolean =>
      !this.#founders.has(name) && existsSync(this.#logOf(name)) && !/^torc( removed|:)/m.test(this.#readLog(name));
    const untilMs = performance.now() + LATE_START_MS;
    while (isStarting() && liveHolderPid(data) === undefined && performance.now() < untilMs) await sleep(POLL_MS);
    await stopNode(data);
  }

  #logOf(name: string): string {
    return join(this.folder, `${name}.log`);
  }

  #readLog(name: string): string {
    return readFileSync(this.#logOf(name), 'utf8');
  }
}

function isRunning({ exitCode, signalCode }: ChildProcess): boolean {
  return exitCode === null && signalCode === null;
}
