/** Tests that a busy event loop still empties the kernel's queue of new connections. */
import assert from 'node:assert/strict';
import { connect, type Socket } from 'node:net';
import { test } from 'node:test';
import { ClientPortListeners } from '../../src/net/client-ports.ts';
import { SystemClock } from '../../src/ports/clock-system.ts';

const CONNECTIONS = 128;

test('many queued connections are accepted in each turn, but not all of them', async (t) => {
  const clock = new SystemClock();
  const accepted: Socket[] = [];
  const ports = new ClientPortListeners(
    clock,
    { host: '127.0.0.1', port: 0 },
    { freeSlots: () => CONNECTIONS, take: (socket) => accepted.push(socket), refuse: () => assert.fail() },
  );
  const { port } = await ports.listen();
  const clients = Array.from({ length: CONNECTIONS }, () => connect(port, '127.0.0.1').on('error', () => {}));
  t.after(async () => {
    for (const socket of [...accepted, ...clients]) socket.destroy();
    await ports.close();
    clock.close();
  });
  const acceptedByTurn = new Set<number>();
  while (accepted.length < CONNECTIONS) {
    await new Promise<void>((resolve) => clock.onTurnEnd(resolve));
    acceptedByTurn.add(accepted.length);
  }
  assert.ok(acceptedByTurn.size >= 4 && acceptedByTurn.size <= 16, `it took ${acceptedByTurn.size} turns`);
});
