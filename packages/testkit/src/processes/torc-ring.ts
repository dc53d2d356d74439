/**
 * A ring of Torc processes on free local ports. Its nodes can be killed and restarted, and its membership can be
 * changed with the operator's commands. The nodes get their names, their addresses and the flags in the options, and
 * otherwise run with the defaults that users get.
 */
import assert from 'node:assert/strict';
import { PEER_PORT_OFFSET } from '@torc/server/settings/peer-list';
import type { MembershipChangeStatus, NodeStatus } from '@torc/server/status';
import { RawRespClient } from '../clients/raw-client.ts';
import { replyToText } from '../clients/reply-reader.ts';
import { until } from '../until.ts';
import { freePortRange, freePorts } from './free-ports.ts';
import { REPOSITORY_ROOT } from './launch.ts';
import { type ShellResult, TorcShellSandbox } from './running-torc.ts';
import { TorcProcess } from './torc-process.ts';

const DETECTION_TIMEOUT_MS = 60_000;
const CHANGE_TIMEOUT_MS = 120_000;
const CATCH_UP_TIMEOUT_MS = 180_000;

/**
 * - `default`: every database has one leader, except that database 0 is sharded if over three nodes found the ring.
 * - `sharded`: every database is sharded, so its keys have leaders on all nodes.
 */
export const RING_LAYOUTS = ['default', 'sharded'] as const;

export type RingLayout = (typeof RING_LAYOUTS)[number];

/**
 * The fewest partitions that a ring of three or four keeps. With fewer, it splits them a few seconds after it has
 * started, which causes elections in the middle of a test.
 */
export const FEW_PARTITIONS: readonly string[] = ['--partitions', '64'];

export interface RingOptions {
  /** The number of founding members, which are named n1, n2 and so on. Default: 3. */
  readonly nodes?: number;
  /** For any other layout, put `--sharded` or `--unsharded` in `flags`. */
  readonly layout?: RingLayout;
  /** Flags of `torc start` for every founder. Nodes that join later do not get them. */
  readonly flags?: readonly string[];
  /** Additional flags for one founder, such as its certificate. */
  readonly flagsOf?: (founder: Founder) => readonly string[] | Promise<readonly string[]>;
  /** Text that is appended to a founder's entry in `--peers`, such as `/dc=east`. */
  readonly attributesOf?: (founder: Founder) => string;
  /** The checkout of an earlier release to run. */
  readonly checkout?: string;
  /** The sandbox for `run`, which is removed with the ring. Default: a new one. */
  readonly place?: TorcShellSandbox;
}

export interface Founder {
  /** 1 for n1. */
  readonly number: number;
  readonly name: string;
  readonly port: number;
  readonly peerPort: number;
}

export interface RingPlan {
  /** The value of `--peers`. */
  readonly peers: string;
  /** `flags` are all flags of `torc start` except `--data`. */
  readonly founders: readonly (Founder & { readonly flags: readonly string[] })[];
}

/** Chooses the ports and flags of a ring. Use it directly only if the processes must be launched in a special way. */
export async function planRing(options: RingOptions): Promise<RingPlan> {
  const { nodes = 3, layout = 'default', flags = [], flagsOf = () => [], attributesOf = () => '' } = options;
  const founders = (await freePorts(nodes)).map((port, at) => ({
    number: at + 1,
    name: `n${at + 1}`,
    port,
    peerPort: port + PEER_PORT_OFFSET,
  }));
  const peers = founders
    .map((one) => `${one.name}=127.0.0.1:${one.peerPort}/resp=${one.port}${attributesOf(one)}`)
    .join();
  const shared = ['--bootstrap', '--peers', peers, ...(layout === 'sharded' ? ['--unsharded', 'none'] : []), ...flags];
  const planned = founders.map(async (one) => ({
    ...one,
    flags: ['--node', one.name, '--port', String(one.port), ...shared, ...(await flagsOf(one))],
  }));
  return { peers, founders: await Promise.all(planned) };
}

export class TorcRing implements AsyncDisposable {
  /** The members and the nodes that are waiting to join, oldest first. */
  nodes: readonly TorcProcess[] = [];
  /** The working directory of `run`. */
  readonly place: TorcShellSandbox;
  readonly #started: TorcProcess[] = [];
  #peers = '';

  constructor(place: TorcShellSandbox = new TorcShellSandbox()) {
    this.place = place;
  }

  /** Starts all founders at once, and waits until they have joined the ring. */
  static async start(options: RingOptions = {}): Promise<TorcRing> {
    const { peers, founders } = await planRing(options);
    const ring = new TorcRing(options.place);
    ring.#peers = peers;
    try {
      for (const { flags } of founders) await ring.#launch(flags, options.checkout);
      await Promise.all(ring.nodes.map((node) => node.ready().then(() => waitUntilJoined(node))));
    } catch (error) {
      await ring[Symbol.asyncDispose]();
      throw error;
    }
    return ring;
  }

  /** The founders' value of `--peers`. */
  get peers(): string {
    return this.#peers;
  }

  get ports(): readonly number[] {
    return this.nodes.map(({ port }) => port);
  }

  /** The ports of the nodes that have become ready and are still running. */
  get servingPorts(): readonly number[] {
    return this.nodes.filter(({ isServing }) => isServing).map(({ port }) => port);
  }

  /** Returns a node by its name, or by its position in `nodes`, starting at 1. */
  node(which: number | string): TorcProcess {
    const node = typeof which === 'number' ? this.nodes[which - 1] : this.nodes.find(({ name }) => name === which);
    return node ?? assert.fail(`there is no node ${which}`);
  }

  /** Starts a standalone node as the first node of an empty `new TorcRing()`, for other nodes to join. */
  async startStandalone(...flags: readonly string[]): Promise<TorcProcess> {
    const node = await this.#launchOnFreePort(flags);
    await node.ready();
    return node;
  }

  /** Starts a node that waits for `torc add`. */
  async standby(name: string, ...flags: readonly string[]): Promise<TorcProcess> {
    const node = await this.#launchOnFreePort(['--standby', '--node', name, ...flags]);
    await node.waitForOutput(/^torc forming/m);
    return node;
  }

  /** Starts a node with `--join`, and waits until it is ready. */
  async join(name: string, ...flags: readonly string[]): Promise<TorcProcess> {
    const node = await this.#launchOnFreePort([
      '--join',
      `127.0.0.1:${this.servingPorts[0]}`,
      '--node',
      name,
      ...flags,
    ]);
    await node.ready();
    return node;
  }

  /** Drops a node from `nodes`. It is still killed when the ring is disposed. */
  forget(node: TorcProcess): void {
    this.nodes = this.nodes.filter((one) => one !== node);
  }

  /** Runs a shell command line, and asserts its exit code. By default, `torc` connects to the oldest serving node. */
  async run(line: string, code: number = 0, node?: TorcProcess): Promise<ShellResult> {
    const ran = await this.place.sh(line, node?.port ?? this.servingPorts[0]);
    assert.equal(ran.code, code, `${line}\n${ran.text}${ran.err}`);
    return ran;
  }

  /** Reads the membership changes from the oldest serving node. */
  async changes(): Promise<MembershipChangeStatus[]> {
    using client = await RawRespClient.connect(this.servingPorts[0] ?? 0);
    return JSON.parse(replyToText(await client.command('TORC.MOVES'))) as MembershipChangeStatus[];
  }

  /** Waits until the node reports `up` nodes as up, including itself. */
  async waitForNodesUp(number: number, up: number): Promise<void> {
    await until(`node ${number} sees ${up} nodes`, DETECTION_TIMEOUT_MS, async () => {
      using client = await RawRespClient.connect(this.node(number).port);
      return replyToText(await client.command('CLUSTER', 'INFO')).includes(`torc_nodes_up:${up}\r\n`);
    });
  }

  /** Waits until the running nodes have detected the stopped ones, and every partition has a leader again. */
  async waitForFailover(): Promise<void> {
    const running = this.nodes.filter(({ isRunning }) => isRunning);
    for (const node of running) await this.waitForNodesUp(this.nodes.indexOf(node) + 1, running.length);
    await waitForStatus('every partition has a leader', running, ({ ring }) => ring?.leaders?.leaderless === 0);
  }

  /** Waits until every node reports that the preferred replicas are the leaders. After that, leadership is stable. */
  async waitUntilBalanced(): Promise<void> {
    await waitForStatus(
      'the preferred replicas lead',
      this.nodes,
      (status) => isCaughtUp(status) && isBalanced(status),
    );
  }

  /** Waits until a removed node has exited on its own, and drops it from `nodes`. */
  async waitUntilRemoved(node: TorcProcess): Promise<void> {
    await until(`${node.name} stops`, CHANGE_TIMEOUT_MS, () => !node.isRunning);
    // The node prints this whether it learns of its removal at startup or while running.
    await node.waitForOutput(/was removed from/);
    this.forget(node);
  }

  /** Waits until the nodes together store exactly three replicas of `keys` keys, or one per node in a smaller ring. */
  async waitForKeyCount(keys: number): Promise<void> {
    const wanted = keys * Math.min(3, this.nodes.length);
    let held: number[] = [];
    await until('the copies add up', CHANGE_TIMEOUT_MS, async () => {
      held = (await Promise.all(this.nodes.map(fetchTorcProcessStatus))).map(({ engine }) => engine.keys);
      return held.reduce((sum, count) => sum + count, 0) === wanted;
    }).catch((error: unknown) => assert.fail(`${String(error)}: ${held.join(' + ')} is not ${wanted}`));
  }

  /** Stops all nodes, and starts them again with the current release. */
  async upgradeAfterFullStop(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.stop()));
    await Promise.all(this.nodes.map((node) => node.upgrade()));
    await Promise.all(this.nodes.map(waitUntilJoined));
    await waitUntilReplicasCaughtUp(this.nodes);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#started.map((node) => node.remove()));
    await this.place.remove();
  }

  async #launchOnFreePort(flags: readonly string[]): Promise<TorcProcess> {
    return this.#launch(['--port', String(await freePortRange(1)), ...flags]);
  }

  /** Resolves once the process is spawned. */
  async #launch(flags: readonly string[], checkout: string = REPOSITORY_ROOT): Promise<TorcProcess> {
    const node = await TorcProcess.beginRelease(checkout, ...flags);
    this.#started.push(node);
    this.nodes = [...this.nodes, node];
    return node;
  }
}

/** Waits until the process prints `torc joined`. */
export async function waitUntilJoined(node: TorcProcess): Promise<void> {
  await node.waitForOutput(/^torc joined/m);
}

/** Waits until every partition has a leader, and every replica is complete and caught up. */
export async function waitUntilReplicasCaughtUp(nodes: readonly TorcProcess[]): Promise<void> {
  await waitForStatus('all replicas are caught up', nodes, isCaughtUp);
}

/** Waits for the rebalance with which a new ring of six or more nodes groups its replicas. */
export async function waitUntilGrouped(nodes: readonly Pick<TorcProcess, 'port'>[], timeoutMs: number): Promise<void> {
  if (nodes.length < 6) return;
  await until('the new ring has grouped its replicas', timeoutMs, async () => {
    const status = await fetchTorcProcessStatus(nodes[0] ?? assert.fail());
    const isMoving = status.changes?.some(({ state }) => state === 'running') === true;
    return isCaughtUp(status) && status.ring?.moves?.excessiveFollowers === undefined && !isMoving;
  });
}

export async function fetchTorcProcessStatus({ port }: Pick<TorcProcess, 'port'>): Promise<NodeStatus> {
  using client = await RawRespClient.connect(port);
  return JSON.parse(((await client.command('TORC.STATUS')) as Buffer).toString()) as NodeStatus;
}

async function waitForStatus(
  what: string,
  nodes: readonly TorcProcess[],
  holds: (status: NodeStatus) => boolean,
): Promise<void> {
  await until(what, CATCH_UP_TIMEOUT_MS, async () =>
    (await Promise.all(nodes.map(fetchTorcProcessStatus))).every(holds),
  );
}

export function isCaughtUp({ engine, ring }: NodeStatus): boolean {
  return (
    engine.damagedRanges === 0 &&
    ring?.standing === 'sound' &&
    ring.leaders?.leaderless === 0 &&
    Object.keys(ring.leaders.behind).length === 0 &&
    ring.members.every(({ fillingSeats }) => fillingSeats === 0)
  );
}

export function isBalanced({ ring }: NodeStatus): boolean {
  if (ring === undefined) return false;
  return ring.classes.every(({ leaders, seats }) =>
    seats.every((replicas, at) => !replicas.includes(ring.actor) || leaders?.[at] === replicas[0]),
  );
}
