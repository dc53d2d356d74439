/** JSON documents enter and leave a node: DUMP and RESTORE, export and import, the command line, HTTP and the page. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import type { KeyContentsPage } from '@torc/dashboard/model';
import { RdbWriter } from '@torc/rdb/write/rdb-writer';
import { dashboardUrlOf } from '@torc/testkit/clients/dashboard-feed';
import { assertSameContents, readAllKeys, sendCommands } from '@torc/testkit/clients/store-contents';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';

const EXACT = '{"2":1.0,"1":[9223372036854775807,"é\\n"]}';

/** A serialized value of the module type ReJSON-RL, with a payload of less than 64 bytes. */
function moduleValue(encoding: number, payload: Buffer): Buffer {
  const head = Buffer.from('078145e25238df912c', 'hex');
  return Buffer.concat([head, Buffer.of(encoding, 5, payload.length), payload, Buffer.of(0)]);
}

function rdbFileOf(values: Readonly<Record<string, Buffer>>): Buffer {
  const writer = new RdbWriter();
  const header = Buffer.from(writer.header());
  const keys = Object.entries(values).map(([name, value]) =>
    Buffer.from(writer.key({ db: 0, name: Buffer.from(name), expiresAtMs: undefined }, value)),
  );
  return Buffer.concat([header, ...keys, writer.end()]);
}

const RDB_FILE = rdbFileOf({
  cbor: moduleValue(4, Buffer.from('a16176d855480000803f9a99993e', 'hex')),
  broken: moduleValue(3, Buffer.from('[1,')),
});

describe('JSON documents', { timeout: 120_000 }, () => {
  const place = new TorcShellSandbox();
  let source: TorcProcess;
  let target: TorcProcess;
  before(async () => {
    [source, target] = await Promise.all([TorcProcess.start('--http-port', '0'), TorcProcess.start()]);
    await sendCommands(
      source.port,
      ['JSON.SET', 'exact', '$', Buffer.from(EXACT)],
      ['PEXPIREAT', 'exact', '4102444800000'],
      ['JSON.SET', 'large', '$', JSON.stringify(Array.from({ length: 200_000 }, (_, index) => `"${index}`))],
    );
  });
  after(() => Promise.all([source.remove(), target.remove(), place.remove()]));

  test("DUMP writes Redis's encoding 3, which RESTORE reads", async () => {
    const [exact, large] = (await sendCommands(source.port, ['DUMP', 'exact'], ['DUMP', 'large'])) as [Buffer, Buffer];
    assert.deepEqual(exact.subarray(0, -10), moduleValue(3, Buffer.from(EXACT)));
    await sendCommands(
      target.port,
      ['RESTORE', 'exact', '4102444800000', exact, 'ABSTTL'],
      ['RESTORE', 'large', '0', large],
    );
    assertSameContents(await readAllKeys(target.port), await readAllKeys(source.port));
  });

  for (const file of ['keys.rdb', 'keys.jsonl']) {
    test(`an export to ${file} is imported and verified`, async () => {
      await sendCommands(target.port, ['FLUSHALL']);
      assert.equal((await place.sh(`torc export ${file}`, source.port)).code, 0);
      const { code, err } = await place.sh(`torc import ${file} --verify`, target.port);
      assert.equal(code, 0, err);
      assertSameContents(await readAllKeys(target.port), await readAllKeys(source.port));
    });
  }

  test('an import reads encoding 4, and skips an invalid document by name', async () => {
    writeFileSync(join(place.folder, 'redis.rdb'), RDB_FILE);
    await sendCommands(target.port, ['FLUSHALL']);
    const { code, err } = await place.sh('torc import redis.rdb', target.port);
    assert.equal(code, 1);
    assert.match(err, /"broken": skipped: it has a JSON document that cannot be stored \(invalid JSON at byte 3/);
    assert.deepEqual((await sendCommands(target.port, ['KEYS', '*'])).map(String), ['cbor']);
    assert.equal((await place.sh('torc get cbor', target.port)).text, '{"v":[1.0,0.3]}');
  });

  test('an append-only file is replayed on its base, and a key with an unsupported change is skipped', async () => {
    const commands = [
      'JSON.ARRAPPEND cbor $.v 2',
      'JSON.ARRAPPEND broken $ 2',
      'JSON.MSET new $ {"n":1} power $ 2',
      'JSON.NUMINCRBY new .n 1',
      'JSON.NUMPOWBY power $ 2',
    ];
    const log = commands.map((command) => encodeRespCommand(command.split(' ')));
    writeFileSync(join(place.folder, 'redis.aof'), Buffer.concat([RDB_FILE, ...log]));
    await sendCommands(target.port, ['FLUSHALL']);
    const { code, err } = await place.sh('torc import redis.aof', target.port);
    assert.deepEqual([code, err.match(/(?<=key ")\w+(?=": skipped)/g)?.sort()], [1, ['broken', 'power']], err);
    const replies = await sendCommands(target.port, ['DBSIZE'], ['JSON.GET', 'cbor'], ['JSON.GET', 'new']);
    assert.deepEqual(replies.map(String), ['2', '{"v":[1.0,0.3,2]}', '{"n":2}']);
  });

  test('HTTP and the live page read a document', async () => {
    const url = dashboardUrlOf(source);
    const post = async (path: string, body: unknown): Promise<unknown> =>
      (await fetch(url + path, { method: 'POST', body: JSON.stringify(body) })).json();
    assert.deepEqual(await post('', ['JSON.GET', 'exact']), { result: EXACT });
    assert.match(await (await fetch(`${url}v1/keys?type=ReJSON-RL`)).text(), /"exact"/);
    const { type, length, rows } = (await post('page/value', { db: 0, key: 'exact', cursor: null })) as KeyContentsPage;
    assert.deepEqual([type, length, rows], ['ReJSON-RL', Buffer.byteLength(EXACT), [[EXACT]]]);
  });
});
