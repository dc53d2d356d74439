/** Tests the in-memory network when a link between two of three nodes is cut and restored, and when a node vanishes. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { Connection, ConnectionHandler } from '@torc/base/ports/transport';
import { until } from '@torc/testkit/until';
import { SystemClock } from '../../src/ports/clock-system.ts';
import { MemoryNetwork } from '../../src/ports/transport-memory.ts';
import { identityOf, SMALL_LIMITS } from './conformance-fixtures.ts';

interface Ends {
  readonly log: string[];
  readonly handler: ConnectionHandler;
}

function ends(): Ends {
  const log: string[] = [];
  const handler = {
    opened: () => void log.push('opened'),
    received: (bytes: Uint8Array, start: number, end: number) =>
      void log.push(String(Buffer.from(bytes.slice(start, end)))),
    drained: () => {},
    closed: (reason: string) => void log.push(`closed ${reason}`),
  };
  return { log, handler };
}

function send(connection: Connection, text: string): void {
  const bytes = Buffer.from(text);
  connection.send(bytes, 0, bytes.length);
}

async function comes(condition: () => boolean): Promise<void> {
  await until(condition.toString(), 60_000, condition);
}

async function three(
  work: (parts: {
    network: MemoryNetwork;
    dial: (from: string, to: string) => Promise<{ connection: Connection; near: Ends; far: Ends }>;
    clocks: Map<string, SystemClock>;
  }) => Promise<void>,
): Promise<void> {
  const network = new MemoryNetwork();
  const clocks = new Map(['a', 'b', 'c'].map((name) => [name, new SystemClock()]));
  const accepted = new Map<string, Ends[]>();
  const transports = new Map(
    [...clocks].map(([name, clock]) => {
      const transport = network.open({ clock, address: name, identity: identityOf(name), limits: SMALL_LIMITS });
      const taken: Ends[] = [];
      accepted.set(name, taken);
      transport.listen(() => {
        const end = ends();
        taken.push(end);
        return end.handler;
      });
      return [name, transport];
    }),
  );
  const dial = async (from: string, to: string): Promise<{ connection: Connection; near: Ends; far: Ends }> => {
    const near = ends();
    const before = accepted.get(to)?.length ?? 0;
    const connection = transports.get(from)?.connect(to, 'urgent', near.handler) as Connection;
    await comes(() => near.log.length > 0 && (accepted.get(to)?.length ?? 0) > before);
    return { connection, near, far: accepted.get(to)?.at(-1) as Ends };
  };
  try {
    await work({ network, dial, clocks });
  } finally {
    for (const [name, transport] of transports) if (!network.isGone(name)) await transport.close();
    for (const clock of clocks.values()) clock.close();
  }
}

it('messages on a cut link arrive once it is restored, and other links are unaffected', () =>
  three(async ({ network, dial }) => {
    const cut = await dial('a', 'b');
    const other = await dial('a', 'c');
    network.partition('b', 'a');
    send(cut.connection, 'held');
    send(other.connection, 'through');
    await comes(() => other.far.log.includes('through'));
    assert.deepEqual(cut.far.log, ['opened']);
    network.heal('a', 'b');
    await comes(() => cut.far.log.includes('held'));
  }));

it('a lasting network partition closes the connection with a timeout at both ends', () =>
  three(async ({ network, dial }) => {
    const { near, far } = await dial('a', 'b');
    network.partition('a', 'b');
    await comes(() => near.log.includes('closed timed-out') && far.log.includes('closed timed-out'));
  }));

it('killing a node resets its connections at its peers, and delivers no event to the node itself', () =>
  three(async ({ network, dial, clocks }) => {
    const opened = await dial('a', 'b');
    const taken = await dial('c', 'a');
    network.killNode('a');
    clocks.get('a')?.close();
    await comes(() => opened.far.log.includes('closed reset') && taken.near.log.includes('closed reset'));
    assert.deepEqual(opened.near.log, ['opened']);
    assert.deepEqual(taken.far.log, ['opened']);
  }));
