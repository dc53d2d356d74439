/**
 * Fixtures that run the transport conformance suite over TCP sockets and over in-memory queues. TCP connections pass
 * through a relay, which can delay all traffic or break all connections.
 */
import type { TransportFixture } from '@torc/testkit/conformance/transport-fixture';
import type { PeerIdentity, Transport, TransportLimits } from '@torc/base/ports/transport';
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '@torc/testkit/until';
import { SystemClock } from '../../src/ports/clock-system.ts';
import { MemoryNetwork } from '../../src/ports/transport-memory.ts';
import { PeerPort, tcpTransport } from '../../src/ports/transport-tcp.ts';
import { DelayingRelay } from './delaying-relay.ts';

export const SMALL_LIMITS: TransportLimits = {
  messageBytes: 96 * 1024,
  highWaterBytes: 64 * 1024,
  queueBytes: 256 * 1024,
  connectMs: 900,
  silenceMs: 1200,
};

/** Timeout for expected events. It is long enough to expire only if the event never happens. */
const PATIENCE_MS = 60_000;
const REST_MS = 60;
/** The number of peer ports to open, which is more than any test case uses. */
const PLACES = 6;

export function identityOf(
  node: string,
  boot: number = 1,
  clusterId: string = 'cluster',
  features: readonly string[] = ['lz4'],
): PeerIdentity {
  return { clusterId, node, boot, formatNumber: 1, features };
}

export async function tcpFixture(): Promise<TransportFixture> {
  const clock = new SystemClock();
  const ports = Array.from({ length: PLACES }, () => new PeerPort({ host: '127.0.0.1', port: 0 }));
  const targets = await Promise.all(ports.map((port) => port.bound));
  const relays = await Promise.all(targets.map(() => DelayingRelay.open()));
  const nobody = await closedPort();
  const opened: Transport[] = [];
  const relayOf = new Map<string, DelayingRelay>();
  return {
    isCalm: true,
    nowhere: 'nowhere',
    open(node, { clusterId = 'cluster', boot = 1, address = node, features } = {}) {
      const place = opened.length;
      const relay = relayOf.get(address) ?? relays[relayOf.size];
      assert.ok(relay !== undefined, 'a place for every node');
      relayOf.set(address, relay);
      relay.target = targets[place] as number;
      const transport = tcpTransport({
        clock,
        identity: identityOf(node, boot, clusterId, features),
        address,
        port: ports[place] as PeerPort,
        book: (other) => ({ host: '127.0.0.1', port: relayOf.get(other)?.port ?? nobody }),
        limits: SMALL_LIMITS,
      });
      opened.push(transport);
      return { transport, address };
    },
    until: holdsInTime,
    rest: () => sleep(REST_MS),
    reset: () => relays.forEach((relay) => relay.reset()),
    hold: () => relays.forEach((relay) => relay.hold()),
    release: () => relays.forEach((relay) => relay.release()),
    close: async () => {
      for (const relay of relays) relay.release();
      await Promise.all(opened.map((transport) => transport.close()));
      for (const port of ports) port.close();
      for (const relay of relays) relay.close();
      clock.close();
    },
  };
}

export async function memoryFixture(): Promise<TransportFixture> {
  const clock = new SystemClock();
  const network = new MemoryNetwork();
  const opened: Transport[] = [];
  return {
    isCalm: true,
    nowhere: 'nowhere',
    open(node, { clusterId = 'cluster', boot = 1, address = node, features } = {}) {
      const transport = network.open({
        clock,
        identity: identityOf(node, boot, clusterId, features),
        address,
        limits: SMALL_LIMITS,
      });
      opened.push(transport);
      return { transport, address };
    },
    until: holdsInTime,
    rest: () => sleep(REST_MS),
    reset: () => network.reset(),
    hold: () => network.hold(),
    release: () => network.release(),
    close: async () => {
      network.release();
      await Promise.all(opened.map((transport) => transport.close()));
      clock.close();
    },
  };
}

/** Resolves to `false` on a timeout, as the conformance suite expects. */
function holdsInTime(condition: () => boolean): Promise<boolean> {
  return until('the condition holds', PATIENCE_MS, condition).catch(condition);
}

/** Returns a port with no listener, by binding a free port and closing it. */
async function closedPort(): Promise<number> {
  const port = new PeerPort({ host: '127.0.0.1', port: 0 });
  const number = await port.bound;
  port.close();
  return number;
}
