/** Keyspace events of an expired key, however its expiry is discovered. Redis 8.8 sends the same events. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ValueVersionToWrite, KeyReadResultView } from '@torc/node/store/views';
import { LAZY_EXPIRY_CASES } from '@torc/testkit/clients/lazy-expiry-cases';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';

/** Longer than the interval of background expiry. */
const SWEPT_MS = 2000;

class Listener {
  readonly world: RespWorld;
  readonly #client: PlainClient;
  readonly #subscriber: PlainClient;

  private constructor(world: RespWorld) {
    this.world = world;
    this.#client = new PlainClient(world);
    this.#subscriber = new PlainClient(world);
  }

  static async open(): Promise<Listener> {
    const listener = new Listener(await RespWorld.open());
    listener.#subscriber.send('PSUBSCRIBE __keyevent@0__:*');
    await listener.eventsOf(['CONFIG SET notify-keyspace-events AEnm'], 10);
    return listener;
  }

  async eventsOf(commands: readonly string[], withinMs: number): Promise<string> {
    const { replies } = this.#subscriber;
    replies.length = 0;
    if (commands.length > 0) this.#client.send(...commands);
    await this.world.scheduler.runFor(withinMs);
    return replies.map((reply) => /__:(\w+)/.exec(reply)?.[1]).join(' ');
  }
}

for (const { setup, commands, events } of LAZY_EXPIRY_CASES) {
  test(`after the key of ${setup} has expired, ${commands.join('; ')} sends the expected keyspace events`, async () => {
    const listener = await Listener.open();
    await listener.eventsOf([setup], 30);
    assert.equal(await listener.eventsOf(commands, 30), events);
    assert.equal(await listener.eventsOf([], SWEPT_MS), '');
  });
}

test('a hash whose last field expires sends the keyspace events hexpired and del', async () => {
  const listener = await Listener.open();
  await listener.eventsOf(['HSETEX k PX 10 FIELDS 1 f v'], 30);
  assert.equal(
    await listener.eventsOf(['HSETEX k PX 10 FIELDS 1 f v'], SWEPT_MS),
    'hexpired del new hset hexpire hexpired del',
  );
});

test('a key that has expired still gets its expired event if a compaction runs first', async () => {
  const listener = await Listener.open();
  await listener.eventsOf(['SET k v PX 10'], 30);
  assert.equal(await listener.eventsOf(['TORC.COMPACT'], SWEPT_MS), 'expired');
});

test("a rejected MSET on an expired key sends only that key's expired event", async () => {
  const listener = await Listener.open();
  await listener.eventsOf(['SET k v PX 10'], 30);
  assert.equal(await listener.eventsOf([`MSET k v ${'x'.repeat(70_000)} v`], SWEPT_MS), 'expired');
});

test("no expired event is sent if a key expires between a command's read and its overwrite", async () => {
  const listener = await Listener.open();
  const { keyspace, engine } = listener.world.node;
  await listener.eventsOf(['SET k v PX 60'], 30);
  const key = Buffer.from('k');
  const view = new KeyReadResultView();
  keyspace.prepare();
  assert.ok(keyspace.read(0, key, 0, 1, view));
  await listener.world.scheduler.runFor(100);
  engine.withLoaded(() => keyspace.write(0, key, 0, 1, new ValueVersionToWrite().value(key, 0, 1, 0)));
  assert.equal(await listener.eventsOf([], SWEPT_MS), '');
});
