/** Torc processes whose membership changes by the commands that an operator types. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ChangeStatus } from '@torc/server/status';
import { freeRow } from './free-ports.ts';
import { RawClient } from '../clients/raw-client.ts';
import { textOf } from '../clients/reply-reader.ts';
import { TorcProcess } from './torc-process.ts';
import { joined, statusOf } from './torc-ring.ts';
import { until } from '../until.ts';
import { Place, type Ran } from './running-torc.ts';

const LIMIT_MS = 120_000;

export interface RingNode {
  readonly name: string;
  readonly port: number;
  readonly process: TorcProcess;
}

export class ChangingRing implements AsyncDisposable {
  /** Members and nodes that wait to become one, the oldest first. */
  nodes: readonly RingNode[] = [];
  readonly place: Place = new Place();
  readonly #flags: readonly string[];
  readonly #started: TorcProcess[] = [];

  /** `flags` are for every node. */
  constructor(...flags: readonly string[]) {
    this.#flags = flags;
  }

  /** The ports that a balancer would send clients to. */
  get ports(): readonly number[] {
    return this.nodes.filter(({ process }) => process.isRunning && process.port > 0).map(({ port }) => port);
  }

  node(name: string): RingNode {
    const node = this.nodes.find((one) => one.name === name);
    assert.ok(node !== undefined, `there is no node ${name}`);
    return node;
  }

  /** Founds a ring of n1 and on, by `--peers`. */
  async found(count: number, ...flags: readonly string[]): Promise<void> {
    const first = await freeRow(count);
    const names = Array.from({ length: count }, (_, at) => `n${at + 1}`);
    const list = names.map((name, at) => `${name}=127.0.0.1:${first + at + 10_000}`).join();
    for (const [at, name] of names.entries()) {
      await this.#begin(name, first + at, '--bootstrap', '--node', name, '--peers', list, ...flags);
    }
    for (const { process } of this.nodes) await process.ready().then(() => joined(process));
  }

  /** A lone node. Its entry here is named `lone`, whatever name it takes in a ring. */
  async lone(...flags: readonly string[]): Promise<RingNode> {
    const node = await this.#begin('lone', await freeRow(1), ...flags);
    await node.process.ready();
    return node;
  }

  /** A node that waits for `torc add`. */
  async standby(name: string, ...flags: readonly string[]): Promise<RingNode> {
    const node = await this.#begin(name, await freeRow(1), '--standby', '--node', name, ...flags);
    await node.process.says(/^torc forming/m);
    return node;
  }

  /** A node that adds itself; it serves when this settles. */
  async join(name: string, ...flags: readonly string[]): Promise<RingNode> {
    const seed = `127.0.0.1:${this.ports[0]}`;
    const node = await this.#begin(name, await freeRow(1), '--join', seed, '--node', name, ...flags);
    await node.process.ready();
    return node;
  }

  /** Runs a shell line, in which `torc` asks the oldest node that serves. */
  async run(line: string, code: number = 0): Promise<Ran> {
    const ran = await this.place.sh(line, this.ports[0]);
    assert.equal(ran.code, code, `${line}\n${ran.text}${ran.err}`);
    return ran;
  }

  /** As the oldest node that serves knows it, after a short pause: this is for polling. */
  async change(id: number): Promise<ChangeStatus | undefined> {
    await sleep(20);
    using client = await RawClient.connect(this.ports[0] ?? 0);
    return (JSON.parse(textOf(await client.command('TORC.MOVES'))) as ChangeStatus[]).find((one) => one.id === id);
  }

  /** Waits until a node that was removed has stopped by itself, and forgets it. */
  async left(node: RingNode): Promise<void> {
    await until(`${node.name} stops`, LIMIT_MS, () => !node.process.isRunning || undefined);
    // A start that learns of the removal ends as one on the directory of a removed node does, or as the removal does.
    await node.process.says(/was removed from/);
    this.forget(node);
  }

  forget(node: RingNode): void {
    this.nodes = this.nodes.filter((one) => one !== node);
  }

  /** Waits until the nodes hold so many copies of so many keys: none is missing, and none is left over. */
  async holds(keys: number): Promise<void> {
    const wanted = keys * Math.min(3, this.nodes.length);
    let held: number[] = [];
    await until('the copies add up', LIMIT_MS, async () => {
      held = (await Promise.all(this.nodes.map(({ process }) => statusOf(process)))).map(({ engine }) => engine.keys);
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
