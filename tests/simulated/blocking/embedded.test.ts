/** Blocking commands without a connection, as the library runs them on an embedded node. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DecodingReplyBuffer } from '@torc/commands/embedded/decoding-reply-buffer';
import { EmbeddedCommands } from '@torc/commands/embedded/embedded-commands';
import { startEmbeddedHost } from '@torc/commands/embedded/embedded-host';
import { composeNode } from '@torc/node/compose';
import { DEFAULT_NODE_OPTIONS } from '@torc/node/options';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import { SimClock } from '@torc/sim/clock';
import { bytesToText } from '@torc/sim/cluster/buckets';
import { SimDisk } from '@torc/sim/disk/disk';
import { SimCoverageAndFaultProbe } from '@torc/sim/probe';
import { SimRandom } from '@torc/sim/random';
import { createEnginePorts } from '@torc/sim/runs/engine-setup';
import { Scheduler } from '@torc/sim/scheduler';
import { SimScriptWorkers } from '@torc/sim/script-workers';

const ENGINE = { ...DEFAULT_NODE_OPTIONS.engine, segmentBytes: 256 * 1024, reserveBytes: 64 * 1024 };

function shown(reply: Reply): string {
  if (reply instanceof ErrorReply) return reply.text;
  if (reply instanceof Uint8Array) return bytesToText(reply);
  return Array.isArray(reply) ? reply.map(shown).join(' ') : JSON.stringify(reply);
}

test('an embedded BLPOP waits until a push, its timeout, an abort or the shutdown of the node', async () => {
  const [scheduler, random] = [new Scheduler(), new SimRandom('embedded')];
  const clock = new SimClock(scheduler, { wallStartMs: 1_800_000_000_000 });
  const disk = new SimDisk({ clock, random: random.fork('disk') });
  const ports = createEnginePorts({ clock, disk, random, probe: new SimCoverageAndFaultProbe({ random, cruelty: 0 }) });
  let durable = (_batch: number): void => {};
  const listener = {
    durable: (batch: number) => durable(batch),
    refused: () => assert.fail('refused'),
    stopped: assert.fail,
  };
  const node = await scheduler.settle(composeNode(ports, listener, { ...DEFAULT_NODE_OPTIONS, engine: ENGINE }));
  const host = startEmbeddedHost(node, ports, new SimScriptWorkers(clock, random));
  const commands = new EmbeddedCommands(host, new DecodingReplyBuffer());
  durable = (batch) => host.batches.durable(batch);
  const aborts: (() => void)[] = [];
  const ask = async (line: string): Promise<string> => {
    const caller = {
      leftMs: 60_000,
      mayHaveTakenEffect: false,
      check() {},
      whenInterrupted: (cut: () => void) => aborts.push(cut),
    };
    return shown(await commands.ask(line.split(' '), 0, 'quorum', caller));
  };

  const [aborted, served, stopped] = [ask('BLPOP list 0'), ask('BLPOP list 0'), ask('BLPOP list 0')];
  const beganMs = scheduler.nowMs();
  assert.equal(await scheduler.settle(ask('BLPOP list 2.5')), 'null');
  assert.equal(Math.round(scheduler.nowMs() - beganMs), 2500);
  aborts[0]?.();
  assert.deepEqual(await scheduler.settle(Promise.all([ask('RPUSH list a'), aborted, served])), [
    '1',
    'null',
    'list a',
  ]);
  await scheduler.settle(node.close());
  assert.match(await stopped, /^UNAVAILABLE the node is stopping/);
});
