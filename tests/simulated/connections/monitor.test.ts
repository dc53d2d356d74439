/** MONITOR shows each command once, shows no secret, and cannot fill the node's memory. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { coldValueOf } from '../../support/simulated-server/cold-keys.ts';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld, type RespWorldOptions } from '../../support/simulated-server/resp-world.ts';

class Watched {
  readonly world: RespWorld;
  readonly monitor: PlainClient;
  readonly client: PlainClient;

  private constructor(world: RespWorld) {
    this.world = world;
    this.monitor = new PlainClient(world);
    this.client = new PlainClient(world);
  }

  static async open(options?: RespWorldOptions): Promise<Watched> {
    return new Watched(await RespWorld.open(options));
  }

  async ask(client: PlainClient, ...commands: string[]): Promise<string[]> {
    const before = client.replies.length;
    client.send(...commands);
    assert.ok(await this.world.scheduler.runUntil(() => client.replies.length >= before + commands.length, 60_000));
    return client.replies.slice(before);
  }

  /** The lines that the monitor gets for these commands of the client, without their time. */
  async linesOf(...commands: string[]): Promise<string[]> {
    const before = this.monitor.replies.length;
    await this.ask(this.client, ...commands);
    await this.world.scheduler.runUntil(() => false, 10);
    return this.monitor.replies.slice(before).map((line) => line.replace(/^\d{10}\.\d{6} /, ''));
  }
}

test('MONITOR shows a command once, even if it waits for the disk', async () => {
  const watched = await Watched.open({ cruelty: 1, engine: { blockBytes: 256 } });
  await watched.ask(watched.client, ...Array.from({ length: 40 }, (_, n) => `SET k${n} ${coldValueOf(n)}`));
  await watched.world.scheduler.settle(watched.world.node.flush());
  await watched.ask(watched.monitor, 'MONITOR');
  assert.deepEqual(await watched.linesOf('GET k7', 'KEYS none'), [
    '[0 nowhere:1] "GET" "k7"',
    '[0 nowhere:1] "KEYS" "none"',
  ]);
});

test('MONITOR shows a script and then its commands, once each, even if the script is rerun internally', async () => {
  for (const always of [[], ['script-runs-long']] as const) {
    const watched = await Watched.open({ always, engine: { blockBytes: 256 } });
    await watched.ask(watched.client, 'SET cold 1');
    await watched.world.scheduler.settle(watched.world.node.flush());
    await watched.ask(watched.monitor, 'MONITOR');
    const script = "EVAL redis.call('PING');redis.call('GET','cold') 0";
    const names = async (...commands: string[]): Promise<string> =>
      (await watched.linesOf(...commands)).map((line) => /"(\w+)"/.exec(line)?.[1]).join(' ');
    assert.equal(await names(script), 'EVAL PING GET');
    assert.equal(await names('MULTI', script, 'EXEC'), 'MULTI EVAL PING GET EXEC');
  }
});

test('MONITOR shows no password', async () => {
  const watched = await Watched.open();
  await watched.ask(watched.monitor, 'MONITOR');
  const lines = await watched.linesOf(
    'ACL SETUSER u on >secret ~* +@all',
    'AUTH u secret',
    'HELLO 2 AUTH u secret',
    'MULTI',
    'CONFIG SET masterauth secret',
    'DISCARD',
    'ACL DRYRUN u AUTH secret',
    'COMMAND GETKEYS AUTH secret',
    'AUHT secret',
  );
  assert.equal(lines[0], '[0 nowhere:1] "AUTH" "(redacted)" "(redacted)"');
  assert.doesNotMatch(lines.join(), /secret/);
});

test('a long line is truncated, and a monitor that does not read is disconnected', async () => {
  const watched = await Watched.open();
  const { monitor, world } = watched;
  await watched.ask(monitor, 'MONITOR');
  const long = `EXISTS ${'k'.repeat(20_000)} next`;
  assert.match(
    (await watched.linesOf(long)).join(),
    /"k{16378}\.\.\. \(3622 more bytes\)" "\.\.\. \(1 more arguments\)"$/,
  );
  monitor.socket.stall();
  for (let round = 0; round < 12; round += 1) await watched.linesOf(...Array<string>(50).fill(long));
  assert.ok(monitor.socket.destroyed);
  assert.deepEqual(
    world.cuts.map(({ why }) => why),
    ['not-reading'],
  );
  assert.equal(world.server.info.monitors.any, false);
});

test('MONITOR needs permission to read every key, and ends if that is revoked', async () => {
  const watched = await Watched.open();
  const { client, monitor } = watched;
  await watched.ask(client, 'ACL SETUSER u on nopass +@all ~app:*');
  assert.match((await watched.ask(monitor, 'AUTH u x', 'MONITOR')).join(), /NOPERM .* read every key/);
  await watched.ask(client, 'ACL SETUSER u %R~* db=0');
  assert.match((await watched.ask(monitor, 'MONITOR')).join(), /NOPERM .* all databases/);
  await watched.ask(client, 'ACL SETUSER u alldbs');
  await watched.ask(monitor, 'MONITOR');
  assert.equal((await watched.linesOf('GET a')).length, 1);
  await watched.ask(client, 'ACL SETUSER u -monitor');
  assert.deepEqual(await watched.linesOf('GET b'), []);
  assert.ok(monitor.socket.destroyed);
});

test('RESET ends MONITOR', async () => {
  const watched = await Watched.open();
  assert.match((await watched.ask(watched.monitor, 'MONITOR', 'CLIENT INFO'))[1] ?? '', / flags=O /);
  await watched.ask(watched.monitor, 'RESET');
  await watched.linesOf('PING');
  assert.deepEqual(await watched.linesOf('PING'), []);
});
