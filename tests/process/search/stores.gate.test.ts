/** Search indexes in a backup, and in an embedded store. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { sendCommands } from '@torc/testkit/clients/store-contents';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { open } from 'torc';

const place = new TorcShellSandbox();
after(() => place.remove());

test('a restore creates the indexes of its databases, and keeps those of the target', {
  timeout: 120_000,
}, async (t) => {
  const [source, target] = await Promise.all([TorcProcess.start(), TorcProcess.start()]);
  t.after(() => Promise.all([source.remove(), target.remove()]));
  const [name, key] = [Buffer.from('bücher'), Buffer.from('é:1')];
  await sendCommands(
    source.port,
    ['FT.CREATE', 'both', 'SCHEMA', 'a', 'TAG'],
    ['SELECT', '2'],
    ['FT.CREATE', name, 'PREFIX', '1', Buffer.from('é:'), 'SCHEMA', 't', 'TAG'],
    ['HSET', key, 't', 'x'],
  );
  await sendCommands(target.port, ['FT.CREATE', 'both', 'SCHEMA', 'b', 'TAG']);
  assert.equal((await place.sh('torc backup create backups', source.port)).code, 0);
  const { code, text, err } = await place.sh('torc backup restore backups', target.port);
  assert.equal(code, 0, err);
  assert.match(text, /kept the target's own indexes: both/);
  const [, found] = await sendCommands(target.port, ['SELECT', '2'], ['FT.SEARCH', name, '@t:{x}', 'NOCONTENT']);
  assert.deepEqual(found, [1, key]);
});

test('an embedded store keeps its indexes when it is opened again', async () => {
  const directory = join(place.folder, 'embedded');
  {
    await using store = await open(directory);
    await store.command(['FT.CREATE', 'i', 'ON', 'JSON', 'PREFIX', '1', 'd:', 'SCHEMA', '$.n', 'AS', 'n', 'NUMERIC']);
    await store.command(['JSON.MSET', 'd:1', '$', '{"n":1}', 'd:2', '$', '{"n":2}']);
  }
  await using store = await open(directory);
  assert.equal(String(await store.command(['FT.SEARCH', 'i', '@n:[2 2]'])), '1,d:2,$,{"n":2}');
  await assert.rejects(store.command(['FT.INFO', 'j']), /Unknown index name/);
  await store.command(['FT.DROPINDEX', 'i', 'DD']);
  assert.equal(await store.command(['DBSIZE']), 0);
});
