/**
 * Adapts the simulated network to the transport conformance suite, and provides helpers for the tests in this folder.
 */
import { printableText } from '@torc/base/bytes';
import type { TransportFixture } from '@torc/testkit/conformance/transport-fixture';
import type { ConnectionHandler, PeerIdentity, Transport } from '@torc/base/ports/transport';
import { SimClock } from '../../src/clock.ts';
import { type HealableFault, SimNetwork } from '../../src/network/network.ts';
import { RELIABLE_NETWORK, UNRELIABLE_NETWORK, type NetworkSettings } from '../../src/network/settings.ts';
import { SimRandom } from '../../src/random.ts';
import { Scheduler } from '../../src/scheduler.ts';

export const SMALL_NETWORK_LIMITS: Partial<NetworkSettings> = {
  limits: {
    messageBytes: 96 * 1024,
    highWaterBytes: 64 * 1024,
    queueBytes: 256 * 1024,
    connectMs: 1500,
    silenceMs: 4000,
  },
  windowBytes: 32 * 1024,
  packetBytes: 8 * 1024,
  probeMs: 1000,
};

export interface TransportFixtureOptions {
  readonly isCruel?: boolean;
  /** A wrapper around the transport, used to plant a bug. */
  readonly wrap?: (transport: Transport) => Transport;
}

export function createTransportFixture(
  seed: number,
  { isCruel = false, wrap = same }: TransportFixtureOptions = {},
): TransportFixture {
  const base = isCruel ? UNRELIABLE_NETWORK : RELIABLE_NETWORK;
  const scheduler = new Scheduler();
  const network = new SimNetwork({ scheduler, random: new SimRandom(seed) }, { ...base, ...SMALL_NETWORK_LIMITS });
  const hosts: string[] = [];
  const held: HealableFault[] = [];
  return {
    isCalm: !isCruel,
    nowhere: 'nowhere',
    open(node, { clusterId = 'cluster', boot = 1, address = node, features } = {}) {
      if (!hosts.includes(address)) {
        network.addHost({ name: address });
        hosts.push(address);
      }
      const identity = identityOf(node, boot, clusterId, features);
      const clock = new SimClock(scheduler);
      return { transport: wrap(network.open({ host: address, clock, identity, address })), address };
    },
    until: (condition) => scheduler.runUntil(condition, 30_000),
    rest: () => scheduler.runFor(900),
    reset: () => network.reset(hosts, hosts),
    hold: () => void held.push(network.cut(hosts, hosts)),
    release: () => held.splice(0).forEach((cut) => cut.heal()),
    close: async () => {},
  };
}

export function identityOf(
  node: string,
  boot: number = 1,
  clusterId: string = 'cluster',
  features: readonly string[] = ['lz4'],
): PeerIdentity {
  return { clusterId, node, boot, formatNumber: 1, features };
}

/** A handler that logs each event as `name event`, including the start of each message. */
export function recordingHandler(log: string[], name: string): ConnectionHandler {
  return {
    opened: () => void log.push(`${name} opened`),
    received: (bytes, start, end) =>
      void log.push(`${name} got ${printableText(bytes, start, Math.min(end, start + 40))}`),
    drained: () => void log.push(`${name} drained`),
    closed: (reason) => void log.push(`${name} closed ${reason}`),
  };
}

function same(transport: Transport): Transport {
  return transport;
}
