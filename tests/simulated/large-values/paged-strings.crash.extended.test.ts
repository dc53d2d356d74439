/** Crashes a node at every disk operation while a string moves into pages, is changed, and is replaced. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { checkCollections } from '@torc/node/collector/check-collections';
import type { DiskImage } from '@torc/sim/disk/disk';
import { FORMAT_VERSION_OF_RELEASE_0_4 } from '@torc/storage/commit-log/frame';
import { UNSYNCED_DATA_LOSS_MODES } from '@torc/sim/disk/loss';
import { type Operation, OperationLog } from '@torc/sim/disk/operations';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld, type RespWorldOptions } from '../../support/simulated-server/resp-world.ts';

const WHOLE = 'abcdefg'.repeat(20_000);

function overwritten(text: string, offset: number, part: string): string {
  return text.slice(0, offset) + part + text.slice(offset + part.length);
}

/** Each command, with its effect on the string. */
const STEPS: readonly (readonly [string, (text: string) => string])[] = [
  [`SET k ${WHOLE}`, () => WHOLE],
  ['SETRANGE k 2046 first', (text) => overwritten(text, 2046, 'first')],
  ['SETRANGE k 2047 patch', (text) => overwritten(text, 2047, 'patch')],
  ['EXPIRE k 100000', (text) => text],
  [`APPEND k ${'z'.repeat(5000)}`, (text) => text + 'z'.repeat(5000)],
  ['SETRANGE k 2045 again', (text) => overwritten(text, 2045, 'again')],
  ['SET k short', () => 'short'],
];

/** The string before the first step, and after each one. */
const STATES = STEPS.reduce((states, [, effect]) => [...states, effect(states.at(-1) as string)], ['nothing']);

/** The string moves in slices, so its pages are stored in several entries before its head. */
const OPTIONS: RespWorldOptions = {
  hasLedger: false,
  always: ['command-runs-long', 'tiny-slices'],
  engine: { memtableBytes: 256 * 1024, segmentBytes: 256 * 1024 },
};

interface Crash {
  readonly image: DiskImage;
  readonly answered: number;
  readonly where: string;
}

/** Runs the steps, and returns the disk as a crash before each operation would leave it, in each mode of loss. */
async function enumerateCrashes({ mock }: TestContext, world: RespWorld): Promise<Crash[]> {
  const { disk, scheduler } = world;
  const client = new PlainClient(world);
  const crashes: Crash[] = [];
  const enter = Reflect.get(OperationLog.prototype, 'enter');
  const hook = mock.method(OperationLog.prototype, 'enter', function (this: OperationLog, operation: Operation) {
    for (const loss of UNSYNCED_DATA_LOSS_MODES) {
      const where = `operation ${disk.operations + 1} (${operation.kind} ${operation.path}), ${loss}`;
      crashes.push({ image: disk.snapshot(loss, where), answered: client.replies.length, where });
    }
    return enter.call(this, operation);
  });
  for (const [at, [command]] of STEPS.entries()) {
    client.send(command);
    assert.ok(await scheduler.runUntil(() => client.replies.length > at, 10_000));
  }
  await scheduler.runFor(300);
  hook.mock.restore();
  return crashes;
}

test('after a crash at any disk operation, a string has all acknowledged changes, and no page is left over', async (t) => {
  const original = await RespWorld.open(OPTIONS);
  const crashes = await enumerateCrashes(t, original);
  const branches = ['string: moved into pages', 'string: changed in pages', 'command: stores pages before its head'];
  for (const branch of [...branches, 'memtable-flushed', 'collector: pages freed']) {
    assert.ok(original.probe.counts.has(branch), branch);
  }
  const seen = new Set<string>();
  for (const { image, answered, where } of crashes) {
    const world = await RespWorld.open({ hasLedger: false, disk: { image } });
    const client = new PlainClient(world);
    client.send('GET k');
    await world.scheduler.runFor(2000);
    const [text = ''] = client.replies;
    assert.ok(STATES.slice(answered, answered + 2).includes(text), `${where}: ${text.slice(0, 100)}`);
    const { broken, unreachable, collections } = checkCollections(world.node.engine);
    assert.deepEqual([...broken, ...unreachable], [], where);
    if (collections > 0) assert.equal(world.node.engine.formatVersion, FORMAT_VERSION_OF_RELEASE_0_4, where);
    seen.add(text);
  }
  assert.deepEqual(seen, new Set(STATES));
  t.diagnostic(`${crashes.length} crashes`);
});
