/** Runs `torc backup` against standalone nodes. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { appendFileSync, cpSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { freePorts } from '@torc/testkit/processes/free-ports';
import type { ShellResult } from '@torc/testkit/processes/running-torc';
import {
  assertSameContents,
  readAllKeys,
  commandsForEveryType,
  sendCommands,
  arrayOf,
} from '@torc/testkit/clients/store-contents';
import { InProcessCliSandbox } from '../../support/in-process-cli.ts';

const FIXTURE = fileURLToPath(new URL('../../../packages/cli/test/fixtures/backup-1', import.meta.url));
const LIBRARY = "#!lua name=lib\nredis.register_function('greet', function() return 'grüß' end)";

interface Created {
  readonly id: string;
  readonly dataBytes: number;
  readonly transferredBytes: number;
}

describe('torc backup on a standalone node', { timeout: 600_000 }, () => {
  const place = new InProcessCliSandbox();
  let [source, target, metricsPort] = [0, 0, 0];
  let first: Created;
  let original: Map<string, string>;

  async function torc(line: string, port: number, code = 0): Promise<string> {
    const ran = await place.sh(`torc backup ${line}`, port);
    assert.equal(ran.code, code, `${line}\n${ran.text}${ran.err}`);
    return ran.text + ran.err;
  }

  before(async () => {
    [metricsPort = 0] = await freePorts(1);
    [source, target] = [await place.node('--metrics-port', String(metricsPort)), await place.node()];
    const noise = (seed: number): Buffer => createHash('shake256', { outputLength: 2000 }).update(`${seed}`).digest();
    const bulk = arrayOf(2000, (index) => ['SET', `bulk:${index}`, noise(index)]);
    const huge = ['RPUSH', 'huge', ...arrayOf(4000, (index) => String(index).padEnd(400, '-'))];
    await sendCommands(
      source,
      ...commandsForEveryType(400),
      ...bulk,
      huge,
      ['SELECT', '1'],
      ...commandsForEveryType(8),
    );
    await sendCommands(
      source,
      ['FUNCTION', 'LOAD', Buffer.from(LIBRARY)],
      ['ACL', 'SETUSER', 'app', 'on', '>pw', '(~a* +get)'],
    );
    original = await readAllKeys(source);
    first = JSON.parse(await torc('create store --json', source)) as Created;
  });
  after(() => place.remove());

  test('restores every type, users and functions', async () => {
    assert.match(
      await torc('restore store', target),
      new RegExp(`: wrote ${original.size.toLocaleString('en-US')} keys$`, 'm'),
    );
    assertSameContents(await readAllKeys(target), original);
    const databases = ((await sendCommands(target, ['TORC.DB', 'LIST']))[0] as Buffer).toString();
    assert.deepEqual(databases.match(/(?<="verdict":")\w+/g)?.slice(0, 3), ['unknown', 'unknown', 'safe']);
    assert.deepEqual(await sendCommands(target, ['ACL', 'LIST']), await sendCommands(source, ['ACL', 'LIST']));
    assert.equal(String((await sendCommands(target, ['FCALL', 'greet', '0']))[0] as Buffer), 'grüß');
    assert.equal(statSync(join(place.folder, 'store', first.id, 'manifest')).mode & 0o777, 0o600);
  });

  test('a restore into a non-empty node needs --resume (keeps its keys) or --replace (overwrites them)', async () => {
    await sendCommands(
      target,
      ['DEL', 'hash', 'string:1'],
      ['RPUSH', 'huge', 'new'],
      ['SET', 'zset', 'new'],
      ['SET', 'own', '1'],
    );
    await sendCommands(target, ['ACL', 'SETUSER', 'app', 'resetpass', '>new']);
    const changed = await readAllKeys(target);
    assert.match(await torc('restore store', target, 1), /has keys in database 0, 1, so nothing was restored/);
    const others = (original.size - 2).toLocaleString('en-US');
    assert.match(
      await torc('restore store --resume --dry-run', target),
      RegExp(`write 2 keys, keep ${others} existing`),
    );
    assertSameContents(await readAllKeys(target), changed);
    assert.match(
      await torc('restore store --resume', target),
      RegExp(`wrote 2 keys, kept ${others} existing keys\nkept the target's own users: app`),
    );
    assertSameContents(await readAllKeys(target), new Map([...original, ...changed]));
    await torc('restore store --replace', target);
    assertSameContents(await readAllKeys(target), new Map([...changed, ...original]));
  });

  test('a restore into a store with keys adds a deleted user only with --users', async () => {
    const users = async (): Promise<string> => replyToText((await sendCommands(target, ['ACL', 'USERS']))[0]);
    await sendCommands(target, ['ACL', 'DELUSER', 'app']);
    assert.match(await torc('restore store --resume', target), /added only with --users: app/);
    assert.match(await torc('restore store --resume --users --dry-run', target), /would add the users: app/);
    assert.doesNotMatch(await users(), /app/);
    await torc('restore store --resume --users', target);
    assert.match(await users(), /app/);
  });

  test('--prefix restores only its keys, with their pages', async () => {
    await sendCommands(target, ['FLUSHALL']);
    const wanted = new Map([...original].filter(([key]) => /^\d h/.test(key)));
    assert.match(await torc('restore store --prefix h', target), RegExp(`: wrote ${wanted.size} keys$`, 'm'));
    assertSameContents(await readAllKeys(target), wanted);
  });

  test('an encrypted backup needs its key, and a new first key makes the next backup full', async () => {
    const [old, next] = ['1', '2'].map((digit) => `${digit.repeat(64)}\n`);
    for (const [name, text] of Object.entries({ old, next, both: `${next}${old}` }))
      writeFileSync(join(place.folder, name), text ?? '');
    const baseOf = async (key: string): Promise<unknown> =>
      (JSON.parse(await torc(`create secret --json --key-file ${key}`, source)) as { base: unknown }).base;
    assert.equal(await baseOf('old'), null);
    assert.notEqual(await baseOf('old'), null);
    assert.equal((await place.sh('grep -r -e bulk: -e "user app" secret')).code, 1);
    assert.match(await torc('create secret', source, 1), /is encrypted: name its key/);
    assert.match(await torc('create secret --key-file next', source, 1), /a key that --key-file lacks/);
    assert.equal(await baseOf('both'), null);
    await sendCommands(target, ['FLUSHALL']);
    await torc('restore secret --key-file next', target);
    assertSameContents(await readAllKeys(target), original);
  });

  test('an incremental backup records changes and deletes, even after compaction drops the tombstones', async () => {
    await sendCommands(source, ...arrayOf(20, (index) => ['SET', `bulk:${index * 100}`, 'changed'.repeat(300)]));
    await sendCommands(
      source,
      ['DEL', 'bulk:7', 'zset'],
      ['LSET', 'huge', '2000', 'x'],
      ['LPOP', 'huge', '9'],
      ['SET', 'new', '1'],
    );
    await sendCommands(source, ['RENAME', '{set}new', '{set}newer'], ['SET', 'expired', 'x', 'PX', '1']);
    assert.equal((await place.sh('torc compact', source)).code, 0);
    const second = JSON.parse(await torc('create store --json', source)) as Created;
    assert.ok(second.transferredBytes < first.transferredBytes / 20, JSON.stringify([first, second]));
    await sendCommands(source, ['DEL', 'string:5'], ['HDEL', 'hash', 'long']);
    await torc('create store', source);

    await sendCommands(target, ['FLUSHALL']);
    await torc(`restore store --id ${first.id} --databases 1`, target);
    assertSameContents(await readAllKeys(target), new Map([...original].filter(([key]) => key.startsWith('1 '))));
    assert.match(await torc('prune store --keep 1', source), new RegExp(`deleted ${first.id}\ndeleted ${second.id}\n`));
    await sendCommands(target, ['FLUSHALL']);
    await torc('restore store', target);
    assertSameContents(await readAllKeys(target), await readAllKeys(source));
  });

  test('a restore reports a damaged file before it writes, and the next backup does not reuse that file', async () => {
    cpSync(join(place.folder, 'store'), join(place.folder, 'damaged'), { recursive: true });
    const folder = join(place.folder, 'damaged', first.id);
    const file = readdirSync(folder).findLast((name) => name.endsWith('.data')) ?? '';
    appendFileSync(join(folder, file), '!');
    await sendCommands(target, ['FLUSHALL']);
    assert.match(await torc('restore damaged', target, 1), new RegExp(`${file} is damaged.*nothing was restored`, 's'));
    assert.equal((await readAllKeys(target)).size, 0);
    assert.match(await torc('create damaged', source), /lacks files/);
    await torc('verify damaged', 1);
  });

  test('create --verify copies keys from the node again if their file in the previous backup is corrupt', async () => {
    cpSync(join(place.folder, 'store'), join(place.folder, 'flipped'), { recursive: true });
    const folder = join(place.folder, 'flipped', first.id);
    const file = join(folder, readdirSync(folder).find((name) => name.endsWith('.data')) ?? '');
    writeFileSync(
      file,
      readFileSync(file).map((byte, at) => (at === 100 ? byte ^ 1 : byte)),
    );
    assert.match(await torc('create flipped --verify', source), /checksum does not match: copying its keys again/);
    await torc('verify flipped', 1);
  });

  test('create refuses to back up a new, empty store to a location with the backups of another store', async () => {
    const before = readdirSync(join(place.folder, 'store'));
    assert.match(await torc('create store', await place.node(), 1), /is of another store\n.*restore it first/);
    assert.deepEqual(readdirSync(join(place.folder, 'store')), before);
  });

  test('restores a stored backup of format version 1', async () => {
    await sendCommands(target, ['FLUSHALL']);
    await torc(`restore '${FIXTURE}' --databases 0`, target);
    const replies = await sendCommands(
      target,
      ['GET', 'string:1'],
      ['EXISTS', 'string:2'],
      ['HLEN', 'hash'],
      ['XLEN', 'stream'],
    );
    assert.equal(replyToText(replies), '[changed, 0, 61, 15]');
  });

  test('TORC.BACKUP RESTORE rejects a batch with an invalid entry, and writes nothing', async () => {
    await sendCommands(target, ['FLUSHALL']);
    using client = await RawRespClient.connect(target);
    const valid = '00000001016b76';
    const cases = [
      ['0d', /unknown kind/],
      ['000000ff01', /unexpected end/],
      ['006300000000', /unexpected end/],
      ['0063000000', /no database 99/],
      ['060001000100', /page is out of order/],
      ['07000901006b', /^TRYAGAIN/],
      ['07000001006b00000001016c76', /does not belong/],
      ['01000001016c09', /^ERR invalid backup entries: the collection is damaged/],
    ] as const;
    for (const [hex, error] of cases) {
      const reply = await client.command(
        'TORC.BACKUP',
        'RESTORE',
        '0',
        '0',
        'REPLACE',
        Buffer.from(valid + hex, 'hex'),
      );
      assert.match(replyToText(reply), error, hex);
      assert.equal(await client.command('DBSIZE'), 0, hex);
    }
  });

  test("the manual's commands and ACL user work, and a metric reports the time of the last backup", async () => {
    const page = readFileSync(new URL('../../../docs/operating/backup.md', import.meta.url), 'utf8');
    const [backUp = '', restore = '', , user = ''] = [...page.matchAll(/^```\w+\n(.*?)^```$/gms)].map(
      ([, lines]) => lines,
    );
    await sendCommands(source, ['ACL', 'SETUSER', ...user.trim().split(' ').slice(1)]);
    await sendCommands(target, ['FLUSHALL']);
    const run = (lines: string, environment = {}): Promise<ShellResult> =>
      place.sh(`set -e\n${lines.replace('7379', String(source)).replace('7380', String(target))}`, source, environment);
    const beganSeconds = Date.now() / 1000;
    for (const { code, err } of [
      await run(backUp, { TORC_USER: 'backup', TORC_PASSWORD: 'password' }),
      await run(restore),
    ]) {
      assert.equal(code, 0, err);
    }
    const metrics = await (await fetch(`http://127.0.0.1:${metricsPort}/metrics`)).text();
    assert.ok(Number(/^torc_last_backup_timestamp_seconds (.*)/m.exec(metrics)?.[1]) >= Math.floor(beganSeconds));
    assert.match(metrics, /^torc_backup_snapshots 0$/m);
  });
});
