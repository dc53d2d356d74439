/**
 * Tests a node with 10,000 idle connections and 100 misbehaving ones. Memory per connection stays within
 * `docs/reference/limits.md`, and other clients are served. A client that connects to a full server gets an error.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { after, before, describe, test } from 'node:test';
import { exchangeRawBytes } from '@torc/testkit/clients/raw-exchange';
import { infoNumber } from '@torc/testkit/clients/info';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { encodeCommandAsResp, RawRespClient } from '@torc/testkit/clients/raw-client';
import { ResidentMemoryMeter } from '@torc/testkit/processes/resident-memory-meter';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { pollNumberUntil } from '@torc/testkit/until';

const KIB = 1024;
const MIB = 1024 * KIB;
const MAX = Math.min(10_000, openFilesLimit() - 500);
const HOSTILE = 100;

/** The memory limit per idle connection, as published in `docs/reference/limits.md`. */
const IDLE_BYTES = 16 * KIB;

/** The total memory that the misbehaving clients may use, beyond that of the connections themselves. */
const HOSTILE_BYTES = 128 * MIB;

/** The ways in which a client misbehaves. Each function is called once per round, while other clients are served. */
const manners: readonly ((socket: Socket, round: number) => void)[] = [
  // Sends half of a command, then nothing.
  (socket, round) => round === 0 && socket.write('*3\r\n$3\r\nSET\r\n$4\r\nhalf\r\n$300000\r\nonly this'),
  // Declares huge lengths, and never sends the data.
  (socket, round) => round === 0 && socket.write('*1000000\r\n$17000000\r\n'),
  // Sends an unfinished command one byte at a time.
  (socket, round) => socket.write(round === 0 ? '*2\r\n$4\r\nECHO\r\n$1000000\r\n' : 'x'),
  // Requests many large replies, and reads none.
  (socket, round) => {
    if (round > 0) return;
    socket.pause();
    socket.write(Buffer.concat(Array.from({ length: 200 }, () => encodeCommandAsResp(['GET', 'large']))));
  },
];

describe('a node with 10,000 connections', { skip: skipUnlessTorc }, () => {
  let torc: TorcProcess;
  let other: RawRespClient;
  const sockets = new Set<Socket>();
  let vanished = 0;

  async function open(): Promise<Socket> {
    const socket = connect({ host: '127.0.0.1', port: torc.port });
    socket.on('error', () => socket.destroy());
    socket.on('close', () => sockets.delete(socket));
    await once(socket, 'connect');
    sockets.add(socket);
    return socket;
  }

  before(async () => {
    torc = await TorcProcess.start('--max-connections', String(MAX));
    other = await RawRespClient.connect(torc.port);
    assert.equal(await other.command('SET', 'large', Buffer.alloc(MIB, 'v')), 'OK');
  });
  after(async () => {
    for (const socket of sockets) socket.destroy();
    await torc.remove();
  });

  test('idle and misbehaving connections use bounded memory, and other clients are served', async () => {
    const resident = new ResidentMemoryMeter(torc.pid);
    const idle = MAX - HOSTILE - 10;
    for (let n = 0; n < idle; n += 100)
      await Promise.all(Array.from({ length: Math.min(100, idle - n) }, () => open()));
    await pollNumberUntil('all are connected', 30_000, clients, (count) => count === idle + 1);
    const each = resident.grownBytes / idle;
    assert.ok(each <= IDLE_BYTES, `an idle connection costs ${Math.round(each / KIB)} KiB`);

    const crowd = new ResidentMemoryMeter(torc.pid);
    const hostile = await Promise.all(Array.from({ length: HOSTILE }, () => open()));
    for (let round = 0; round < 200; round += 1) {
      for (const [n, socket] of hostile.entries()) manners[n % manners.length]?.(socket, round);
      // This client connects, and resets its connection in the middle of a command name.
      const visitor = await open();
      visitor.write('*2\r\n$3\r\nGE', () => visitor.resetAndDestroy());
      vanished += 1;
      assert.equal(await other.command('SET', 'round', String(round)), 'OK');
      assert.deepEqual(await other.command('GET', 'round'), Buffer.from(String(round)));
    }
    const grown = Math.round(crowd.peakGrownBytes / MIB);
    assert.ok(crowd.peakGrownBytes <= HOSTILE_BYTES, `hostile connections cost ${grown} MiB`);
    assert.equal(await other.command('EXISTS', 'half'), 0);
  });

  test('at the connection limit, new clients are rejected until an existing one disconnects', async () => {
    await pollNumberUntil('visitors are forgotten', 30_000, clients, (count) => count === sockets.size + 1);
    while (sockets.size + 1 < MAX) await open();
    await pollNumberUntil('the server is full', 30_000, clients, (count) => count === MAX);
    const before = await infoNumber(other, 'rejected_connections');
    for (let n = 0; n < 3; n += 1) {
      assert.deepEqual(await exchangeRawBytes(torc.port, ''), {
        answer: '-ERR max number of clients reached\r\n',
        ended: 'closed',
      });
    }
    assert.equal(await infoNumber(other, 'rejected_connections'), before + 3);
    for (const socket of [...sockets].slice(0, 5)) socket.destroy();
    await pollNumberUntil('some have gone', 30_000, clients, (count) => count < MAX);
    using next = await RawRespClient.connect(torc.port);
    assert.equal(await next.command('PING'), 'PONG');
  });

  test('buffer memory is released when the clients disconnect', async () => {
    assert.ok(vanished > 0);
    for (const socket of sockets) socket.destroy();
    await pollNumberUntil('connections are given back', 60_000, clients, (count) => count === 1);
    // The remaining client keeps a small buffer for commands that arrive in fragments.
    assert.ok((await infoNumber(other, 'mem_clients_normal')) <= 4 * KIB);
  });

  const clients = (): Promise<number> => infoNumber(other, 'connected_clients');
});

/** Returns the hard limit on open files. The runtime raises its soft limit to that value. */
function openFilesLimit(): number {
  const found = /^Max open files\s+\S+\s+(\d+)/m.exec(readFileSync('/proc/self/limits', 'latin1'));
  return found === null ? Infinity : Number(found[1]);
}
