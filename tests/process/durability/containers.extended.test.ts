/**
 * Tests two containers that share a data directory. The second node is refused while the first is alive. If the first
 * was presumed dead and lost the directory, it stops answering.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { Container, containersUnavailable } from '@torc/testkit/processes/container';
import { isTestingRedis } from '@torc/testkit/processes/launch';
import { RawRespClient } from '@torc/testkit/clients/raw-client';

const skip = isTestingRedis ? 'a promise of Torc, and the server under test is Redis' : containersUnavailable;

interface Place {
  readonly folder: string;
  readonly keep: (container: Promise<Container>) => Promise<Container>;
}

function placeFor(context: TestContext): Place {
  const folder = mkdtempSync(join(tmpdir(), 'torc-containers-'));
  const kept: Container[] = [];
  context.after(async () => {
    await Promise.all(kept.map((container) => container.remove()));
    rmSync(folder, { recursive: true });
  });
  const keep = async (started: Promise<Container>): Promise<Container> => {
    const container = await started;
    kept.push(container);
    return container;
  };
  return { folder, keep };
}

test('a second container cannot open a data directory in use, and the first container loses no data', {
  skip,
  timeout: 120_000,
}, async (context) => {
  const { folder, keep } = placeFor(context);
  const first = await keep(Container.start(folder));
  const second = await keep(Container.begin(folder));
  assert.equal(await second.ended(), 1);
  assert.match(
    second.output,
    /^torc: .*is in use by process 1 in another container or machine, ".*"; stop that process first/m,
  );
  const client = await RawRespClient.connect(first.port);
  assert.equal(await client.command('SET', 'after', '1'), 'OK');
  client.socket.destroy();
  first.signal('SIGTERM');
  assert.equal(await first.ended(), 0);
  assert.ok(!readdirSync(folder).some((name) => name.startsWith('LOCK')));
  const third = await keep(Container.start(folder));
  assert.ok(!third.output.includes('waits-for-holder'), 'a clean stop leaves nothing to wait for');
  const again = await RawRespClient.connect(third.port);
  assert.deepEqual(await again.command('GET', 'after'), Buffer.from('1'));
  again.socket.destroy();
});

test('a paused container stops answering once another has taken over its directory', {
  skip,
  timeout: 120_000,
}, async (context) => {
  const { folder, keep } = placeFor(context);
  const first = await keep(Container.start(folder));
  const client = await RawRespClient.connect(first.port);
  assert.equal(await client.command('SET', 'k', 'before'), 'OK');
  first.signal('SIGSTOP');
  const second = await keep(Container.start(folder));
  await second.waitForOutput(/waits-for-holder/);
  const other = await RawRespClient.connect(second.port);
  assert.deepEqual(await other.command('GET', 'k'), Buffer.from('before'));
  assert.equal(await other.command('SET', 'k', 'taken'), 'OK');
  const asked = Promise.allSettled([client.command('GET', 'k'), client.command('SET', 'k', 'lost')]);
  first.signal('SIGCONT');
  assert.deepEqual(
    (await asked).map(({ status }) => status),
    ['rejected', 'rejected'],
  );
  assert.equal(await first.ended(), 1);
  assert.match(first.output, /^torc: stopped because another process has taken over the data directory: /m);
  assert.deepEqual(await other.command('GET', 'k'), Buffer.from('taken'));
  other.socket.destroy();
});
