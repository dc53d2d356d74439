/** A ring of real processes as the target of the overload scenario. */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { RingStatus } from '@torc/control/status/ring-status';
import type { NodeStatus } from '@torc/server/status';
import type { Disruptions, OverloadTarget } from '@torc/sim/overload/overload-scenario';
import { loadTargetAt } from '@torc/testkit/clients/load-target';
import { Redis } from 'ioredis';
import { nodeArgsOf, runTorcCommand } from '../built-torc.ts';
import { readResidentBytes } from '../counters.ts';
import { ringNodeCommands } from '../ring.ts';
import { freePorts, type Program, type ServerProcess, startServer } from '../server-process.ts';

type MemberStatus = RingStatus & Pick<NodeStatus, 'waiting'>;

const ADD_WITHIN_MS = 180_000;

export class ProcessRing implements AsyncDisposable {
  readonly #folder: string;
  readonly #main: string;
  #programs: readonly Program[] = [];
  #members: ServerProcess[] = [];
  readonly #standbys: { readonly node: ServerProcess; readonly address: string }[] = [];
  readonly #killed: { readonly status: RingStatus; readonly peakBytes: number }[] = [];
  #restarted: Promise<void> | undefined;

  constructor(folder: string, main: string) {
    this.#folder = folder;
    this.#main = main;
  }

  /** The highest resident memory that any member has had. */
  get peakResidentBytes(): number {
    const running = this.#members.map(({ pid }) => readResidentBytes(pid).peak);
    return Math.max(...running, ...this.#killed.map(({ peakBytes }) => peakBytes));
  }

  /** Standby nodes start now, because a start on busy cores would delay `torc add`. */
  async start(sharded: boolean, standbyCount: number): Promise<OverloadTarget> {
    this.#programs = await ringNodeCommands(this.#folder, this.#main, { sharded });
    this.#members = await Promise.all(this.#programs.map((program) => startServer(program)));
    for (let count = 1; count <= standbyCount; count += 1) await this.#startStandby(`n${this.#members.length + count}`);
    return {
      ...loadTargetAt(this.#members.map(({ port }) => port)),
      restart: (node) => (this.#restarted = this.#restart(node)),
      add: (count) =>
        Promise.race([this.#add(count).catch(String), sleep(ADD_WITHIN_MS, 'it has timed out', { ref: false })]),
      disruptions: () => this.#disruptions(),
      leftovers: () => this.#leftovers(),
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#members, ...this.#standbys.map(({ node }) => node)].map((node) => node.kill()));
  }

  async #startStandby(name: string): Promise<void> {
    const [port = 0, peerPort = 0] = await freePorts(2);
    const flags = [
      '--node',
      name,
      '--data',
      join(this.#folder, name),
      '--port',
      `${port}`,
      '--peer-port',
      `${peerPort}`,
    ];
    // An overload is harder to survive if it can cause hints.
    const args = [...nodeArgsOf(this.#main), 'start', '--standby', '--without-majority', 'serve', ...flags];
    const node = await startServer({ file: process.execPath, args, ready: /^torc forming/m, port });
    this.#standbys.push({ node, address: `127.0.0.1:${port}@${peerPort}` });
  }

  async #restart(at: number): Promise<void> {
    const node = this.#members[at] as ServerProcess;
    this.#killed.push({ status: await statusOf(node), peakBytes: readResidentBytes(node.pid).peak });
    await node.kill();
    await sleep(1000);
    this.#members[at] = await startServer(this.#programs[at] as Program);
  }

  async #add(count: number): Promise<undefined> {
    for (const { node, address } of this.#standbys.slice(0, count)) {
      await runTorcCommand(this.#main, (this.#members[0] as ServerProcess).port, ['add', address, '--yes']);
      this.#standbys.shift();
      this.#members.push(node);
    }
  }

  async #disruptions(): Promise<Disruptions> {
    const all = [...(await this.#statuses()), ...this.#killed.map(({ status }) => status)];
    return {
      elections: sum(all.flatMap(({ leaders }) => Object.values(leaders.elections))),
      leaderless: sum(all.map(({ leaders }) => leaders.sloppyCommands)),
    };
  }

  async #leftovers(): Promise<Record<string, number>> {
    const all = await this.#statuses();
    return {
      hints: sum(all.map(({ leaders }) => leaders.hints)),
      locks: sum(all.flatMap(({ crossSlot }) => [crossSlot?.locks, crossSlot?.intents])),
      'commands across slots': sum(all.flatMap(({ crossSlot }) => [crossSlot?.running, crossSlot?.waiting])),
      'waiting commands': sum(all.flatMap(({ waiting }) => Object.values(waiting))),
    };
  }

  async #statuses(): Promise<MemberStatus[]> {
    await this.#restarted;
    return Promise.all(this.#members.map(statusOf));
  }
}

function sum(counts: readonly (number | undefined)[]): number {
  return counts.reduce<number>((total, count = 0) => total + count, 0);
}

async function statusOf({ port }: ServerProcess): Promise<MemberStatus> {
  const client = new Redis({ host: '127.0.0.1', port, enableReadyCheck: false, disableClientInfo: true });
  const text = await client.call('TORC.STATUS').finally(() => client.disconnect());
  const { ring, waiting } = JSON.parse(text as string) as NodeStatus;
  return { ...(ring as RingStatus), waiting };
}
