/** A ring of Torc processes whose membership is changed with the operator's commands. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import type { MembershipChangeStatus } from '@torc/server/status';
import { freePortRange } from './free-ports.ts';
import { RawRespClient } from '../clients/raw-client.ts';
import { replyToText } from '../clients/reply-reader.ts';
import { shardAllDatabasesByDefaultFlags } from './layout-flags.ts';
import { TorcProcess } from './torc-process.ts';
import { waitUntilJoined, fetchTorcProcessStatus } from './torc-ring.ts';
import { until } from '../until.ts';
import { TorcShellSandbox, type ShellResult } from './running-torc.ts';

const LIMIT_MS = 120_000;

export interface RingNode {
  readonly name: string;
  readonly port: number;
  readonly process: TorcProcess;
}

export class ResizableRing implements AsyncDisposable {
  /** The members and the nodes that are waiting to join, oldest first. */
  nodes: readonly RingNode[] = [];
  readonly place: TorcShellSandbox = new TorcShellSandbox();
  readonly #flags: readonly string[];
  readonly #started: TorcProcess[] = [];

  /** `flags` are passed to every node. */
  constructor(...flags: readonly string[]) {
    this.#flags = flags;
  }

  /** The client ports of the nodes that are currently running. */
  get ports(): readonly number[] {
    return this.nodes.filter(({ process }) => process.isRunning && process.port > 0).map(({ port }) => port);
  }

  node(name: string): RingNode {
    const node = this.nodes.find((one) => one.name === name);
    assert.ok(node !== undefined, `there is no node ${name}`);
    return node;
  }

  /** Bootstraps a ring of nodes n1, n2 and so on, using `--peers`. */
  async bootstrap(count: number, ...flags: readonly string[]): Promise<void> {
    const first = await freePortRange(count);
    const names = Array.from({ length: count }, (_, at) => `n${at + 1}`);
    const list = names.map((name, at) => `${name}=127.0.0.1:${first + at + 10_000}`).join();
    const all = [...shardAllDatabasesByDefaultFlags([...this.#flags, ...flags]), ...flags];
    for (const [at, name] of names.entries()) {
      await this.#begin(name, first + at, '--bootstrap', '--node', name, '--peers', list, ...all);
    }
    for (const { process } of this.nodes) await process.ready().then(() => waitUntilJoined(process));
  }

  /**
   * Starts a standalone node. `this.nodes` lists it under the name `startStandalone`, even if it later becomes a ring
   * member with another name.
   */
  async startStandalone(...flags: readonly string[]): Promise<RingNode> {
    const node = await this.#begin('lone', await freePortRange(1), ...flags);
    await node.process.ready();
    return node;
  }

  /** Starts a node that waits for `torc add`. */
  async standby(name: string, ...flags: readonly string[]): Promise<RingNode> {
    const node = await this.#begin(name, await freePortRange(1), '--standby', '--node', name, ...flags);
    await node.process.waitForOutput(/^torc forming/m);
    return node;
  }

  /** Starts a node with `--join`, and waits until it is ready. */
  async join(name: string, ...flags: readonly string[]): Promise<RingNode> {
    const seed = `127.0.0.1:${this.ports[0]}`;
    const node = await this.#begin(name, await freePortRange(1), '--join', seed, '--node', name, ...flags);
    await node.process.ready();
    return node;
  }

  /** Runs a shell command line, in which `torc` connects to the oldest running node. */
  async run(line: string, code: number = 0): Promise<ShellResult> {
    const ran = await this.place.sh(line, this.ports[0]);
    assert.equal(ran.code, code, `${line}\n${ran.text}${ran.err}`);
    return ran;
  }

  /**
   * Reads the status of a membership change from the oldest running node. It pauses briefly first, because it is used
   * for polling.
   */
  async change(id: number): Promise<MembershipChangeStatus | undefined> {
    await sleep(20);
    using client = await RawRespClient.connect(this.ports[0] ?? 0);
    return (JSON.parse(replyToText(await client.command('TORC.MOVES'))) as MembershipChangeStatus[]).find(
      (one) => one.id === id,
    );
  }

  /** Waits until a removed node has exited on its own, and drops it from `nodes`. */
  async waitUntilRemoved(node: RingNode): Promise<void> {
    await until(`${node.name} stops`, LIMIT_MS, () => !node.process.isRunning || undefined);
    // Check that the node exited because it was removed. It prints this message whether it learns of the removal at
    // startup or while running.
    await node.process.waitForOutput(/was removed from/);
    this.forget(node);
  }

  forget(node: RingNode): void {
    this.nodes = this.nodes.filter((one) => one !== node);
  }

  /** Waits until the nodes together store exactly three replicas of `keys` keys, or one per node in a smaller ring. */
  async waitForKeyCount(keys: number): Promise<void> {
    const wanted = keys * Math.min(3, this.nodes.length);
    let held: number[] = [];
    await until('the copies add up', LIMIT_MS, async () => {
      held = (await Promise.all(this.nodes.map(({ process }) => fetchTorcProcessStatus(process)))).map(
        ({ engine }) => engine.keys,
      );
      return held.reduce((sum, count) => sum + count, 0) === wanted || undefined;
    }).catch((error: unknown) => assert.fail(`${String(error)}: ${held.join(' + ')} is not ${wanted}`));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#started.map((process) => process.remove()));
    await this.place.remove();
  }

  async #begin(name: string, port: number, ...flags: readonly string[]): Promise<RingNode> {
    const process = await TorcProcess.begin('--port', String(port), ...flags, ...this.#flags);
    this.#started.push(process);
    const node = { name, port, process };
    this.nodes = [...this.nodes, node];
    return node;
  }
}
