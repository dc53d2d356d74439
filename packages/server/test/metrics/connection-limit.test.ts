/** Tests which connection of the metrics port is closed at the limit. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Closable, ConnectionLimit, MAX_CONNECTIONS } from '../../src/metrics/connection-limit.ts';

class FullPort {
  readonly limit = new ConnectionLimit();
  readonly connections: Closable[] = [];
  /** The indexes of the closed connections. */
  readonly closed: number[] = [];

  constructor() {
    while (this.connections.length < MAX_CONNECTIONS) this.connect();
  }

  connect(): void {
    const index = this.connections.length;
    const connection = { destroy: (): void => void this.closed.push(index) };
    this.connections.push(connection);
    this.limit.add(connection);
  }

  ask(index: number, answer: Promise<void>): Promise<void> {
    return this.limit.during(this.connections[index] as Closable, () => answer);
  }
}

const NEVER = new Promise<void>(() => {});

test('at the connection limit, the least recently used connection is closed', async () => {
  const port = new FullPort();
  await port.ask(0, Promise.resolve());
  port.connect();
  port.connect();
  assert.deepEqual(port.closed, [1, 2]);
});

test('at the connection limit, idle connections are closed rather than one with a pending request', () => {
  const port = new FullPort();
  void port.ask(0, NEVER);
  for (let count = 0; count < 3 * MAX_CONNECTIONS; count += 1) port.connect();
  assert.deepEqual([port.closed.length, port.closed.includes(0)], [3 * MAX_CONNECTIONS, false]);
});

test('at the connection limit, if all have a pending request, the longest-waiting connection is closed', () => {
  const port = new FullPort();
  for (let index = MAX_CONNECTIONS - 1; index >= 0; index -= 1) void port.ask(index, NEVER);
  port.connect();
  assert.deepEqual(port.closed, [MAX_CONNECTIONS - 1]);
});

test('a connection that closes before its answer no longer counts towards the limit', async () => {
  const port = new FullPort();
  const answered = port.ask(0, Promise.resolve());
  port.limit.remove(port.connections[0] as Closable);
  await answered;
  port.connect();
  assert.deepEqual(port.closed, []);
});
