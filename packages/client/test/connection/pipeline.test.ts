/** Tests one connection: reply order, limits, and the errors of pending requests when it ends. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import { ConnectionLost, DEFAULT_PIPELINE_LIMITS, Pipeline, PipelineFull } from '../../src/connection/pipeline.ts';
import { FakePlatform, type ReplyScript } from '../support/fake-platform.ts';

function requester(isOver = false): { isOver: boolean; isSent: boolean; onSend(): void } {
  return {
    isOver,
    isSent: false,
    onSend() {
      this.isSent = true;
    },
  };
}

function open(script: ReplyScript, limits = DEFAULT_PIPELINE_LIMITS): { platform: FakePlatform; pipeline: Pipeline } {
  const platform = new FakePlatform(script);
  return { platform, pipeline: new Pipeline(platform, 'a:1', limits, () => {}) };
}

it('replies are matched to pipelined requests in order', async () => {
  const { platform, pipeline } = open(([, n]) => `:${n}\r\n`);
  const asked = [1, 2, 3].map((n) => pipeline.ask(encodeRespCommand(['N', String(n)]), requester()));
  assert.deepEqual(await platform.drive(Promise.all(asked)), [1, 2, 3]);
});

it('a request is rejected at once while it would exceed the limit on pending requests or bytes', async () => {
  const { platform, pipeline } = open(([, n]) => `:${n}\r\n`, { requests: 2, bytes: 60 });
  const one = pipeline.ask(encodeRespCommand(['N', '1']), requester());
  const large = pipeline.ask(encodeRespCommand(['N', 'x'.repeat(60)]), requester());
  const two = pipeline.ask(encodeRespCommand(['N', '2']), requester());
  const third = pipeline.ask(encodeRespCommand(['N', '3']), requester());
  await Promise.all([assert.rejects(large, PipelineFull), assert.rejects(third, PipelineFull)]);
  assert.deepEqual(await platform.drive(Promise.all([one, two])), [1, 2]);
  assert.equal(await platform.drive(pipeline.ask(encodeRespCommand(['N', '4']), requester())), 4);
});

it('a request that is cancelled before it is sent is never sent', async () => {
  const { platform, pipeline } = open(([, n]) => `:${n}\r\n`);
  const gone = requester(true);
  const given = pipeline.ask(encodeRespCommand(['N', '1']), gone);
  const kept = pipeline.ask(encodeRespCommand(['N', '2']), requester());
  await assert.rejects(platform.drive(given), (error) => error instanceof ConnectionLost && !error.wasSent);
  assert.equal(await platform.drive(kept), 2);
  assert.equal(gone.isSent, false);
  assert.deepEqual(platform.seen, ['a:1 N 2']);
});

it("when the connection closes, each request's error says whether it had been sent", async () => {
  const { platform, pipeline } = open(() => 'SILENCE');
  const sent = requester();
  const first = pipeline.ask(encodeRespCommand(['N', '1']), sent);
  for (let turn = 0; turn < 10; turn += 1) await Promise.resolve();
  assert.equal(sent.isSent, true);
  pipeline.close();
  const second = pipeline.ask(encodeRespCommand(['N', '2']), requester());
  await assert.rejects(platform.drive(first), (error) => error instanceof ConnectionLost && error.wasSent);
  await assert.rejects(platform.drive(second), (error) => error instanceof ConnectionLost && !error.wasSent);
  await assert.rejects(pipeline.ask(encodeRespCommand(['N', '3']), requester()), ConnectionLost);
});

it('an unsolicited or malformed reply closes the connection', async () => {
  for (const reply of [':1\r\n:2\r\n', '?\r\n']) {
    const { platform, pipeline } = open(() => reply);
    await platform.drive(pipeline.ask(encodeRespCommand(['N']), requester()).catch(() => undefined));
    assert.equal(pipeline.hasEnded, true, reply);
  }
});

it('many requests of one turn are sent in growing batches, the first of them at once', async () => {
  const { platform, pipeline } = open(([, n]) => `:${n}\r\n`);
  await platform.drive(pipeline.ask(encodeRespCommand(['N', '0']), requester()));
  const requesters = Array.from({ length: 100 }, () => requester());
  const sentCounts = new Set<number>();
  const asked = requesters.map((one, n) => {
    const reply = pipeline.ask(encodeRespCommand(['N', String(n)]), one);
    sentCounts.add(requesters.filter(({ isSent }) => isSent).length);
    return reply;
  });
  assert.deepEqual([...sentCounts], [0, 16, 32, 64]);
  assert.deepEqual(await platform.drive(Promise.all(asked)), [...requesters.keys()]);
});
