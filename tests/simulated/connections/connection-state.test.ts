/** Takes a connection through its states on a standalone node. The ring's tests pass through `awaiting-ring`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EVENT_LOOP_TURN_BUDGET_MS } from '@torc/node/scheduling/turn-budget';
import { Connection } from '@torc/server/resp/connection';
import { type ConnectionState, checkedStateTransition } from '@torc/server/resp/connection/connection-state';
import { REPLY_FLUSH_THRESHOLD_BYTES } from '@torc/server/resp/connection/reply-output';
import { FakeSocket } from '../../support/simulated-server/fake-socket.ts';
import { encodeCommands, PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';

class ObservedClient {
  received = '';
  readonly socket = new FakeSocket({ highWaterMark: 1024, onSent: (bytes) => (this.received += bytes.toString()) });
  readonly connection: Connection;
  readonly world: RespWorld;

  constructor(world: RespWorld) {
    this.world = world;
    this.connection = new Connection(world.server, this.socket.asSocket(), 1000);
  }

  get state(): ConnectionState {
    return this.connection.flow.state;
  }

  /** The connection handles the commands before this returns. */
  send(...commands: string[]): void {
    this.socket.emit('data', encodeCommands(commands));
  }

  async receives(ending: string): Promise<void> {
    assert.ok(await this.world.scheduler.runUntil(() => this.received.endsWith(ending), 10_000), this.state);
  }

  async resumesAndAnswersPing(): Promise<void> {
    await this.receives('+PONG\r\n');
    assert.equal(this.state, 'running');
  }
}

async function connect(): Promise<ObservedClient> {
  return new ObservedClient(await RespWorld.open({ hasLedger: false }));
}

test('a connection stays paused until CLIENT PAUSE ends, even if resume() is called earlier', async () => {
  const client = await connect();
  client.send('CLIENT PAUSE 60000', 'PING');
  client.connection.resume();
  assert.equal(client.state, 'awaiting-work');
  client.world.server.info.pauses.unpause();
  await client.resumesAndAnswersPing();
});

test("a connection blocked in BLPOP resumes in the event-loop turn after another client's push", async () => {
  const client = await connect();
  client.send('BLPOP list 0', 'PING');
  assert.equal(client.state, 'blocked');
  new PlainClient(client.world).socket.emit('data', encodeCommands(['RPUSH list a']));
  assert.equal(client.state, 'awaiting-turn');
  await client.resumesAndAnswersPing();
});

test('a client that half-closes with unread replies still has all its commands run', async () => {
  const client = await connect();
  client.send(`SET large ${'x'.repeat(REPLY_FLUSH_THRESHOLD_BYTES)}`);
  await client.receives('+OK\r\n');
  client.socket.stall();
  client.send('GET large', 'GET large', 'GET large', 'PING');
  client.socket.emit('end');
  client.socket.drain();
  await client.receives('+PONG\r\n');
  assert.ok(await client.world.scheduler.runUntil(() => client.socket.writableEnded, 10_000));
});

test('a connection with a full reply buffer pauses until its client reads', async () => {
  const client = await connect();
  client.socket.stall();
  client.send(`ECHO ${'x'.repeat(REPLY_FLUSH_THRESHOLD_BYTES)}`, 'PING');
  assert.equal(client.state, 'awaiting-client');
  client.socket.drain();
  await client.resumesAndAnswersPing();
});

test('a connection pauses until its write commits if later replies have filled its reply buffer', async () => {
  const client = await connect();
  client.send('SET k v', `ECHO ${'x'.repeat(REPLY_FLUSH_THRESHOLD_BYTES)}`, 'PING');
  assert.equal(client.state, 'awaiting-commit');
  await client.resumesAndAnswersPing();
});

test('a connection that has run all its input pauses only when its next command arrives', async () => {
  const client = await connect();
  client.send('SET k v', `ECHO ${'x'.repeat(REPLY_FLUSH_THRESHOLD_BYTES)}`);
  assert.equal(client.state, 'running');
  client.send('PING');
  assert.equal(client.state, 'awaiting-commit');
  await client.resumesAndAnswersPing();
});

test("a connection pauses until the next event-loop turn once the current turn's time budget is spent", async () => {
  const client = await connect();
  const { clock, server } = client.world;
  server.info.stats.ran = () => clock.block(EVENT_LOOP_TURN_BUDGET_MS);
  client.send(...Array<string>(20).fill('ECHO a'), 'PING');
  assert.equal(client.state, 'awaiting-turn');
  await client.resumesAndAnswersPing();
});

test('at shutdown, a paused connection rejects its remaining commands and is not resumed', async () => {
  const client = await connect();
  client.send('CLIENT PAUSE 60000', 'PING');
  client.connection.closer.finish();
  await client.receives('retry on another node, or later\r\n');
  client.world.server.info.pauses.unpause();
  client.connection.resume();
  assert.equal(client.state, 'closing');
});

test('an illegal connection state transition throws an InvariantError', () => {
  assert.throws(() => checkedStateTransition('closing', 'running'), /^InvariantError: .* from closing to running/);
  assert.throws(() => checkedStateTransition('blocked', 'running'), /^InvariantError/);
  assert.throws(() => checkedStateTransition('awaiting-commit', 'blocked'), /^InvariantError/);
});
