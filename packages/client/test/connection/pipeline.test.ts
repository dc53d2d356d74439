/** Tests one connection: reply order, limits, and the errors of pending requests when it ends. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { commandBytes } from '@torc/wire/resp/command-bytes';
import { ConnectionLost, DEFAULT_PIPELINE_LIMITS, Pipeline, PipelineFull } from '../../src/connection/pipeline.ts';
import { FakeMachine, type Script } from '../support/fake-machine.ts';

function asker(isOver = false): { isOver: boolean; hasLeft: boolean; leaves(): void } {
  return {
    isOver,
    hasLeft: false,
    leaves() {
      this.hasLeft = true;
    },
  };
}

function open(script: Script, limits = DEFAULT_PIPELINE_LIMITS): { machine: FakeMachine; pipeline: Pipeline } {
  const machine = new FakeMachine(script);
  return { machine, pipeline: new Pipeline(machine, 'a:1', limits, () => {}) };
}

it('replies are matched to pipelined requests in order', async () => {
  const { machine, pipeline } = open(([, n]) => `:${n}\r\n`);
  const asked = [1, 2, 3].map((n) => pipeline.ask(commandBytes(['N', String(n)]), asker()));
  assert.deepEqual(await machine.drive(Promise.all(asked)), [1, 2, 3]);
});

it('a request over the count or byte limit is rejected at once, until replies free capacity', async () => {
  const { machine, pipeline } = open(([, n]) => `:${n}\r\n`, { requests: 2, bytes: 60 });
  const one = pipeline.ask(commandBytes(['N', '1']), asker());
  const large = pipeline.ask(commandBytes(['N', 'x'.repeat(60)]), asker());
  const two = pipeline.ask(commandBytes(['N', '2']), asker());
  const third = pipeline.ask(commandBytes(['N', '3']), asker());
  await Promise.all([assert.rejects(large, PipelineFull), assert.rejects(third, PipelineFull)]);
  assert.deepEqual(await machine.drive(Promise.all([one, two])), [1, 2]);
  assert.equal(await machine.drive(pipeline.ask(commandBytes(['N', '4']), asker())), 4);
});

it('a request that is cancelled before it is sent is never sent', async () => {
  const { machine, pipeline } = open(([, n]) => `:${n}\r\n`);
  const gone = asker(true);
  const given = pipeline.ask(commandBytes(['N', '1']), gone);
  const kept = pipeline.ask(commandBytes(['N', '2']), asker());
  await assert.rejects(machine.drive(given), (error) => error instanceof ConnectionLost && !error.hadLeft);
  assert.equal(await machine.drive(kept), 2);
  assert.equal(gone.hasLeft, false);
  assert.deepEqual(machine.seen, ['a:1 N 2']);
});

it("when the connection closes, each request's error says whether it had been sent", async () => {
  const { machine, pipeline } = open(() => 'SILENCE');
  const sent = asker();
  const first = pipeline.ask(commandBytes(['N', '1']), sent);
  for (let turn = 0; turn < 10; turn += 1) await Promise.resolve();
  assert.equal(sent.hasLeft, true);
  pipeline.close();
  const second = pipeline.ask(commandBytes(['N', '2']), asker());
  await assert.rejects(machine.drive(first), (error) => error instanceof ConnectionLost && error.hadLeft);
  await assert.rejects(machine.drive(second), (error) => error instanceof ConnectionLost && !error.hadLeft);
  await assert.rejects(pipeline.ask(commandBytes(['N', '3']), asker()), ConnectionLost);
});

it('an unsolicited or malformed reply closes the connection', async () => {
  for (const reply of [':1\r\n:2\r\n', '?\r\n']) {
    const { machine, pipeline } = open(() => reply);
    await machine.drive(pipeline.ask(commandBytes(['N']), asker()).catch(() => undefined));
    assert.equal(pipeline.hasEnded, true, reply);
  }
});
