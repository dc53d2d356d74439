/** Runs `torc backup` while things go wrong or change, and on a ring with TLS and users. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { freePorts } from '@torc/testkit/processes/free-ports';
import { TorcShellSandbox, type TorcCliProcess } from '@torc/testkit/processes/running-torc';
import { fetchTorcProcessStatus, TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import { BackupArchive } from '@torc/cli/backup/archive';
import { BackupCreator } from '@torc/cli/backup/create';
import { DirectoryTarget } from '@torc/cli/backup/directory-target';
import type { Manifest } from '@torc/cli/backup/manifest';
import { NodeConnections } from '@torc/cli/backup/node-connections';
import {
  assertSameContents,
  readAllKeys,
  commandsForEveryType,
  sendCommands,
  arrayOf,
} from '@torc/testkit/clients/store-contents';

const MIB = 1024 * 1024;

const assertIsRestart = (note: string): void => assert.match(note, /starting the backup again$/);

describe('torc backup', { timeout: 900_000 }, () => {
  const place = new TorcShellSandbox();
  after(() => place.remove());

  async function sh(line: string, port: number, code = 0, environment = {}): Promise<string> {
    const ran = await place.sh(line, port, environment);
    assert.equal(ran.code, code, `${line}\n${ran.text}${ran.err}`);
    return ran.text + ran.err;
  }

  /** Creates a backup, and holds it up for `mishap` once it has taken its first snapshot. */
  function backUpWith(location: string, port: number, mishap: () => Promise<void>): Promise<Manifest> {
    let happening: Promise<void> | undefined;
    const link = new (class extends NodeConnections {
      override async ask(words: Parameters<NodeConnections['ask']>[0]): ReturnType<NodeConnections['ask']> {
        const reply = await super.ask(words);
        if (words[1] === 'OPEN' || words[1] === 'SNAPSHOT') happening ??= mishap();
        await happening;
        return reply;
      }
    })({ host: '127.0.0.1', port, credentials: {} });
    const archive = new BackupArchive(new DirectoryTarget(join(place.folder, location)));
    return new BackupCreator(link, archive, { verifies: true, note: assertIsRestart })
      .run()
      .finally(() => link.close());
  }

  test('succeeds when added nodes make partitions split and move', async () => {
    await using ring = await TorcRing.start({ layout: 'sharded', flags: ['--partitions', '64'] });
    const n1 = ring.node('n1');
    await sendCommands(n1.port, ...commandsForEveryType(2000));
    const [n4, n5] = [await ring.standby('n4'), await ring.standby('n5')];
    await backUpWith('split', n1.port, async () => {
      await ring.run(`torc add 127.0.0.1:${n4.port} 127.0.0.1:${n5.port} --yes`);
      await until('the split', 60_000, async () => (await fetchTorcProcessStatus(n1)).ring?.partitions === 128);
    });
    await sh('torc backup create split', n4.port);
    const target = await place.node();
    await sh('torc backup restore split --id $(ls split | head -n 1)', target);
    assertSameContents(await readAllKeys(target), await readAllKeys(n1.port));
  });

  test('succeeds although a database is changed from sharded to unsharded while it runs', async () => {
    await using ring = await TorcRing.start({ nodes: 1, layout: 'sharded', flags: ['--partitions', '16'] });
    const { port } = ring.node(1);
    await sendCommands(port, ['SELECT', '1'], ...commandsForEveryType(8));
    await backUpWith('layout', port, async () => {
      await sh('torc db unshard 1', port);
    });
    const target = await place.node();
    await sh('torc backup restore layout', target);
    assertSameContents(await readAllKeys(target), await readAllKeys(port));

    // On the way back, only the database that is sharded in the ring gets a note.
    await sendCommands(target, ['SET', 'a', '1']);
    await sh('torc backup create standalone', target);
    assert.match(await sh('torc backup restore standalone --replace', port), /database 0 comes from a standalone node/);
  });

  test('fails if the node restarts with an empty disk', async () => {
    const [port = 0] = await freePorts(1);
    const startOn = (data: string): Promise<TorcCliProcess> =>
      place.start(/^torc ready/m, 'start', '--port', String(port), '--data', data);
    const first = await startOn('old-disk');
    await sendCommands(port, ['SET', 'a', '1']);
    const creating = backUpWith('emptied', port, async () => {
      await first.stop();
      await startOn('empty-disk');
    });
    await assert.rejects(creating, /the store was replaced/);
  });

  test('create leaves no files after a write error or SIGTERM, and an interrupted restore can be resumed', async () => {
    const [source, target] = [await place.node(), await place.node()];
    await sendCommands(source, ...arrayOf(3000, (index) => ['SET', `key:${index}`, randomBytes(10_000)]));
    assert.match(await sh('ulimit -f 1000; torc backup create small', source, 1), /cannot write small.*EFBIG/);
    assert.deepEqual(readdirSync(join(place.folder, 'small')), []);

    const stopped = (line: string, when: string): string =>
      `torc backup ${line} & until ${when}; do :; done; kill $!; wait $!`;
    assert.match(await sh(stopped('create small', 'compgen -G "small/*/*.data"'), source, 143), /stopped by a signal/);
    assert.deepEqual(readdirSync(join(place.folder, 'small')), []);

    await sh('torc backup create small', source);
    const hasKeys = '[ "$(redis-cli -p $TORC_PORT dbsize)" != 0 ]';
    assert.match(await sh(stopped('restore small', hasKeys), target, 143), /incomplete.* --id \S+ --resume/);
    await sh('torc backup create small', target, 1);
    assert.match(await sh('torc status', target, 1), /restore of the backup from .* is unfinished/);
    await sh('torc backup create small', source);
    assert.match(await sh('torc backup restore small --resume', target, 1), /choose that backup with --id/);
    await sh('torc backup restore small --resume --id "$(ls small | head -1)"', target);
    await sh('torc status', target);
    assertSameContents(await readAllKeys(target), await readAllKeys(source));
  });

  test('restores all concurrent values of a key that has 100 of them, or two of 9.5 MiB', async () => {
    const flags = ['--bucket', 'db2:siblings', '--max-value-bytes', String(16 * MIB)];
    await using ring = await TorcRing.start({ layout: 'sharded', flags: ['--partitions', '64', ...flags] });
    const values = arrayOf(2, () => randomBytes(9.5 * MIB));
    const { port } = ring.node(1);
    for (const value of values) await sendCommands(port, ['SELECT', '2'], ['TORC.PUT', 'big', value, 'CONTEXT', '01']);
    const many = arrayOf(100, () => ['TORC.PUT', 'many', randomBytes(10_000), 'CONTEXT', '01']);
    await sendCommands(port, ['SELECT', '2'], ...many);
    for (const entry of ring.ports) {
      const link = new (class extends NodeConnections {
        override read(...[share, words]: Parameters<NodeConnections['read']>): ReturnType<NodeConnections['read']> {
          return super.read({ ...share, leader: undefined }, words);
        }
      })({ host: '127.0.0.1', port: entry, credentials: {} });
      const archive = new BackupArchive(new DirectoryTarget(join(place.folder, 'big')));
      await new BackupCreator(link, archive, { isFull: true, note: assertIsRestart }).run().finally(() => link.close());
    }
    await using small = await TorcRing.start({
      nodes: 1,
      layout: 'sharded',
      flags: ['--partitions', '16', '--bucket', 'db2:siblings'],
    });
    const target = small.node(1).port;
    await sh('torc backup restore big', target);
    const reads = [
      ['SELECT', '2'],
      ['TORC.GET', 'big'],
      ['TORC.GET', 'many'],
    ];
    const found = ((await sendCommands(target, ...reads)) as unknown[])
      .flat(4)
      .filter((one) => one instanceof Uint8Array);
    for (const value of [...values, ...many.map((words) => words[2] as Buffer)]) {
      assert.ok(found.some((one) => value.equals(one)));
    }
  });

  test('works over TLS with ACL users, and restores the users', async () => {
    await sh('torc cert init && torc cert node all', 1);
    const users = 'user default off\nuser admin on >secret ~* &* +@all\n';
    const page = readFileSync(new URL('../../../docs/operating/backup.md', import.meta.url), 'utf8');
    writeFileSync(join(place.folder, 'users.acl'), users + (/^user backup .*$/m.exec(page)?.[0] ?? ''));
    const [ca = '', cert = '', key = ''] = ['ca.crt', 'all.crt', 'all.key'].map((one) =>
      join(place.folder, 'certs', one),
    );
    const tls = ['--tls-auth-clients', 'no', '--tls-cert-file', cert, '--tls-key-file', key];
    await using ring = await TorcRing.start({
      flags: ['--partitions', '16', '--aclfile', join(place.folder, 'users.acl'), ...tls],
      flagsOf: ({ port }) => ['--tls-port', String(port)],
    });
    const { port } = ring.node(1);
    using client = await RawRespClient.connectTls(port, { ca: readFileSync(ca) });
    await client.command('AUTH', 'admin', 'secret');
    await Promise.all(arrayOf(200, (index) => client.command('SET', `key:${index}`, randomBytes(50_000))));

    const backup = { TORC_USER: 'backup', TORC_PASSWORD: 'password', TORC_TLS_CA: ca };
    assert.match(await sh('torc backup create tls', port, 2), /add --tls/);
    assert.match(await sh('torc backup create tls', port, 2, { ...backup, TORC_PASSWORD: 'wrong' }), /WRONGPASS/);
    assert.match(await sh('torc backup create tls --verify', port, 0, backup), /: 200 keys/);
    assert.match(await sh('torc backup restore tls --replace', port, 1, backup), /NOPERM/);

    const target = await place.node();
    await sh('torc backup restore tls', target);
    assert.match(await sh('torc backup create tls', target, 2), /NOAUTH/);
    assert.match(
      await sh('torc backup create tls --take-over', target, 0, { TORC_USER: 'backup', TORC_PASSWORD: 'password' }),
      /: 200 keys/,
    );
  });
});
