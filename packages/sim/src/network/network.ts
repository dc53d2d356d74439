/**
 * The simulated network, in virtual time. It consists of hosts in racks and data centres, the processes on those hosts,
 * and the faults between them.
 *
 * 1. The same seed and the same calls produce the same events at the same times. Each network path and each connection
 *    has its own random stream, derived from the names of its two ends, so activity on one does not affect another.
 * 2. The faults configured in the `cruelty` settings occur at random. The caller injects all others: network
 *    partitions, slow links, `reset`, `kill` and `powerOff`. No fault violates the contract of the `Transport`
 *    interface.
 * 3. A process's events run on its own simulated clock. Killing the process here does not stop that clock, so the
 *    caller must also call the clock's `kill`.
 *
 * Caveat: an address stays registered after its process has died. Connections to it are refused, or get no reply while
 * the host is powered off. An address that never existed is refused by the caller's own host.
 */
import { assert } from '@torc/base/assert';
import type { ConnectionHandler, ConnectionKind, PeerIdentity } from '@torc/base/ports/transport';
import type { SimClock } from '../clock.ts';
import type { SimRandom } from '../random.ts';
import type { Scheduler } from '../scheduler.ts';
import { SimConnection } from './connection.ts';
import { answerHandshake, sendSyn, type ConnectAttempt } from './dial.ts';
import { type NetworkPartitionKind, type Host, NetworkPath, type LinkSlowdown } from './path.ts';
import { RELIABLE_NETWORK, checkNetworkSettings, type NetworkSettings } from './settings.ts';
import { SimTransport } from './transport.ts';

export interface SimNetworkDependencies {
  readonly scheduler: Scheduler;
  readonly random: SimRandom;
  readonly trace?: TraceSink;
}

export interface HostOptions {
  readonly name: string;
  readonly rack?: string;
  readonly dc?: string;
}

export interface SimProcessOptions {
  /** The host's name. */
  readonly host: string;
  readonly clock: SimClock;
  readonly identity: PeerIdentity;
  /** The address at which the process listens. Default: the node's name. */
  readonly address?: string;
}

/**
 * A network partition or a slow link. Each is healed separately, so faults may overlap. A second `heal` does nothing.
 */
export interface HealableFault {
  readonly heal: () => void;
}

export class SimNetwork {
  readonly settings: NetworkSettings;
  /** Number of messages sent by all processes so far. */
  sentMessages = 0;
  readonly #faults: Set<HealableFault> = new Set();
  readonly #ports: SimNetworkDependencies;
  readonly #hosts: Map<string, Host> = new Map();
  readonly #paths: Map<Host, Map<Host, NetworkPath>> = new Map();
  /** The host of every address that has ever been used. Entries remain after their process has died. */
  readonly #hostsByAddress: Map<string, Host> = new Map();
  readonly #processes: Map<string, SimTransport> = new Map();
  /** Closed transports that are still sending their last messages. */
  readonly #leaving: Set<SimTransport> = new Set();
  #dialed = 0;

  constructor(ports: SimNetworkDependencies, settings: Partial<NetworkSettings> = {}) {
    this.#ports = ports;
    this.settings = { ...RELIABLE_NETWORK, ...settings };
    checkNetworkSettings(this.settings);
  }

  /** Adds a host to the network. Racks with the same name in different data centres are different racks. */
  addHost({ name, rack = 'rack', dc = 'dc' }: HostOptions): void {
    assert(!this.#hosts.has(name), `network: a second host ${name}`);
    this.#hosts.set(name, { name, rack, dc, isPoweredOff: false });
  }

  /**
   * Starts a process, and powers its host on. The boot counter in `identity` need not increase, because a node restored
   * from a backup starts with an old counter.
   */
  open({ host: name, clock, identity, address = identity.node }: SimProcessOptions): SimTransport {
    const host = this.#host(name);
    assert(!this.#processes.has(address), `network: ${address} is taken`);
    const transport = new SimTransport({ network: this, clock, host, address, identity });
    this.#hostsByAddress.set(address, host);
    this.#processes.set(address, transport);
    this.trace(() => `start ${address} boot ${identity.boot} on ${name}`);
    this.powerOn(name);
    return transport;
  }

  /** Kills a process but not its host. The host sends each peer a reset within `withinMs`, which may be lost. */
  kill(address: string, withinMs: number = 1): void {
    const dead = [...this.#transports()].filter((transport) => transport.address === address);
    this.trace(() => `kill ${address}`);
    for (const transport of dead) {
      for (const end of this.#killProcess(transport)) end.sendReset(this.#ports.random.fraction() * withinMs);
    }
    this.#reviewAll();
  }

  /**
   * Powers off a host and kills its processes. The host sends no packets until it is powered on again. It then resets
   * the connections that it had before.
   */
  powerOff(name: string): void {
    const host = this.#host(name);
    if (host.isPoweredOff) return;
    this.trace(() => `power off ${name}`);
    host.isPoweredOff = true;
    for (const transport of this.#transports()) if (transport.host === host) this.#killProcess(transport);
    this.#reviewAll();
  }

  powerOn(name: string): void {
    const host = this.#host(name);
    if (!host.isPoweredOff) return;
    this.trace(() => `power on ${name}`);
    host.isPoweredOff = false;
    this.#changed([...this.#allPaths()]);
  }

  /** Blocks all traffic between two sets of hosts, in both directions. */
  cut(one: readonly string[], other: readonly string[], kind: NetworkPartitionKind = 'stall'): HealableFault {
    return this.#impair(`cut (${kind})`, [one, '<>', other], (path) => path.cuts, { kind });
  }

  /** Blocks traffic from the hosts `from` to the hosts `to`, but not the other direction. */
  cutOneWay(from: readonly string[], to: readonly string[], kind: NetworkPartitionKind = 'stall'): HealableFault {
    return this.#impair(`cut (${kind})`, [from, '>', to], (path) => path.cuts, { kind });
  }

  /** Cuts these hosts off from all others. They can still reach each other. */
  isolate(names: readonly string[], kind: NetworkPartitionKind = 'stall'): HealableFault {
    const others = [...this.#hosts.keys()].filter((name) => !names.includes(name));
    return this.cut(names, others, kind);
  }

  /** Slows traffic between two sets of hosts, by default in both directions. */
  slow(
    one: readonly string[],
    other: readonly string[],
    slowness: Partial<LinkSlowdown>,
    way: '>' | '<>' = '<>',
  ): HealableFault {
    const slowed = { latencyFactor: 1, bandwidthFactor: 1, lossShare: 0, ...slowness };
    return this.#impair('slow', [one, way, other], (path) => path.slowed, slowed);
  }

  /** Heals all cuts and slow links. Hosts that are powered off stay off. */
  heal(): void {
    for (const fault of this.#faults) fault.heal();
  }

  /**
   * Resets the connections between two sets of hosts, optionally only those of one kind. Messages in flight may arrive
   * or be lost.
   */
  reset(one: readonly string[], other: readonly string[] = [...this.#hosts.keys()], kind?: ConnectionKind): void {
    this.trace(() => `reset ${one.join(' ')} <> ${other.join(' ')}`);
    for (const transport of this.#transports()) {
      if (!one.includes(transport.host.name)) continue;
      for (const end of transport.connections) {
        const there = end.farHost.name;
        if (other.includes(there) && (kind ?? end.kind) === end.kind) this.#resetOnce(end, one, other);
      }
    }
  }

  /** Records a trace event. This method, `release` and `dial` implement the `SimTransportDependencies` interface. */
  trace(text: () => string): void {
    this.#ports.trace?.event(this.#ports.scheduler.nowMs(), text());
  }

  release(transport: SimTransport): void {
    if (this.#processes.get(transport.address) === transport) this.#processes.delete(transport.address);
    if (transport.connections.size > 0) this.#leaving.add(transport);
    this.trace(() => `stop ${transport.address}`);
  }

  dial(from: SimTransport, address: string, kind: ConnectionKind, handler: ConnectionHandler): SimConnection {
    const host = this.#hostsByAddress.get(address);
    const [out, back] = [this.#path(from.host, host ?? from.host), this.#path(host ?? from.host, from.host)];
    const name = `${from.address}>${address} ${kind} #${++this.#dialed}`;
    // `target` finds the process that listens at the address. If the address is unknown now, `target` never finds one,
    // even if a process starts listening there later. That is because the network paths are already chosen above, and
    // for an unknown address they lead back to the caller's own host.
    const target = (): SimTransport | undefined => (host === undefined ? undefined : this.#processes.get(address));
    const end: SimConnection = new SimConnection(
      {
        owner: from,
        kind,
        name,
        random: this.#ports.random.fork(`connection ${name}`),
        out,
        back,
        isDialer: true,
        greeted: () => this.#greeted(from, dialed),
      },
      handler,
    );
    const dialed: ConnectAttempt = { end, out, back, target };
    if (from.isDead) {
      // A dead process cannot connect.
      end.die();
      return end;
    }
    from.adopt(end);
    this.trace(() => `${name} dials`);
    end.dial();
    // Send the first packet from a timer, so that it is delayed while the node's event loop is blocked.
    from.clock.setTimer(0, () => sendSyn(dialed));
    return end;
  }

  /**
   * The time at which the last packet delayed by a slow link arrives. This can be minutes after the link was healed.
   * Until then, the delayed packet holds up the later data of its connection.
   */
  get slowedUntilMs(): number {
    return Math.max(...[...this.#allPaths()].map((path) => path.slowedUntilMs));
  }

  /** Applies `effect` to the paths between two sets of hosts until it is healed. Loopback paths are never affected. */
  #impair<T>(
    what: string,
    [one, way, other]: readonly [readonly string[], '>' | '<>', readonly string[]],
    effects: (path: NetworkPath) => Set<T>,
    effect: T,
  ): HealableFault {
    const between = (from: readonly string[], to: readonly string[]): NetworkPath[] =>
      from.flatMap((a) => to.filter((b) => b !== a).map((b) => this.#path(this.#host(a), this.#host(b))));
    const paths = [...between(one, other), ...(way === '<>' ? between(other, one) : [])];
    const text = `${what} ${one.join(' ')} ${way} ${other.join(' ')}`;
    const fault: HealableFault = {
      heal: () => {
        if (!this.#faults.delete(fault)) return;
        this.trace(() => `heal ${text}`);
        for (const path of paths) effects(path).delete(effect);
        this.#changed(paths);
      },
    };
    this.trace(() => text);
    for (const path of paths) effects(path).add(effect);
    this.#faults.add(fault);
    this.#changed(paths);
    return fault;
  }

  #greeted(from: SimTransport, dialed: ConnectAttempt): void {
    answerHandshake(from, dialed, (there) => {
      const { end, out, back } = dialed;
      const name = `${end.name} taken`;
      const random = this.#ports.random.fork(`connection ${name}`);
      const greeted = (): void => end.open(there.identity);
      const parts = { owner: there, kind: end.kind, name, random, out: back, back: out, isDialer: false, greeted };
      const taken = new SimConnection(parts);
      there.adopt(taken);
      return taken;
    });
  }

  /**
   * Resets the connection of `end`, on behalf of a reset between the host sets `one` and `other`. The caller may pass
   * both ends of the same connection. In that case only the end that connected triggers the reset, so that it happens
   * once.
   */
  #resetOnce(end: SimConnection, one: readonly string[], other: readonly string[]): void {
    const isSeenTwice = one.includes(end.farHost.name) && other.includes(end.nearHost.name);
    if (!isSeenTwice || end.isDialer) end.injectReset();
  }

  #killProcess(transport: SimTransport): readonly SimConnection[] {
    if (this.#processes.get(transport.address) === transport) this.#processes.delete(transport.address);
    this.#leaving.delete(transport);
    return transport.die();
  }

  *#transports(): Iterable<SimTransport> {
    yield* this.#processes.values();
    for (const transport of this.#leaving) {
      if (transport.connections.size === 0) this.#leaving.delete(transport);
      else yield transport;
    }
  }

  #changed(paths: readonly NetworkPath[]): void {
    for (const path of paths) path.retransmitLost();
    this.#reviewAll();
  }

  #reviewAll(): void {
    for (const transport of this.#transports()) for (const end of transport.connections) end.scheduleFailureDetection();
  }

  #host(name: string): Host {
    const host = this.#hosts.get(name);
    assert(host !== undefined, `network: no host ${name}`);
    return host;
  }

  #path(from: Host, to: Host): NetworkPath {
    let paths = this.#paths.get(from);
    if (paths === undefined) {
      paths = new Map();
      this.#paths.set(from, paths);
    }
    let path = paths.get(to);
    if (path === undefined) {
      const { scheduler, random } = this.#ports;
      const world = { scheduler, settings: this.settings, random: random.fork(`path ${from.name}>${to.name}`) };
      path = new NetworkPath(world, from, to);
      paths.set(to, path);
    }
    return path;
  }

  *#allPaths(): Iterable<NetworkPath> {
    for (const paths of this.#paths.values()) yield* paths.values();
  }
}

/** Receives the events of a simulated network. Without a sink, no trace text is built. */
export interface TraceSink {
  /** Records one event. `timeMs` is simulated time. */
  event(timeMs: number, text: string): void;
}
