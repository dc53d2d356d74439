/**
 * A few hosts with one process each, for tests of single faults. Every process accepts connections and logs its events.
 */
import type { Connection, ConnectionHandler, ConnectionKind } from '@torc/base/ports/transport';
import { asciiBytes } from '@torc/base/bytes';
import { SimClock } from '../../src/clock.ts';
import { type HostOptions, SimNetwork, type TraceSink } from '../../src/network/network.ts';
import type { NetworkSettings } from '../../src/network/settings.ts';
import type { SimTransport } from '../../src/network/transport.ts';
import { SimRandom } from '../../src/random.ts';
import { Scheduler } from '../../src/scheduler.ts';
import { identityOf, recordingHandler } from './fixtures.ts';

export interface TestNetworkOptions {
  readonly seed?: number;
  readonly settings?: Partial<NetworkSettings>;
  readonly trace?: TraceSink;
}

export class TestNetwork {
  readonly scheduler: Scheduler = new Scheduler();
  readonly network: SimNetwork;
  /** The events, such as `a opened` or `b< got hello`. A `<` marks the accepting side. */
  readonly log: string[] = [];
  /** The virtual time of each entry in `log`. */
  readonly times: number[] = [];
  readonly clocks: Map<string, SimClock> = new Map();
  readonly transports: Map<string, SimTransport> = new Map();
  readonly taken: Connection[] = [];

  constructor(hosts: readonly (string | HostOptions)[], { seed = 1, settings = {}, trace }: TestNetworkOptions = {}) {
    const random = new SimRandom(seed).fork('network');
    const ports = { scheduler: this.scheduler, random, ...(trace === undefined ? {} : { trace }) };
    this.network = new SimNetwork(ports, settings);
    for (const host of hosts) {
      const options = typeof host === 'string' ? { name: host } : host;
      this.network.addHost(options);
      this.start(options.name);
    }
  }

  /** Starts a process on the host `name`. The process has the same name as its host. */
  start(name: string, boot: number = 1): void {
    const clock = new SimClock(this.scheduler);
    const transport = this.network.open({ host: name, clock, identity: identityOf(name, boot) });
    transport.listen((connection) => {
      this.taken.push(connection);
      return this.#handler(`${name}<`);
    });
    this.clocks.set(name, clock);
    this.transports.set(name, transport);
  }

  /** Kills the process and its clock, like `kill -9`. */
  kill(name: string): void {
    this.clocks.get(name)?.kill();
    this.network.kill(name);
  }

  dial(from: string, to: string, kind: ConnectionKind = 'urgent'): Connection {
    const transport = this.transports.get(from);
    if (transport === undefined) throw new RangeError(`no process ${from}`);
    return transport.connect(to, kind, this.#handler(from));
  }

  /** Returns the events logged since the last call. */
  takeEvents(): string[] {
    this.times.length = 0;
    return this.log.splice(0);
  }

  /** Returns the time of that event, in virtual milliseconds. */
  timeOf(row: string): number {
    const time = this.times[this.log.indexOf(row)];
    if (time === undefined) throw new RangeError(`nobody heard "${row}": ${this.log.join(', ')}`);
    return time;
  }

  async until(row: string, limitMs: number = 60_000): Promise<void> {
    if (await this.scheduler.runUntil(() => this.log.includes(row), limitMs)) return;
    throw new RangeError(`nobody heard "${row}": ${this.log.join(', ')}`);
  }

  #handler(name: string): ConnectionHandler {
    const { log, times, scheduler } = this;
    const inner = recordingHandler(log, name);
    const timed = (call: () => void): void => {
      call();
      times.push(scheduler.nowMs());
    };
    return {
      opened: () => timed(() => inner.opened()),
      received: (bytes, start, end) => timed(() => inner.received(bytes, start, end)),
      drained: () => timed(() => inner.drained()),
      closed: (reason) => timed(() => inner.closed(reason)),
    };
  }
}

export function sendText(connection: Connection, text: string): void {
  const bytes = asciiBytes(text);
  connection.send(bytes, 0, bytes.length);
}
