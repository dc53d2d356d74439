/**
 * Tests that the "floor", a minimal server used as the benchmark's lower bound, really forwards, replicates and syncs.
 */
import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { keyNameOf } from '../load-connection.ts';
import { Pipeline } from '../resp-connection.ts';
import { BaselineNode } from './floor-node.ts';

const NODES = 5;
const VALUE_BYTES = 100;

class FakeSocket extends EventEmitter {
  readonly writableLength = 0;
  written = Buffer.alloc(0);

  setNoDelay(): void {}

  write(bytes: Buffer): void {
    this.written = Buffer.concat([this.written, bytes]);
  }

  /** Delivers the bytes in small chunks that split commands and messages. */
  receive(bytes: Buffer): void {
    for (let at = 0; at < bytes.length; at += 7) this.emit('data', bytes.subarray(at, at + 7));
  }
}

class FakeLog {
  synced = '';
  #appended = '';

  append(bytes: Buffer, start: number, end: number): void {
    this.#appended += bytes.toString('latin1', start, end);
  }

  sync(): void {
    this.synced = this.#appended;
  }
}

/** A cluster of `BaselineNode`s on fake sockets, with one client connected to node 0. */
class Floor {
  readonly client = new FakeSocket();
  readonly logs = Array.from({ length: NODES }, () => new FakeLog());
  readonly #sockets = this.logs.map(() => this.logs.map(() => new FakeSocket()));

  constructor() {
    for (const [index, log] of this.logs.entries()) {
      const node = new BaselineNode(log, VALUE_BYTES);
      for (let step = 1; step < NODES; step += 1)
        node.addPeer(this.#socket(index, (index + step) % NODES) as unknown as Socket);
      if (index === 0) node.addClient(this.client as unknown as Socket);
    }
  }

  /** Runs enough event-loop turns to deliver a forwarded command, an append, an acknowledgement and a reply. */
  async deliver(isUp: (from: number, to: number) => boolean): Promise<void> {
    for (let hop = 0; hop < 6; hop += 1) {
      await nextTurn();
      for (const from of this.logs.keys()) {
        for (const to of [...this.logs.keys()].filter((other) => isUp(from, other))) {
          this.#socket(to, from).receive(this.#socket(from, to).written);
          this.#socket(from, to).written = Buffer.alloc(0);
        }
      }
    }
  }

  #socket(from: number, to: number): FakeSocket {
    return this.#sockets[from]?.[to] as FakeSocket;
  }
}

test('the minimal baseline cluster answers a SET only after two nodes synced it, and stores it on three', async () => {
  let heldBack = 0;
  for (let key = 0; key < 8; key += 1) {
    const floor = new Floor();
    const replicaCount = (): number => floor.logs.filter(({ synced }) => synced.includes(keyNameOf(key))).length;
    floor.client.receive(new Pipeline('SET', 1, VALUE_BYTES, false).requestFor([key]));
    await floor.deliver((from, to) => from === 0 || to === 0);
    assert.equal(floor.client.written.toString(), replicaCount() >= 2 ? '+OK\r\n' : '');
    if (replicaCount() < 2) heldBack += 1;
    await floor.deliver(() => true);
    assert.equal(floor.client.written.toString(), '+OK\r\n');
    assert.equal(replicaCount(), 3);
  }
  assert.ok(heldBack > 0, 'no key had a leader that was cut off from both followers');
});

test('the minimal baseline cluster answers pipelined GETs in order, and only after its peers reply', async () => {
  const floor = new Floor();
  const pipeline = new Pipeline('GET', 40, VALUE_BYTES, false);
  floor.client.receive(pipeline.requestFor(Array.from({ length: 40 }, (_, key) => key)));
  await floor.deliver(() => false);
  assert.equal(floor.client.written.length, 0);
  await floor.deliver(() => true);
  assert.equal(pipeline.failuresIn(floor.client.written, floor.client.written.length), 0);
});
